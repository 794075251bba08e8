/** Reads etcd's configuration file. Its keys are the names of the flags, except in a few sections. */
import type { YAMLMap } from 'yaml';
import { isSlipOf } from '../../common/base/suggestions.js';
import { flagOf, loadYaml, parseConfigFile, textOf } from '../../server/config/config-file.js';
import { ConfigError, refuseEmptyFile } from '../../server/config/config.js';
import { readPath, readTruth } from '../../server/config/spellings.js';
import { etcdFlags } from './flags.js';
import type { Note, Setting, Settings } from './types.js';

/** The prefix that turns a key of each section into the name of a flag. */
const SECTIONS = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
  ['socket-options', 'socket-'],
  ['discovery-config', 'discovery-'],
  ['discovery-config.client', 'discovery-'],
]);

/** The keys in those sections whose flags have different names. */
const FLAG_OF_KEY = new Map([
  ['allowed-cn', 'client-cert-allowed-cn'],
  ['allowed-hostname', 'client-cert-allowed-hostname'],
  ['crl-file', 'client-crl-file'],
  ['peer-allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-allowed-hostname', 'peer-cert-allowed-hostname'],
  ['discovery-discovery-token', 'discovery-token'],
  ['discovery-discovery-endpoints', 'discovery-endpoints'],
]);

/** [safety] etcd also obeys Go field names, such as `ClientTLSInfo.CRLFile`. Maps each to its documented key. */
const KEY_OF_GO_FIELD = new Map([
  ['clienttlsinfo', 'client-transport-security'],
  ['peertlsinfo', 'peer-transport-security'],
  ['hostwhitelist', 'host-whitelist'],
  ['listenclienturls', 'listen-client-urls'],
  ['listenclienthttpurls', 'listen-client-http-urls'],
  ['listenpeerurls', 'listen-peer-urls'],
]);

/** In the file, Go writes a duration as a number of nanoseconds. */
const DURATION = /(watch-progress-notify-interval|corrupt-check-time|warning-.*-duration)$/;

/** Like etcd, it skips unknown keys. But a misspelled or misplaced key is refused, unless it `allowsSlips`. */
export function readEtcdFile(given: string, notes: Note[], allowsSlips: boolean): Settings {
  const file = readPath(given);
  const settings = new Map<string, Setting>();
  const unknown: string[] = [];
  for (const leaf of readLeaves(file, notes)) {
    checkShape(leaf, file);
    const { text } = leaf;
    const name = flagAt(leaf.path);
    if (name === undefined && !isSection(leaf.path)) {
      if (!allowsSlips && !leaf.hasAnchor) refuseSlip(leaf, file);
      unknown.push(keyOf(leaf));
    }
    if (name === undefined || text === undefined || text === '') continue;
    const source = `${keyOf(leaf)} in ${file}`;
    if (text.includes('\uFFFD')) {
      throw new ConfigError(`${source}: the value is not valid UTF-8: save the file as UTF-8`);
    }
    const other = settings.get(name);
    if (other !== undefined) throw new ConfigError(`${source} and ${other.source} are the same setting: remove one`);
    settings.set(name, { text: DURATION.test(name) && /^\d+$/.test(text) ? `${text}ns` : text, source });
  }
  if (unknown.length > 0) notes.push(['warn', 'ignoring unknown keys in --config-file', { file, keys: unknown }]);
  if (settings.size === 0) refuseEmptyFile(file);
  return settings;
}

const prefixOf = (section: readonly string[]): string | undefined => SECTIONS.get(section.map(flagOf).join('.'));
const isSection = (path: readonly string[]): boolean => prefixOf(path) !== undefined;

function flagAt(path: readonly string[]): string | undefined {
  const prefix = prefixOf(path.slice(0, -1));
  const key = flagOf(path.at(-1) ?? '');
  if (prefix === undefined && path.length > 1) return undefined;
  const name = prefix === undefined ? key : (FLAG_OF_KEY.get(prefix + key) ?? prefix + key);
  return etcdFlags.has(name) && name !== 'config-file' ? name : undefined;
}

const NAMES = [...etcdFlags.keys(), ...SECTIONS.keys(), ...FLAG_OF_KEY.keys()];

function refuseSlip(leaf: Leaf, file: string): void {
  const keys = isSection(leaf.path.slice(0, 1)) ? leaf.path.slice(1) : leaf.path;
  const meant = NAMES.find((name) => keys.some((key) => isSlipOf(key, name)));
  if (meant === undefined || !isSet(leaf)) return;
  throw new ConfigError(
    `${keyOf(leaf)} in ${file} is unknown, but looks like ${meant}: correct its spelling or its section, ` +
      'or set QUORATE_ALLOW_UNKNOWN_VARIABLES=true',
  );
}

function checkShape(leaf: Leaf, file: string): void {
  const { path, text } = leaf;
  const refusal = (at: readonly string[], what: string) =>
    new ConfigError(`${keyOf({ path: at })} in ${file}: ${what}`);
  const usual = KEY_OF_GO_FIELD.get(flagOf(path[0] ?? ''));
  if (usual !== undefined && (isSet(leaf) || (usual === 'host-whitelist' && (path[1] ?? '*') !== '*'))) {
    throw refusal(path, `Go field names are not supported: use ${usual}`);
  }
  if (isSection(path) && text !== '') throw refusal(path, 'expected indented keys, such as cert-file');
  const flag = path.map((_, at) => path.slice(0, at + 1)).find((each) => flagAt(each) !== undefined);
  if (flag !== undefined && (text === undefined || flag.length < path.length)) {
    throw refusal(flag, 'expected a single value or a list');
  }
}

/** A value that is not a section, with the keys that lead to it. */
interface Leaf {
  readonly path: readonly string[];
  /** Undefined for a kind of value that no flag takes. */
  readonly text: string | undefined;
  /** The value may be there only for an alias to refer to. */
  readonly hasAnchor?: boolean;
}

/** Sample files and generators write every key, and leave most of them empty or off. */
const isSet = ({ text }: Leaf): boolean => text === undefined || (text !== '' && readTruth(text) !== false);

const keyOf = ({ path }: Pick<Leaf, 'path'>): string => path.map((key) => key.replace(/[=:].*/s, '…')).join('.');

/** Lists the keys of a YAML file as etcd's reader sees them: merge keys are followed, and the last value counts. */
function readLeaves(file: string, notes: Note[]): readonly Leaf[] {
  const { isAlias, isMap, isNode, isScalar, isSeq } = loadYaml();
  const { document } = parseConfigFile('--config-file', file, (text) => new ConfigError(text), { uniqueKeys: false });
  const resolved = (node: unknown): unknown => (isAlias(node) ? node.resolve(document) : node);
  const repeated = new Set<string>();

  const leavesOf = (node: unknown, path: readonly string[]): readonly Leaf[] =>
    isMap(node) && node.items.length > 0
      ? [...byKey(node, path).values()].flat()
      : [{ path, text: textOf(isNode(node) && !isMap(node) ? node.toJS(document) : null) }];

  function byKey(section: YAMLMap, above: readonly string[]): ReadonlyMap<string, readonly Leaf[]> {
    const found = new Map<string, readonly Leaf[]>();
    const written = new Set<string>();
    const put = (key: string, leaves: readonly Leaf[]): void => {
      if (written.has(key)) repeated.add(keyOf({ path: [...above, key] }));
      refuseLostKeys(file, found.get(key) ?? [], leaves, above.length + 1);
      found.set(key, leaves);
    };
    for (const pair of section.items) {
      const name = resolved(pair.key);
      const value = resolved(pair.value);
      const key = isScalar(name) ? (name.source ?? '') : String(name);
      if (key !== '<<') {
        const isTemplate = isNode(pair.value) && pair.value.anchor !== undefined && !isSection([...above, key]);
        const leaves = leavesOf(value, [...above, key]);
        put(key, isTemplate ? leaves.map((leaf) => ({ ...leaf, hasAnchor: true })) : leaves);
        written.add(key);
        continue;
      }
      // In a list of merges, the first wins. Unlike in YAML's specification, a merge also replaces earlier keys.
      for (const merged of isSeq(value) ? value.items.map(resolved).reverse() : [value]) {
        if (!isMap(merged))
          throw new ConfigError(`<< in ${file}: expected a section, such as *name, or a list of them`);
        for (const [each, leaves] of byKey(merged, above)) put(each, leaves);
      }
    }
    return found;
  }

  const leaves = isMap(document.contents) ? [...byKey(document.contents, []).values()].flat() : [];
  if (repeated.size > 0) {
    notes.push(['warn', 'duplicate keys in --config-file; the last value wins', { file, keys: [...repeated] }]);
  }
  return leaves;
}

/** [safety] A second section replaces the first whole, so adding one key that way would drop `client-cert-auth`. */
function refuseLostKeys(file: string, first: readonly Leaf[], second: readonly Leaf[], depth: number): void {
  const kept = new Set(second.map(keyOf));
  const lost = first.filter((leaf) => leaf.path.length > depth && isSet(leaf) && !kept.has(keyOf(leaf)));
  if (lost.length === 0) return;
  throw new ConfigError(
    `${lost.map(keyOf).join(', ')} in ${file} would be dropped, because the section appears twice: merge the two`,
  );
}

/** Lists the keys of a YAML file as etcd's reader sees them: merge keys are followed, and the last value counts. */
import type { YAMLMap } from 'yaml';
import { loadYaml, parseConfigFile, textOf } from '../../server/config/config-file.js';
import { ConfigError } from '../../server/config/config.js';
import { readTruth } from '../../server/config/spellings.js';
import type { Note } from './types.js';

/** A value that is no section, with the keys that lead to it. */
export interface Leaf {
  readonly path: readonly string[];
  /** Undefined for a kind of value that no flag takes. */
  readonly text: string | undefined;
}

/** Sample files and generators write every key, and leave most of them empty or off. */
export const isSet = ({ text }: Leaf): boolean => text === undefined || (text !== '' && readTruth(text) !== false);

export const keyOf = ({ path }: Pick<Leaf, 'path'>): string => path.join('.');

export function readLeaves(file: string, notes: Note[]): readonly Leaf[] {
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
        put(key, leavesOf(value, [...above, key]));
        written.add(key);
        continue;
      }
      // The first of a list counts. Unlike in YAML's specification, a merge also replaces the keys above it.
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

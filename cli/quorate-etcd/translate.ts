/** Turns etcd's settings into the flags of `quorate serve`, which checks their values. */
import { resolve, sep } from 'node:path';
import { hex16 } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import type { StoredIdentity } from '../../store/identity-format.js';
import { nameInFile } from '../../store/member-file-name.js';
import { collectTexts, ConfigError, type Given } from '../../server/config/config.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { serveOptions } from '../../server/options/node-options.js';
import { bare, readDurationMs, readPath, readWhole } from '../../server/config/spellings.js';
import { settleClients, settleOrigins, settlePeers } from './addresses.js';
import { etcdFlags } from './flags.js';
import { collectSettings, isOn } from './settings.js';
import type { Draft, Note, Settings } from './types.js';

export interface Translation {
  readonly given: Given;
  readonly notes: readonly Note[];
  /** For a flag of `quorate serve`, how the user wrote it. */
  readonly sources: ReadonlyMap<string, string>;
}

/** Throws a ConfigError that names every setting that is refused. */
export function translate(commandLine: Settings, variables: Given['environment']): Translation {
  const notes: Note[] = [];
  const etcd = collectSettings(commandLine, variables, notes);
  const environment = Object.fromEntries(Object.entries(variables).filter(([name]) => !name.startsWith('ETCD_')));
  const own = collectTexts(serveOptions, { flags: {}, environment });
  const inherited = Object.fromEntries([...own].map(([flag, { text }]) => [flag, text]));
  const draft: Draft = { etcd, flags: { ...inherited }, notes };
  const sources = passOn(draft);
  settleMember(draft);
  refuseLogElsewhere(draft);
  settlePeers(draft);
  settleClients(draft);
  const isInsecureImplied = draft.flags['insecure-listen'] === undefined;
  draft.flags['insecure-listen'] ??= 'true';
  settleOrigins(draft);
  settleLimits(draft);
  settleLog(draft);
  // A value from a QUORATE_ variable stays in that variable, so that errors name it.
  const flags = Object.fromEntries(Object.entries(draft.flags).filter(([flag, text]) => text !== inherited[flag]));
  return { given: { flags, environment, isInsecureImplied }, notes, sources };
}

function passOn({ etcd, flags, notes }: Draft): Translation['sources'] {
  const sources = new Map<string, string>();
  const refusals: string[] = [];
  for (const [name, { fate, isSwitch }] of etcdFlags) {
    const setting = etcd.get(name);
    if (setting === undefined) continue;
    const { source } = setting;
    const text = isSwitch ? String(isOn(etcd, name)) : setting.text;
    // Values are never shown: some are secrets.
    if (fate.is === 'ignored') notes.push([fate.level, 'ignoring a setting', { setting: source, because: fate.why }]);
    if (fate.is === 'refused' && !fate.harmless.includes(bare(text))) {
      refusals.push(
        `${source} is not supported${fate.harmless.map((each) => `, except as ${each}`).join('')}: ${fate.why}`,
      );
    }
    if (fate.is !== 'passed' || sources.has(fate.to)) continue;
    flags[fate.to] = text;
    sources.set(fate.to, source);
  }
  if (refusals.length > 0) throw new ConfigError(refusals.join('\n'));
  return sources;
}

/** As in etcd, a directory that has data decides, and the `--initial-…` flags do not. */
function settleMember(draft: Draft): void {
  const { flags, notes } = draft;
  flags['data-dir'] ??= `${nameInFile(bare(flags['name'] ?? 'default'))}.etcd`;
  const stored = storedIdentity(readPath(flags['data-dir']));
  if (stored !== null) keepStoredName(draft, stored);
  flags['name'] ??= stored?.name ?? 'default';
  const name = bare(flags['name']);
  if (stored !== null) flags['cluster-name'] ??= stored.cluster_name;
  const cluster = stored?.cluster ?? null;
  if (cluster !== null && listedNames(flags)?.includes(name) === false) flags['initial-cluster-state'] = 'existing';
  // Restored members have yet to found their cluster.
  if (cluster === null && stored?.restored !== undefined) flags['initial-cluster-state'] = 'new';

  if (flags['force-new-cluster'] !== 'true') return;
  flags['force-new-cluster'] = cluster === null ? 'false' : hex16(cluster);
  const advice = 'remove the flag after this start: each start with it drops all other members';
  notes.push(['warn', '--force-new-cluster is set', { do: advice }]);
}

/** The log cannot be put on a disk of its own, which may be the only one that is durable or fast enough. */
function refuseLogElsewhere({ etcd, flags }: Draft): void {
  const log = etcd.get('wal-dir');
  const within = (path = ''): string => resolve(readPath(path)) + sep;
  if (log === undefined || within(log.text).startsWith(within(flags['data-dir']))) return;
  throw new ConfigError(
    `${log.source} is not supported outside --data-dir, which holds the log: remove it, and put --data-dir on a ` +
      'disk that is fit for the log',
  );
}

const nameIn = (item: string): string => bare(item.replace(/=.*/s, ''));
const listedNames = ({ 'initial-cluster': list }: Draft['flags']) =>
  list === undefined ? undefined : bare(list).split(',').map(nameIn);

/** Units and containers name a member after its host, which may be renamed. The cluster knows its original name. */
function keepStoredName({ flags, notes }: Draft, { name, cluster, restored }: StoredIdentity): void {
  const given = bare(flags['name'] ?? name);
  const listed = new Set(listedNames(flags));
  // [safety] With both names listed, the directory is another member's, or a copy of it. The node refuses that.
  if (given === name || (listed.has(given) && listed.has(name))) return;
  // Initial members find each other by the names in their flags.
  if (cluster === null && (listed.size > 1 || restored?.members.length !== 1)) return;
  flags['name'] = name;
  flags['initial-cluster'] &&= bare(flags['initial-cluster'])
    .split(',')
    .map((item) => (nameIn(item) === given ? item.replace(/^[^=]*/, name) : item))
    .join();
  notes.push(['warn', 'keeping the member name from the data directory', { given, used: name }]);
}

/** etcd takes any number for these. */
const BOUNDED = [
  'snapshot-count',
  'max-request-bytes',
  'max-txn-ops',
  'max-learners',
  'max-concurrent-streams',
  'quota-backend-bytes',
  'auth-token-ttl',
  'bcrypt-cost',
] as const;

function settleLimits({ flags, notes }: Draft): void {
  const replace = (flag: string, used: string): void => {
    notes.push([
      'warn',
      'value out of range; using the nearest valid one',
      { flag: `--${flag}`, given: flags[flag], used },
    ]);
    flags[flag] = used;
  };
  for (const flag of BOUNDED) {
    const text = bare(flags[flag] ?? '');
    if (!/^-?\d+$/.test(text)) continue;
    const number = Number(text);
    const [from, to] = serveOptions[flag].kind.range;
    if (number === 0 && from > 0) flags[flag] = '';
    else if (number < from || number > to) replace(flag, String(number < from ? from : to));
  }
  const progress_ms = readDurationMs(flags['watch-progress-notify-interval'] ?? '') ?? Infinity;
  if (progress_ms === 0) flags['watch-progress-notify-interval'] = '';
  else if (progress_ms < limits.watch_progress_ms_min) {
    replace('watch-progress-notify-interval', `${limits.watch_progress_ms_min}ms`);
  }
  // etcd keeps as many revisions as the duration has nanoseconds, and so in effect all.
  const retention = flags['auto-compaction-retention'] ?? '';
  const isDuration = readWhole(retention) === undefined && readDurationMs(retention) !== undefined;
  if (bare(flags['auto-compaction-mode'] ?? '') !== 'revision' || !isDuration) return;
  flags['auto-compaction-retention'] = '0';
  const advice = 'give a number of revisions, or --auto-compaction-mode periodic';
  notes.push(['warn', 'auto-compaction is off: revision mode does not accept a duration', { do: advice }]);
}

function settleLog({ etcd, flags }: Draft): void {
  if (isOn(etcd, 'debug')) flags['log-level'] = 'debug';
  const level = bare(flags['log-level'] ?? '');
  if (/^warning$/i.test(level)) flags['log-level'] = 'warn';
  if (/^(d?panic|fatal)$/i.test(level)) flags['log-level'] = 'error';
  if (/^(json)?$/i.test(bare(flags['log-format'] ?? ''))) flags['log-format'] = 'etcd';
  // systemd sends stderr to its journal.
  const outputs = flags['log-outputs']
    ?.split(',')
    .map((each) => bare(each).replace(/^(default|systemd\/journal)$/, 'stderr'));
  if (outputs !== undefined) flags['log-outputs'] = [...new Set(outputs)].join();
}

/**
 * Reads what an etcd database file holds: its history, leases and users, and the *marks* that say up to which revision
 * it was compacted. The file is a bbolt database (store/bolt/), whose tables are called *buckets*.
 */
import type { Lease } from '../../common/api/leases.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { takeUint64 } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import type { Refuse } from '../bolt/format.js';
import type { BoltReader } from '../bolt/reader.js';
import { type FileAccounts, isAuthEnabled, readAccounts, unlessEmpty } from './accounts.js';
import { HistoryCursor } from './history-cursor.js';
import { ALARM_CORRUPT, compactionMarks, isRevisionKey } from './layout.js';
import { decode, idOf, numberOf } from './messages.js';

/** The methods read the file, and throw BadFileError where it is damaged. */
export interface EtcdContents {
  /** The revision at which etcd would start from this file. */
  readonly revision: number;
  /** -1 before any compaction. An interrupted compaction counts as done, but `history` still has its leftovers. */
  readonly compact_revision: number;
  /** The last entry of etcd's Raft log that is applied; 0 where the file has none. */
  readonly consistent_index: number;
  /** Empty before etcd 3.6, and in Quorate's files. */
  readonly storage_version: string;
  readonly auth_enabled: boolean;
  /** Whether etcd had found that its members' states differ. */
  hasCorruptAlarm(): boolean;
  /** Only the users' names, which can be read even from damaged records. */
  users(): string[];
  /** Null if auth is off and there are no users or roles. */
  accounts(): FileAccounts | null;
  /** Like `accounts`, but never null, so it always gives the auth revision. */
  allAccounts(): FileAccounts;
  /** Undefined if there is none. A deletion has version 0. */
  readonly last_change: KeyValue | undefined;
  leases(): Iterable<Lease>;
  history(): HistoryCursor;
  readonly database: BoltReader;
  readonly refuse: Refuse;
}

export function contentsOf(database: BoltReader, refuse: Refuse): EtcdContents {
  if (database.bucket('key') === undefined) refuse('is a bbolt database, but not one of etcd: it has no bucket "key"');
  const metaNumber = (name: string, isValid: (value: Buffer) => boolean): number | undefined => {
    const value = database.get('meta', name);
    if (value === undefined) return undefined;
    if (!isValid(value)) refuse(`is damaged: its ${name} cannot be 0x${value.toString('hex', 0, 32)}`);
    return takeUint64(value, 0);
  };
  const counter = (name: string): number => metaNumber(name, (value) => value.length === 8) ?? 0;
  const mark = (name: string): number => metaNumber(name, (value) => isRevisionKey(value, 0, value.length)) ?? -1;
  const compact_revision = Math.max(...compactionMarks.map(mark));
  const last = new HistoryCursor(database.bucket('key')?.lastLeaf ?? [], refuse);
  let last_change: KeyValue | undefined;
  while (last.next()) last_change = last.kv;
  return {
    revision: Math.max(1, last.main, compact_revision),
    compact_revision,
    consistent_index: counter('consistent_index'),
    storage_version: database.get('meta', 'storageVersion')?.toString() ?? '',
    auth_enabled: isAuthEnabled(database),
    hasCorruptAlarm: () =>
      [...database.entries('alarm')].some(([alarm]) => decode('Alarm', alarm)?.kind === ALARM_CORRUPT),
    users: () => Array.from(database.entries('authUsers'), ([name]) => name.toString()),
    accounts: () => unlessEmpty(readAccounts(database, refuse)),
    allAccounts: () => readAccounts(database, refuse),
    last_change,
    leases: () => leasesOf(database, refuse),
    history: () => new HistoryCursor(database.bucket('key')?.leaves ?? [], refuse),
    database,
    refuse,
  };
}

function* leasesOf(database: BoltReader, refuse: Refuse): Generator<Lease, void> {
  for (const [key, value] of database.entries('lease')) {
    const refuseLease: Refuse = (reason) => refuse(`is damaged: lease ${key.toString('hex', 0, 16)} ${reason}`);
    const lease = decode('Lease', value) ?? refuseLease('is not a Lease message');
    const id = idOf(lease.id);
    const ttl_ms = numberOf(lease.ttl) * 1000;
    const remaining_ms = numberOf(lease.remaining) * 1000;
    if (id === 0n || key.length !== 8 || key.readBigInt64BE() !== id) refuseLease(`has the id ${id.toString(16)}`);
    if (ttl_ms === 0 || ttl_ms > limits.lease_ttl_ms_max) {
      refuseLease(`has a TTL of ${ttl_ms / 1000} s, not 1 to ${limits.lease_ttl_ms_max / 1000}`);
    }
    // A new etcd leader extends leases by an election timeout, so a checkpoint may exceed the TTL.
    yield { id, ttl_ms, remaining_ms: Math.min(remaining_ms, ttl_ms) };
  }
}

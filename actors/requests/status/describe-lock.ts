/**
 * Describes one lock or election for `lock.list`: its holder, its waiters, and how long they have held or waited.
 *
 * The store has no record of locks, so they are recognized by their keys (common/api/lock-keys.ts). A *contender* is a
 * key below the lock's name that has the form of a lock's key, and the oldest one holds the lock. The times come from
 * `SeenQueue`, in which this member notes when it applied each key.
 */
import { type LockKey, type LockOwner, readLockKey, type SeenQueue } from '../../../common/api/lock-keys.js';
import { fromName, toName } from '../../../common/api/ranges.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { EMPTY, toText } from '../../../common/base/bytes.js';
import type { ListedLock } from '../../../common/fields/lock-fields.js';
import type { Page } from '../../../store/ports.js';
import type { LeaseTimes } from '../../shared/messages/lease-ticker.js';

const SHOWN_BYTES = 256;
const OWNER_BYTES_MAX = 512;

/** What the leader knows of the leases. */
export interface KnownLeases extends LeaseTimes {
  /** The short leases of the keys that are queued in the coordination actor. */
  readonly waiting: ReadonlySet<bigint>;
}

/** A key that is named like that of a lock, with what the leader has seen of it. */
interface Contender extends LockKey {
  readonly kv: KeyValue;
  readonly queued_ms?: number;
  /** The key was loaded with the state, so `queued_ms` is later than its creation. */
  readonly is_loaded?: boolean;
}

type Kind = ListedLock['kind'];

/** `page` has the keys below the name. Undefined if they are no lock and no election. */
export function describeLock(
  name: string,
  seen: SeenQueue,
  page: Page,
  leases: KnownLeases,
  now_ms: number,
): ListedLock | undefined {
  const kvs = page.kvs.toSorted((a, b) => a.create_revision - b.create_revision);
  const queue = contendersAmong(kvs, name, seen);
  const [oldest] = kvs;
  const [first] = queue;
  const hasContender = queue.some(({ kv, is_certain }) => is_certain || leases.waiting.has(kv.lease));
  if (!oldest || !first || !hasContender || isEndpoint(first.kv)) return undefined;

  const kind = kindOf(first, oldest, leases);
  const holder = kind === 'blocked' ? oldest : first.kv;
  const holders = countHolders(kind, queue);
  const waiter = firstWaiter(kind, queue.slice(holders));
  // The page may not have all the keys.
  const contenders = Math.max(queue.length, page.more ? seen.keys.size : 0);
  const since_ms = Math.max(seen.passed_ms, first.queued_ms ?? -Infinity);
  // Only times from this member's leadership are exact: a follower may apply a change long after it was made.
  const wasSeenAsLeader = first.is_loaded === false && since_ms >= leases.since_ms;
  // A reader may have shared the lock before it came first.
  const isExact = wasSeenAsLeader && kind !== 'read' && kind !== 'blocked';
  const { host = '', pid = 0 } = ownerOf(holder) ?? {};
  return {
    name: fromName(name),
    kind,
    key: holder.key,
    rev: holder.create_revision,
    value: kind === 'election' ? holder.value.slice(0, SHOWN_BYTES) : EMPTY,
    host,
    pid,
    holders,
    held_ms: Math.floor(now_ms - since_ms),
    is_lower_bound: !isExact,
    lease: holder.lease,
    ttl_ms: Math.floor(leases.remaining_ms(holder.lease) ?? -1),
    waiters: contenders - holders,
    waited_ms: Math.floor(now_ms - (waiter?.queued_ms ?? now_ms)),
    is_partial: page.more,
  };
}

function contendersAmong(kvs: readonly KeyValue[], name: string, seen: SeenQueue): readonly Contender[] {
  return kvs.flatMap((kv) => {
    const key = toName(kv.key);
    const lockKey = readLockKey(key, kv.lease);
    return lockKey?.name === name ? [{ kv, ...lockKey, ...seen.keys.get(key) }] : [];
  });
}

/** A lock is blocked if an ordinary key below its name is older than its first contender. */
function kindOf(first: Contender, oldest: KeyValue, leases: KnownLeases): Kind {
  const isBlocked = oldest.create_revision < first.kv.create_revision && first.mode !== 'read';
  // The client's candidates ignore an ordinary key, but those in the lock service wait for it.
  if (isBlocked && leases.waiting.has(first.kv.lease)) return 'blocked';
  const isCandidate = first.kv.value.length > 0 && ownerOf(first.kv) === undefined;
  if (isCandidate) return 'election';
  return isBlocked ? 'blocked' : first.mode;
}

/** The readers at the head of the queue share the lock. Any other contender holds it alone. */
function countHolders(kind: Kind, queue: readonly Contender[]): number {
  if (kind === 'blocked') return 0;
  const firstWriter = queue.findIndex(({ mode }) => mode !== 'read');
  return firstWriter < 0 ? queue.length : Math.max(1, firstWriter);
}

/**
 * The longest waiter whose wait may be a problem. Candidates and standbys are meant to wait, so they do not count,
 * except for a standby at a blocked lock, which no release will free.
 */
function firstWaiter(kind: Kind, waiters: readonly Contender[]): Contender | undefined {
  if (kind === 'election') return undefined;
  return waiters.find(({ kv }) => kind === 'blocked' || ownerOf(kv)?.standby !== true);
}

/** Whether this is a service registry's record. Its key often looks like a lock's, because it ends in its lease. */
const isEndpoint = ({ value }: KeyValue): boolean => /^\{"Op":\d,"Addr":/.test(toName(value.subarray(0, 16)));

/** The process that a contender's value names, if it is a valid `lock_owner` record. */
function ownerOf({ value }: KeyValue): LockOwner | undefined {
  const text = value.length > OWNER_BYTES_MAX ? undefined : toText(value);
  if (!text?.startsWith('{"lock_owner":')) return undefined;
  try {
    const { host, pid, standby } = (JSON.parse(text) as { lock_owner: LockOwner }).lock_owner;
    // Half a surrogate pair cannot be encoded.
    return Number.isSafeInteger(pid) ? { host: host.replace(/\p{Cs}/gu, '?'), pid, standby } : undefined;
  } catch {
    return undefined;
  }
}

/** Tells from the keys below a name who holds the lock and who waits, or that they are no lock. */
import { type LockOwner, readLockKey, type SeenQueue } from '../../../common/api/lock-keys.js';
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
  /** Those on which the keys of requests to the lock service wait. */
  readonly waiting: ReadonlySet<bigint>;
}

export function describeLock(
  name: string,
  seen: SeenQueue,
  page: Page,
  leases: KnownLeases,
  now_ms: number,
): ListedLock | undefined {
  const kvs = page.kvs.toSorted((a, b) => a.create_revision - b.create_revision);
  const queue = kvs.flatMap((kv) => {
    const key = toName(kv.key);
    const found = readLockKey(key, kv.lease);
    return found?.name === name ? [{ kv, ...found, ...seen.keys.get(key) }] : [];
  });
  const [oldest] = kvs;
  const [first] = queue;
  const hasContender = queue.some(({ kv, is_certain }) => is_certain || leases.waiting.has(kv.lease));
  if (!oldest || !first || !hasContender || isEndpoint(first.kv)) return undefined;
  const isBlocked = oldest.create_revision < first.kv.create_revision && first.mode !== 'read';
  // The client's candidates ignore an ordinary key, but those in the lock service wait for it.
  const isBlockedInService = isBlocked && leases.waiting.has(first.kv.lease);
  const isElection = first.kv.value.length > 0 && ownerOf(first.kv) === undefined && !isBlockedInService;
  const kind = isElection ? 'election' : isBlocked ? 'blocked' : first.mode;
  const holder = kind === 'blocked' ? oldest : first.kv;
  const writer = queue.findIndex(({ mode }) => mode !== 'read');
  const holders = kind === 'blocked' ? 0 : writer < 0 ? queue.length : Math.max(1, writer);
  // A standby means to wait for a holder, but not for a key that no release will delete.
  const waiting = queue.slice(holders).filter(({ kv }) => kind === 'blocked' || ownerOf(kv)?.standby !== true);
  const waiter = isElection ? undefined : waiting[0];
  const since_ms = Math.max(seen.passed_ms, first.queued_ms ?? -Infinity);
  // A follower may apply a change long after it was made. A reader may have shared the lock before it came first.
  const isExact = first.is_loaded === false && since_ms >= leases.since_ms && kind !== 'read' && kind !== 'blocked';
  const { host = '', pid = 0 } = ownerOf(holder) ?? {};
  return {
    name: fromName(name),
    kind,
    key: holder.key,
    rev: holder.create_revision,
    value: isElection ? holder.value.slice(0, SHOWN_BYTES) : EMPTY,
    host,
    pid,
    holders,
    held_ms: Math.floor(now_ms - since_ms),
    is_lower_bound: !isExact,
    lease: holder.lease,
    ttl_ms: Math.floor(leases.remaining_ms(holder.lease) ?? -1),
    waiters: Math.max(queue.length, page.more ? seen.keys.size : 0) - holders,
    waited_ms: Math.floor(now_ms - (waiter?.queued_ms ?? now_ms)),
    is_partial: page.more,
  };
}

/** The record of a service registry, etcd's or ours. Its key is often named after its lease too. */
const isEndpoint = ({ value }: KeyValue): boolean => /^\{"Op":\d,"Addr":/.test(toName(value.subarray(0, 16)));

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

/**
 * Lists locks and elections at the leader, with a bounded amount of work.
 *
 * The store has no record of locks, so they are recognized by their keys (common/api/lock-keys.ts). A *contender* is a
 * key below the lock's name that has the form of a lock's key, and the oldest contender holds the lock. The times come
 * from `SeenQueue`, in which this member notes when it applied each key.
 */
import { defaultRange } from '../../../common/api/default-requests.js';
import {
  isPermitKey,
  type LockKey,
  lockKeyRule,
  type LockOwner,
  readLockKey,
  readSemaphoreName,
  type SeenQueue,
} from '../../../common/api/lock-keys.js';
import type { Principal } from '../../../common/api/principal.js';
import { fromName, toName } from '../../../common/api/ranges.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { mayRead } from '../../../common/auth/key-rules.js';
import { deny } from '../../../common/auth/rights.js';
import { compareBytes, EMPTY, toText } from '../../../common/base/bytes.js';
import { makePace, RECORD_WORK, workOfBytes } from '../../../common/base/time-slices.js';
import type { ListedLock, ListedWaiter, LockList } from '../../../common/fields/lock-fields.js';
import { contenders, holder } from '../../../common/operations/lock-transactions.js';
import type { KvStore, Page } from '../../../store/ports.js';
import { post, type System } from '../../shared/messages/dispatch.js';
import type { LeaseTimes } from '../../shared/messages/lease-ticker.js';
import type { NodePorts } from '../../shared/ports.js';

/** One listing examines at most this many names, and returns at most this many locks. */
const NAMES_MAX = 100_000;
const LOCKS_MAX = 1_000;
/** The most waiters that it names for one lock, and in total. */
const QUEUE_MAX = 100;
const WAITERS_MAX = 2_000;
/** The most bytes that a listing reads below one name, and in total. */
const LOCK_BYTES_MAX = 256 * 1024;
const READ_BYTES_MAX = 8 * 1024 * 1024;
/** If a name has more keys than this, its oldest key is not searched for. */
const SEARCHED_KEYS_MAX = 10_000;
/** A member's report lists up to REPORTED_MAX locks with a wait this long, with names cut to REPORTED_BYTES. */
const LONG_WAIT_MS = 60_000;
const REPORTED_MAX = 5;
const REPORTED_BYTES = 512;

interface Node {
  readonly ports: Pick<NodePorts, 'kv' | 'clock'>;
  readonly system: System;
}

/** [safety] A lock is listed only for a caller that may read every key below its name. */
export function listLocks(node: Node, prefix: Uint8Array, principal: Principal): Promise<LockList> {
  const isReadable = (name: string): boolean =>
    deny(node.ports.kv, principal, mayRead, contenders(fromName(name))) === null;
  return list(node, toName(prefix), isReadable);
}

/** The locks with a waiter older than LONG_WAIT_MS, the longest wait first. Empty at a member that does not lead. */
export async function awaitedLocks(node: Node): Promise<readonly ListedLock[]> {
  const before_ms = node.ports.clock.now_ms() - LONG_WAIT_MS;
  const mayHaveOldWaiter = (name: string, { keys }: SeenQueue): boolean => {
    const [firstKey = ''] = keys.keys();
    // A long queue is what a semaphore is for.
    if (isPermitKey(firstKey)) return false;
    const [first, second] = keys.values();
    if (first === undefined || first.queued_ms > before_ms) return false;
    if (second !== undefined && second.queued_ms <= before_ms) return true;
    // The first contender is waiting too if the name has an older key that is not a contender.
    return node.ports.kv.countKeys(`${name}/`) > keys.size;
  };
  // A failure here must not fail the whole report.
  const found = await list(node, '', mayHaveOldWaiter, LONG_WAIT_MS).catch(() => undefined);
  return (found?.locks ?? [])
    .toSorted((a, b) => b.waited_ms - a.waited_ms)
    .slice(0, REPORTED_MAX)
    .map((lock) => ({
      ...lock,
      name: lock.name.slice(0, REPORTED_BYTES),
      key: lock.key.slice(0, REPORTED_BYTES),
      queue: [],
    }));
}

async function list(
  { ports: { kv, clock }, system }: Node,
  prefix: string,
  isWanted: (name: string, seen: SeenQueue) => boolean,
  waited_min_ms = 0,
): Promise<LockList> {
  const times = await new Promise<LeaseTimes>((resolve, reject) =>
    post(system, 'leaseTicker', { type: 'times', resolve, reject }),
  );
  const waiting = await new Promise<ReadonlySet<bigint>>((resolve) =>
    post(system, 'coordination', { type: 'waitingLeases', resolve }),
  );
  const pace = makePace(clock);
  const locks: ListedLock[] = [];
  let names = 0;
  let read_bytes = 0;
  let waiters = 0;
  for (const [name, seen] of kv.leases.locks.below(prefix)) {
    names++;
    if (names > NAMES_MAX) return { locks, more: true };
    await pace(RECORD_WORK + workOfBytes(name.length));
    if (!isWanted(name, seen)) continue;
    if (locks.length >= LOCKS_MAX || read_bytes >= READ_BYTES_MAX) return { locks, more: true };
    const page = await readQueue(kv, name, seen);
    const lock = describeLock(name, seen, page, { ...times, waiting }, clock.now_ms());
    if (lock !== undefined && lock.waited_ms >= waited_min_ms) {
      const queue = lock.queue.slice(0, WAITERS_MAX - waiters);
      waiters += queue.length;
      locks.push({ ...lock, queue });
    }
    for (const { key, value } of page.kvs) read_bytes += key.length + value.length;
    await pace(page.kvs.length * RECORD_WORK);
  }
  return { locks, more: false };
}

/** Reads the keys below the name. If they exceed one page, adds the oldest, the likely holder and the first waiter. */
async function readQueue(kv: KvStore, name: string, seen: SeenQueue): Promise<Page> {
  const ranges = [contenders(fromName(name))];
  const page = await kv.page({ ranges, revision: kv.status.revision, after: EMPTY, bytes_max: LOCK_BYTES_MAX });
  if (!page.more) return page;
  const [first = '', second = ''] = seen.keys.keys();
  const wanted = new Set([first, second, await oldestKey(kv, name)]);
  const lastRead = page.kvs.at(-1)?.key ?? EMPTY;
  const unread = [...wanted].map(fromName).filter((key) => compareBytes(key, lastRead) > 0);
  const found = await Promise.all(unread.map(async (key) => kv.range(defaultRange(key))));
  return { kvs: [page, ...found].flatMap(({ kvs }) => kvs), more: true };
}

/** The oldest key below the name. Empty if there is none, or if there are too many keys to search. */
async function oldestKey(kv: KvStore, name: string): Promise<string> {
  if (kv.countKeys(`${name}/`) > SEARCHED_KEYS_MAX) return '';
  const { kvs } = await kv.range({ ...holder(fromName(name)), keys_only: true });
  return toName(kvs[0]?.key ?? EMPTY);
}

const SHOWN_BYTES = 256;
const OWNER_BYTES_MAX = 512;

/** What the leader knows of the leases. */
interface KnownLeases extends LeaseTimes {
  /** The short leases of the keys that are queued in the coordination actor. */
  readonly waiting: ReadonlySet<bigint>;
}

/** A key in the format of a lock's key, with what the leader has seen of it. */
interface Contender extends LockKey {
  readonly kv: KeyValue;
  readonly queued_ms?: number;
  /** The key was loaded with the state, so `queued_ms` is later than its creation. */
  readonly is_loaded?: boolean;
}

type Kind = ListedLock['kind'];

/**
 * Describes one lock or election for `lock.list`: its holder, its waiters, and how long they have held or waited.
 * `page` has the keys below the name. Returns undefined if they form neither a lock nor an election.
 */
function describeLock(
  name: string,
  seen: SeenQueue,
  page: Page,
  leases: KnownLeases,
  now_ms: number,
): ListedLock | undefined {
  const all = page.kvs.toSorted((a, b) => a.create_revision - b.create_revision);
  const members = all.filter((kv) => isMember(name, kv, leases));
  const queue = contendersAmong(members, name, seen);
  const kvs = queue[0] !== undefined && ownerOf(queue[0].kv)?.skips_data === true ? members : all;
  const [oldest] = kvs;
  const [first] = queue;
  const hasContender = queue.some(({ kv, is_certain }) => is_certain || leases.waiting.has(kv.lease));
  if (!oldest || !first || !hasContender || isEndpoint(first.kv)) return undefined;

  const kind = kindOf(first, oldest, leases);
  const holder = kind === 'blocked' ? oldest : first.kv;
  const semaphore = first.mode === 'permit' ? readSemaphoreName(name) : undefined;
  // The page may not have all the keys.
  const contenders = Math.max(queue.length, page.more ? seen.keys.size : 0);
  const holders = semaphore ? Math.min(semaphore.permits, contenders) : countHolders(kind, queue);
  const waiter = firstWaiter(kind, queue.slice(holders));
  const since_ms = Math.max(seen.passed_ms, first.queued_ms ?? -Infinity);
  // Only times from this member's leadership are exact: a follower may apply a change long after it was made.
  const wasSeenAsLeader = first.is_loaded === false && since_ms >= leases.since_ms;
  // A reader or a semaphore's holder may have shared the lock before it reached the head of the queue.
  const isExact = wasSeenAsLeader && kind !== 'read' && kind !== 'blocked' && semaphore === undefined;
  const { host = '', pid = 0 } = ownerOf(holder) ?? {};
  // A page is in the order of the keys, so a part of the queue may lack its first waiters.
  const known = page.more ? [] : queue.slice(holders, holders + QUEUE_MAX);
  return {
    name: fromName(semaphore?.name ?? name),
    kind,
    key: holder.key,
    rev: holder.create_revision,
    value: kind === 'election' ? holder.value.slice(0, SHOWN_BYTES) : EMPTY,
    host,
    pid,
    holders,
    permits: semaphore?.permits ?? 0,
    held_ms: Math.floor(now_ms - since_ms),
    is_lower_bound: !isExact,
    lease: holder.lease,
    ttl_ms: Math.floor(leases.remaining_ms(holder.lease) ?? -1),
    waiters: contenders - holders,
    waited_ms: Math.floor(now_ms - (waiter?.queued_ms ?? now_ms)),
    queue: known.map((each) => describeWaiter(each, kind, now_ms)),
    is_partial: page.more,
  };
}

function describeWaiter({ kv, queued_ms }: Contender, kind: Kind, now_ms: number): ListedWaiter {
  const { host = '', pid = 0 } = ownerOf(kv) ?? {};
  const value = kind === 'election' ? kv.value.slice(0, SHOWN_BYTES) : EMPTY;
  return { key: kv.key, value, host, pid, waited_ms: Math.floor(now_ms - (queued_ms ?? now_ms)) };
}

/** Whether the client's recipes count the key as one of this lock's. */
function isMember(name: string, kv: KeyValue, leases: KnownLeases): boolean {
  const key = toName(kv.key);
  if (readLockKey(key, kv.lease)?.mode === 'permit') return true;
  const membership = lockKeyRule(key.slice(name.length + 1), kv);
  return typeof membership === 'boolean' ? membership : leases.remaining_ms(membership) !== undefined;
}

function contendersAmong(kvs: readonly KeyValue[], name: string, seen: SeenQueue): readonly Contender[] {
  return kvs.flatMap((kv) => {
    const key = toName(kv.key);
    const lockKey = readLockKey(key, kv.lease);
    return lockKey?.name === name ? [{ kv, ...lockKey, ...seen.keys.get(key) }] : [];
  });
}

/** A lock is blocked if its first contender waits for an older key that is no contender's. */
function kindOf(first: Contender, oldest: KeyValue, leases: KnownLeases): Kind {
  if (first.mode === 'permit') return 'lock';
  const isBlocked = oldest.create_revision < first.kv.create_revision && first.mode !== 'read';
  // Candidates run by the client library ignore an ordinary key, but candidates in the lock service wait for it.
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
    const { host, pid, standby, skips_data = false } = (JSON.parse(text) as { lock_owner: LockOwner }).lock_owner;
    // Half a surrogate pair cannot be encoded.
    return Number.isSafeInteger(pid) ? { host: host.replace(/\p{Cs}/gu, '?'), pid, standby, skips_data } : undefined;
  } catch {
    return undefined;
  }
}

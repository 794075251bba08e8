/** Lists locks and elections at the leader, with a bounded amount of work. */
import { defaultRange } from '../../../common/api/default-requests.js';
import type { SeenQueue } from '../../../common/api/lock-keys.js';
import type { Principal } from '../../../common/api/principal.js';
import { fromName, toName } from '../../../common/api/ranges.js';
import { mayRead } from '../../../common/auth/key-rules.js';
import { deny } from '../../../common/auth/rights.js';
import { compareBytes, EMPTY } from '../../../common/base/bytes.js';
import { makePace, RECORD_WORK, workOfBytes } from '../../../common/base/time-slices.js';
import type { ListedLock, LockList } from '../../../common/fields/lock-fields.js';
import { contenders, holder } from '../../../common/operations/lock-queue.js';
import type { KvStore, Page } from '../../../store/ports.js';
import { post, type System } from '../../shared/messages/dispatch.js';
import type { LeaseTimes } from '../../shared/messages/lease-ticker.js';
import type { NodePorts } from '../../shared/ports.js';
import { describeLock } from './describe-lock.js';

/** One listing examines at most this many names, and returns at most this many locks. */
const NAMES_MAX = 100_000;
const LOCKS_MAX = 1_000;
/** The most bytes that it reads below one name, and in all. */
const LOCK_BYTES_MAX = 256 * 1024;
const READ_BYTES_MAX = 8 * 1024 * 1024;
/** Among more keys than this, the oldest is not searched for. */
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

/** The locks that others have long waited for, the longest wait first. None at a member that does not lead. */
export async function awaitedLocks(node: Node): Promise<readonly ListedLock[]> {
  const before_ms = node.ports.clock.now_ms() - LONG_WAIT_MS;
  const mayHaveOldWaiter = (name: string, { keys }: SeenQueue): boolean => {
    const [first, second] = keys.values();
    if (first === undefined || first.queued_ms > before_ms) return false;
    if (second !== undefined && second.queued_ms <= before_ms) return true;
    // The first contender waits too, if an older key below the name is no contender's.
    return node.ports.kv.countKeys(`${name}/`) > keys.size;
  };
  // A failure here must not fail the whole report.
  const found = await list(node, '', mayHaveOldWaiter, LONG_WAIT_MS).catch(() => undefined);
  return (found?.locks ?? [])
    .toSorted((a, b) => b.waited_ms - a.waited_ms)
    .slice(0, REPORTED_MAX)
    .map((lock) => ({ ...lock, name: lock.name.slice(0, REPORTED_BYTES), key: lock.key.slice(0, REPORTED_BYTES) }));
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
  for (const [name, seen] of kv.leases.locks.below(prefix)) {
    names++;
    if (names > NAMES_MAX) return { locks, more: true };
    await pace(RECORD_WORK + workOfBytes(name.length));
    if (!isWanted(name, seen)) continue;
    if (locks.length >= LOCKS_MAX || read_bytes >= READ_BYTES_MAX) return { locks, more: true };
    const page = await readQueue(kv, name, seen);
    const lock = describeLock(name, seen, page, { ...times, waiting }, clock.now_ms());
    if (lock !== undefined && lock.waited_ms >= waited_min_ms) locks.push(lock);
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

/** Empty if it is not known. */
async function oldestKey(kv: KvStore, name: string): Promise<string> {
  if (kv.countKeys(`${name}/`) > SEARCHED_KEYS_MAX) return '';
  const { kvs } = await kv.range({ ...holder(fromName(name)), keys_only: true });
  return toName(kvs[0]?.key ?? EMPTY);
}

/** Locks in words, for `quoratectl locks`, the inspector and the doctor. */
import type { ListedLock, ListedWaiter, LockList } from '../fields/lock-fields.js';
import { counted, grouped } from '../text/amounts.js';
import { durationText } from '../text/durations.js';
import { printable, shownBytes } from '../text/escaping.js';

/** A holder or a waiter, as it describes itself. */
export function contenderOf({ value, host, pid }: Pick<ListedWaiter, 'value' | 'host' | 'pid'>): string {
  if (value.length > 0) return shownBytes(value);
  const process = pid === 0 ? '' : ` (pid ${pid})`;
  return host === '' ? 'an unnamed client' : `${printable(host)}${process}`;
}

export function holderOf(lock: ListedLock): string {
  const { kind, key, holders, permits } = lock;
  if (kind === 'blocked') return `the key ${shownBytes(key)}`;
  const first = contenderOf(lock);
  return holders > 1 ? `${first} and ${counted(holders - 1, permits > 0 ? 'other holder' : 'other reader')}` : first;
}

/** A line for each waiter, the next holder first. Its key tells unnamed clients, readers and writers apart. */
export function queueLines({ queue, waiters }: ListedLock): string[] {
  const lines = queue.map((waiter, at) => {
    const key = shownBytes(waiter.key);
    return `Waiter ${at + 1}: ${contenderOf(waiter)}, for ${durationText(waiter.waited_ms)}, with the key ${key}`;
  });
  return queue.length > 0 && queue.length < waiters ? [...lines, `and ${grouped(waiters - queue.length)} more`] : lines;
}

export const heldFor = ({ held_ms, is_lower_bound }: ListedLock): string =>
  `${is_lower_bound ? 'at least ' : ''}${durationText(held_ms)}`;

/** [safety] No client chose any of its text, so it is safe to paste. Empty if the holder is unknown. */
export const freeingCommand = ({ kind, lease, is_partial }: ListedLock): string =>
  kind === 'blocked' || is_partial || lease === 0n
    ? ''
    : `quoratectl lease revoke ${lease < 0n ? '-- ' : ''}${lease.toString(16)}`;

/** The warnings to show before this lock is freed. */
export function cautionsOf({ kind, name, is_partial }: ListedLock): readonly string[] {
  if (kind === 'blocked')
    return ['A blocked lock waits for an older key below its name. Move that key, or give the lock another name.'];
  if (is_partial)
    return [`${shownBytes(name)} has too many keys to read, so its holder and its waiters are estimates.`];
  return [
    'Stop the holder first if you can. If it keeps running, it may work at the same time as the next holder.',
    'Revoking a lease deletes all its keys, also those of other locks. "lease timetolive ID --keys" lists them.',
  ];
}

export const lockTable = ({ locks, more }: LockList) => ({
  columns: ['NAME', 'KIND', 'HOLDER', 'HELD FOR', 'LEASE LEFT', 'WAITING', 'TO FREE IT'],
  rows: locks.map((lock) => [
    shownBytes(lock.name),
    lock.permits > 0 ? `semaphore of ${lock.permits}` : lock.kind,
    holderOf(lock),
    heldFor(lock),
    lock.ttl_ms < 0 ? 'no lease' : durationText(lock.ttl_ms),
    `${lock.waiters}${lock.waited_ms > 0 ? ` (${durationText(lock.waited_ms)})` : ''}`,
    freeingCommand(lock),
  ]),
  notes: [
    ...(locks.length === 0 ? ['No lock or election was found among the keys that you may read.'] : []),
    ...(more ? ['The list is not complete. Give a longer prefix.'] : []),
    ...new Set(locks.flatMap(cautionsOf)),
  ],
});

/** The rule about locks that others have long waited for. The leader reports only such locks. */
import type { ListedLock } from '../../../common/fields/lock-fields.js';
import { cautionsOf, freeingCommand, heldFor, holderOf } from '../../../common/tables/locks.js';
import { counted } from '../../../common/text/amounts.js';
import { durationText } from '../../../common/text/durations.js';
import { shownBytes } from '../../../common/text/escaping.js';
import { type Rule, warning } from './cluster-view.js';

/** A lock that was taken more recently than this still changes hands. */
const STUCK_MS = 60_000;

export const longLockWaits: Rule = ({ leader }) =>
  (leader?.report?.awaited_locks ?? []).map((lock) => {
    const what = `a client has waited ${durationText(lock.waited_ms)} for the lock ${shownBytes(lock.name)}`;
    return warning('long-lock-wait', what, { evidence: evidenceOf(lock), remedy: remedyOf(lock) });
  });

function evidenceOf(lock: ListedLock): readonly string[] {
  const waiters = counted(lock.waiters, 'waiter');
  if (lock.kind === 'blocked') return [`nobody holds it: ${holderOf(lock)} is older than its ${waiters}`];
  const lines = [`${holderOf(lock)} has held it for ${heldFor(lock)}, and it has ${waiters}`];
  if (lock.ttl_ms >= 0) lines.push(`the holder's lease ends in ${durationText(lock.ttl_ms)} unless it is renewed`);
  return lines;
}

/** [safety] A long queue makes clients wait too, and is no reason to take the lock from its holder. */
function remedyOf(lock: ListedLock): readonly string[] {
  if (lock.kind !== 'blocked' && lock.held_ms < STUCK_MS) {
    return ['the lock changes hands, and its queue is long: hold it for less time, or let fewer clients ask for it'];
  }
  const command = freeingCommand(lock);
  return command === '' ? cautionsOf(lock) : [...cautionsOf(lock), `if the holder is stuck: ${command}`];
}

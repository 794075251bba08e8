/** The rule about locks that others have long waited for. The leader reports only such locks. */
import { type Rule, warning } from './cluster-view.js';
import { cautionsOf, freeingCommand, heldFor, holderOf, shownBytes } from './lock-table.js';
import { counted, duration } from './words.js';

export const longLockWaits: Rule = ({ leader }) =>
  (leader?.report?.awaited_locks ?? []).map((lock) => {
    const command = freeingCommand(lock);
    const what = `a client has waited ${duration(lock.waited_ms)} for the lock ${shownBytes(lock.name)}`;
    return warning('long-lock-wait', what, {
      evidence: [
        `${holderOf(lock)} has held it for ${heldFor(lock)}, and it has ${counted(lock.waiters, 'waiter')}`,
        ...(lock.ttl_ms < 0 ? [] : [`the holder's lease ends in ${duration(lock.ttl_ms)} unless it is renewed`]),
      ],
      remedy: [...cautionsOf(lock), ...(command === '' ? [] : [`if the holder is stuck: ${command}`])],
    });
  });

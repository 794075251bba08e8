/** The rule about locks that others have long waited for. The leader reports only such locks. */
import { counted } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { shownBytes } from '../../common/text/escaping.js';
import { type Rule, warning } from './cluster-view.js';
import { cautionsOf, freeingCommand, heldFor, holderOf } from '../../common/tables/locks.js';

export const longLockWaits: Rule = ({ leader }) =>
  (leader?.report?.awaited_locks ?? []).map((lock) => {
    const command = freeingCommand(lock);
    const what = `a client has waited ${durationText(lock.waited_ms)} for the lock ${shownBytes(lock.name)}`;
    return warning('long-lock-wait', what, {
      evidence: [
        `${holderOf(lock)} has held it for ${heldFor(lock)}, and it has ${counted(lock.waiters, 'waiter')}`,
        ...(lock.ttl_ms < 0 ? [] : [`the holder's lease ends in ${durationText(lock.ttl_ms)} unless it is renewed`]),
      ],
      remedy: [...cautionsOf(lock), ...(command === '' ? [] : [`if the holder is stuck: ${command}`])],
    });
  });

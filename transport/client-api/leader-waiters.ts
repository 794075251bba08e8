/**
 * Requests that are answered when this member learns of its next leader. They tell a client that only watches when to
 * check the member of its stream, and cost no message meanwhile.
 */
import { EMPTY } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { headerNames } from '../wire/codec.js';
import type { RequestMessage } from './types.js';

const NEW_LEADER: ReadonlyMap<string, string> = new Map([[headerNames.nextLeader, 'yes']]);

export class LeaderWaiters {
  /** With the time of arrival, oldest first. */
  private readonly waiting = new Map<RequestMessage, number>();
  private hasLeader = false;

  constructor(private readonly clock: Clock) {}

  /** Returns false if too many requests are already waiting. */
  add(message: RequestMessage): boolean {
    const now_ms = this.clock.now_ms();
    for (const [each, since_ms] of this.waiting) {
      if (now_ms - since_ms < limits.leader_wait_ms) break;
      this.waiting.delete(each);
    }
    if (this.waiting.size >= limits.leader_waiters_max) return false;
    this.waiting.set(message, now_ms);
    return true;
  }

  noteLeader(hasLeader: boolean): void {
    if (hasLeader && !this.hasLeader) this.answerAll();
    this.hasLeader = hasLeader;
  }

  answerAll(): void {
    for (const message of this.waiting.keys()) message.reply(EMPTY, NEW_LEADER);
    this.waiting.clear();
  }
}

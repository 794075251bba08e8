/**
 * Finds the watch streams of dead clients by their silence. NATS reports that an inbox has no subscriber only while no
 * wildcard subscription covers it.
 */
import { limits } from '../../../common/limits.js';
import type { WatchRequest } from '../../../common/api/watch-types.js';
import { headerNames } from '../../wire/codec.js';
import { mayBeOurClient } from '../headers.js';
import type { RequestMessage } from '../types.js';

/** Counts heartbeats rather than time, so a pause of this member does not make clients look dead. */
export class Liveness {
  /** Only a client that is known to answer every heartbeat can time out. Others may stay silent indefinitely. */
  private answers: boolean;
  /** Earlier versions of our client answer without announcing it. They show it by acknowledging a number again. */
  private readonly mayBeOurs: boolean;
  private acknowledged = -1;
  private unanswered = 0;

  constructor(opening: RequestMessage) {
    this.answers = opening.header(headerNames.answersHeartbeats) === 'yes';
    this.mayBeOurs = mayBeOurClient(opening);
  }

  noteAlive(): void {
    this.unanswered = 0;
  }

  received(request: WatchRequest): void {
    this.noteAlive();
    if (request.type !== 'acknowledge') return;
    this.answers ||= this.mayBeOurs && request.number === this.acknowledged;
    this.acknowledged = request.number;
  }

  /** Counts a heartbeat that is due. Returns why the stream ends instead, or null. */
  heartbeat(): string | null {
    if (!this.answers) return null;
    this.unanswered++;
    const most = limits.watch_heartbeats_unanswered_max;
    return this.unanswered > most ? `the client has not answered ${most} heartbeats` : null;
  }
}

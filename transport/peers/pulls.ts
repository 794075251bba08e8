/** Matches snapshot pieces to their requests. */
import type { Clock } from '../../common/base/clock.js';
import type { MemberId } from '../../common/raft-types.js';
import { LinkError } from '../ports/link.js';
import type { PullResponse } from './payloads.js';

/** Counted from the last progress, because a piece may wait behind many others. */
const PULL_TIMEOUT_MS = 5_000;

interface PendingPull {
  readonly to: MemberId;
  timer: unknown;
  progressed_ms: number;
  resolve(bytes: Uint8Array | null): void;
  reject(error: Error): void;
}

export function createPendingPulls(clock: Clock) {
  const open = new Map<number, PendingPull>();
  let last_number = 0;
  const take = (number: number): PendingPull | undefined => {
    const question = open.get(number);
    open.delete(number);
    if (question !== undefined) clock.clearTimeout(question.timer);
    return question;
  };
  const failIfIdle = (question: number, late: string): void => {
    const pull = open.get(question);
    if (pull === undefined) return;
    const left_ms = pull.progressed_ms + PULL_TIMEOUT_MS - clock.now_ms();
    if (left_ms < 1) take(question)?.reject(new LinkError('timeout', late));
    else pull.timer = clock.setTimeout(() => failIfIdle(question, late), left_ms);
  };
  /** Something of a snapshot has arrived from that member. */
  const progressed = (from: MemberId): void => {
    for (const pull of open.values()) if (pull.to === from) pull.progressed_ms = clock.now_ms();
  };
  return {
    progressed,
    /** Rejects with `late` when no answer comes in time. */
    request: (to: MemberId, late: string, send: (question: number) => void) =>
      new Promise<Uint8Array | null>((resolve, reject) => {
        last_number++;
        const question = last_number;
        open.set(question, { to, timer: null, progressed_ms: clock.now_ms(), resolve, reject });
        failIfIdle(question, late);
        send(question);
      }),
    answer: (from: MemberId, { question, bytes }: PullResponse): void => {
      if (open.get(question)?.to !== from) return;
      take(question)?.resolve(bytes);
      progressed(from);
    },
    close: (): void => {
      for (const number of [...open.keys()]) take(number)?.reject(new LinkError('closed', 'the transport is closed'));
    },
  };
}

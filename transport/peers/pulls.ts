/** Matches snapshot pieces to their requests. */
import type { Clock } from '../../common/base/clock.js';
import type { MemberId } from '../../common/raft-types.js';
import { LinkError } from '../ports/link.js';
import type { PullResponse } from './payloads.js';

const PULL_TIMEOUT_MS = 5_000;

interface PendingPull {
  readonly to: MemberId;
  readonly timer: unknown;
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
  return {
    /** Rejects with `late` when no answer comes in time. */
    request: (to: MemberId, late: string, send: (question: number) => void) =>
      new Promise<Uint8Array | null>((resolve, reject) => {
        last_number++;
        const question = last_number;
        const fail = () => take(question)?.reject(new LinkError('timeout', late));
        open.set(question, { to, timer: clock.setTimeout(fail, PULL_TIMEOUT_MS), resolve, reject });
        send(question);
      }),
    answer: (from: MemberId, { question, bytes }: PullResponse): void => {
      if (open.get(question)?.to === from) take(question)?.resolve(bytes);
    },
    close: (): void => {
      for (const number of [...open.keys()]) take(number)?.reject(new LinkError('closed', 'the transport is closed'));
    },
  };
}

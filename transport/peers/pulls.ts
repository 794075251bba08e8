/** Matches snapshot pieces to their requests. */
import type { Clock } from '../../common/base/clock.js';
import type { MemberId } from '../../common/raft-types.js';
import { LinkError } from '../ports/link.js';
import type { PullResponse } from './payloads.js';

/** Counted from the last progress, because a piece may wait behind many others. */
const PULL_TIMEOUT_MS = 5_000;

interface PendingPull {
  readonly to: MemberId;
  readonly late: string;
  resolve(bytes: Uint8Array | null): void;
  reject(error: Error): void;
}

export function createPendingPulls(clock: Clock) {
  const open = new Map<number, PendingPull>();
  let last_number = 0;
  let timer: unknown = null;
  /** In order, because the leader takes a repeated request to replace those for later pieces. */
  const rejectAll = (errorOf: (pull: PendingPull) => LinkError): void => {
    clock.clearTimeout(timer);
    for (const pull of open.values()) pull.reject(errorOf(pull));
    open.clear();
  };
  const timeOut = (): void => rejectAll(({ late }) => new LinkError('timeout', late));
  const restartTimer = (): void => {
    clock.clearTimeout(timer);
    timer = open.size === 0 ? null : clock.setTimeout(timeOut, PULL_TIMEOUT_MS);
  };
  return {
    /** Rejects with `late` when no answer comes in time. */
    request: (to: MemberId, late: string, send: (question: number) => void) =>
      new Promise<Uint8Array | null>((resolve, reject) => {
        last_number++;
        open.set(last_number, { to, late, resolve, reject });
        restartTimer();
        send(last_number);
      }),
    /** A part of a piece has arrived. */
    progressed: restartTimer,
    answer: (from: MemberId, { question, bytes }: PullResponse): void => {
      const pull = open.get(question);
      if (pull?.to !== from) return;
      open.delete(question);
      restartTimer();
      pull.resolve(bytes);
    },
    close: (): void => rejectAll(() => new LinkError('closed', 'the transport is closed')),
  };
}

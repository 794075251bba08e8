/** The client's record of a request or stream that still expects answers. */
import { wholeOf } from '../wire/fragment-headers.js';
import type { Assembly } from '../wire/fragments.js';
import type { LinkMessage } from '../ports/link.js';

export interface PendingAnswer {
  readonly subject: string;
  /** None: it waits for ever. */
  readonly timer: unknown;
  /** The request promised to acknowledge large answers. */
  readonly acknowledges: boolean;
  assembly: Assembly | undefined;
  readonly onPart?: (() => void) | undefined;
  onAnswer(message: LinkMessage): 'more' | 'done';
  resolve(): void;
  reject(error: unknown): void;
}

/** Handles one incoming message: an answer, or a piece of one. */
export function receive(pending: PendingAnswer, message: LinkMessage): 'more' | 'done' {
  const { whole, assembly } = wholeOf(message, pending.assembly);
  pending.assembly = assembly;
  if (whole !== undefined) return pending.onAnswer(whole);
  pending.onPart?.();
  return 'more';
}

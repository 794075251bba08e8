/** Queues the responses of a watch stream until a conformance case reads them. */
import { queue } from '../compliance/queue.js';
import type { TappedResponse, WatchTap } from './driver.js';

export function tapOf(close: () => Promise<void>): {
  readonly tap: WatchTap;
  readonly add: (received: TappedResponse) => void;
} {
  const { add, next } = queue<TappedResponse>();
  return { add, tap: { next, close } };
}

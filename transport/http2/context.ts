/** What the connections of one server share. */
import type { Clock } from '../../common/base/clock.js';
import type { Budget, ChunkBudget } from './budget.js';
import type { FrameWriter } from './frame-writer.js';
import type { Http2Limits } from './limits.js';
import type { ReadTurns } from './read-turns.js';

export interface ServerContext {
  readonly clock: Clock;
  readonly limits: Http2Limits;
  readonly writer: FrameWriter;
  readonly readTurns: ReadTurns;
  readonly heads: Budget;
  readonly unfinished: Budget;
  readonly unsent: ChunkBudget;
  /** Coarse time, advanced by each sweep. It stops while the process stalls, so a stall times no client out. */
  swept_ms: number;
  /** Resets responses until `unsent` is within its bound, after the running code has returned. */
  shed(): void;
  /** Queues an abort. A few run per turn: aborting all calls of a full connection at once would take seconds. */
  abortLater(abort: () => void): void;
  report(error: unknown): void;
}

/** The messages that the state actor accepts. */
import type { Tick } from './tick.js';

export type StateMessage =
  /** A batch was applied and awaits a flush. `unflushed_bytes` is the total over all such batches. */
  | { readonly type: 'applied'; readonly unflushed_bytes: number }
  /** A backup, a hash or a snapshot is waiting for the next flush. */
  | { readonly type: 'flushRequested' }
  | Tick;

/** The messages that the coordination actor accepts. */
import type { CoordinationRequest } from '../../../common/operations/lock-types.js';
import type { EffectOf } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';
import type { AppliedChanges } from '../../../store/ports.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';

export type CoordinationMessage =
  | EffectOf<'startServing' | 'stopServing'>
  | { readonly type: 'coordinate'; readonly pending: PendingRequest<CoordinationRequest['op']> }
  | { readonly type: 'applied'; readonly changes: AppliedChanges }
  /** Asks for the short leases on which the keys of its requests wait. */
  | { readonly type: 'waitingLeases'; readonly resolve: (leases: ReadonlySet<bigint>) => void }
  | Tick;

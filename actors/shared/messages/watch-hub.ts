/** The messages that the watch hub and the event feed accept. */
import type { KeyRange, WatchRequest } from '../../../common/api/watch-types.js';
import type { EffectOf } from '../../../common/raft-types.js';
import type { Principal } from '../../../common/api/principal.js';
import type { Tick } from './tick.js';
import type { WatcherSample } from '../services/traffic-counter.js';
import type { AppliedChanges } from '../../../store/ports.js';
import type { WatchOpening, WatchStream } from '../../../transport/ports/client-api.js';
import type { QuorateError } from '../../../common/api/errors.js';
import type { Origin } from '../../../common/api/origin.js';
import type { Position } from '../../../common/operations/timeline.js';

/** A `watch.follow` request that waits for a write to its keys. */
export interface Poll {
  readonly ranges: readonly KeyRange[];
  readonly principal: Principal;
  readonly origin: Origin | undefined;
  /** The caller has all events up to this revision. */
  readonly revision: number;
  readonly wait_ms: number;
  /** Called with a position such that no write between `revision` and that position affects the poll. */
  readonly resolve: (reached: Position) => void;
  readonly reject: (error: QuorateError) => void;
}

interface Applied {
  readonly type: 'applied';
  readonly changes: AppliedChanges;
}

/** The event feed may work on the next slice of its backlog. */
type Continue = Readonly<Record<'type', 'continue'>>;

export type WatchHubMessage =
  | Applied
  | {
      readonly type: 'opened';
      readonly stream: WatchStream;
      readonly opening: WatchOpening;
      readonly principal: Principal;
    }
  | {
      readonly type: 'received';
      readonly stream: WatchStream;
      readonly request: WatchRequest;
      readonly principal: Principal;
    }
  | { readonly type: 'poll'; readonly poll: Poll }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: WatchStream }
  /** Asks for the open watchers, for `maintenance.traffic`. */
  | { readonly type: 'sample'; answer(watchers: WatcherSample): void }
  /** This member has fallen behind the others, or has caught up. */
  | { readonly type: 'lagChanged'; readonly isBehind: boolean }
  | { readonly type: 'drain' }
  | EffectOf<'reportStatus'>
  | Tick;

export type EventFeedMessage = EffectOf<'startServing' | 'stopServing'> | Applied | Continue | Tick;

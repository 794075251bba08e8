/** The messages that the watch hub and the event feed accept. */
import type { RevisionEvents, WatchRequest } from '../../common/api/watch-types.js';
import type { EffectOf } from '../../common/raft-types.js';
import type { Principal } from '../../common/api/principal.js';
import type { Tick } from '../tick.js';
import type { WatcherSample } from '../traffic/traffic-counter.js';
import type { Poll } from './polls.js';
import type { Group, Transfer } from './session.js';
import type { AppliedChanges, History, Page } from '../../store/ports.js';
import type { WatchOpening, WatchStream } from '../../transport/ports/client-api.js';

/** The result of a catch-up read: a page of the initial state, a run of history, or that it is compacted. */
export type Reading =
  | { readonly type: 'page'; readonly page: Page }
  | { readonly type: 'history'; readonly history: History }
  | { readonly type: 'compacted' };

interface Applied {
  readonly type: 'applied';
  readonly changes: AppliedChanges;
}

/** The actor may work on the next slice of its backlog. */
type Continue = Readonly<Record<'type', 'continue'>>;

export type WatchHubMessage =
  | Applied
  | Continue
  /** The pause between two deliveries is over. */
  | { readonly type: 'rested' }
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
  | { readonly type: 'continuePolls' }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: WatchStream }
  /** Results of the hub's own reads from the store. */
  | { readonly type: 'read'; readonly group: Group; readonly reading: Reading }
  | { readonly type: 'partRead'; readonly transfer: Transfer; readonly reading: Reading }
  | { readonly type: 'responseSent'; readonly transfer: Transfer; readonly bytes: number }
  | { readonly type: 'previous'; readonly round: number; readonly writes: readonly RevisionEvents[] }
  | { readonly type: 'failed'; readonly error: unknown }
  /** Asks for the open watchers, for `maintenance.traffic`. */
  | { readonly type: 'sample'; answer(watchers: WatcherSample): void }
  | { readonly type: 'drain' }
  | EffectOf<'reportStatus'>
  | Tick;

export type EventFeedMessage = EffectOf<'startServing' | 'stopServing'> | Applied | Continue | Tick;

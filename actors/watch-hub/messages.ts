/** The messages that the watch hub sends to itself. */
import type { RevisionEvents } from '../../common/api/watch-types.js';
import type { History, Page } from '../../store/ports.js';
import type { System } from '../shared/messages/dispatch.js';
import type { WatchHubMessage } from '../shared/messages/watch-hub.js';
import type { Group, RevisionTransfer } from './session.js';

/** The result of a catch-up read: a page of the initial state, a run of history, or that it is compacted. */
export type Reading =
  | { readonly type: 'page'; readonly page: Page }
  | { readonly type: 'history'; readonly history: History }
  | { readonly type: 'compacted' };

export type HubMessage =
  | WatchHubMessage
  /** The pause between two deliveries is over. */
  | { readonly type: 'rested' }
  | { readonly type: 'continuePolls' }
  /** Results of the hub's own reads from the store. */
  | { readonly type: 'read'; readonly group: Group; readonly reading: Reading }
  | { readonly type: 'partRead'; readonly transfer: RevisionTransfer; readonly reading: Reading }
  | { readonly type: 'responseSent'; readonly transfer: RevisionTransfer; readonly bytes: number }
  | { readonly type: 'previous'; readonly round: number; readonly writes: readonly RevisionEvents[] };

/** Drops the message if the hub has stopped meanwhile. */
export const postToHub = (system: System, message: HubMessage): void => system.get('watchHub')?.send(message);

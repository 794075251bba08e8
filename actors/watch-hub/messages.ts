/** The messages that the watch hub sends to itself, and the status in those that it sends to clients. */
import type { Header } from '../../common/api/store-types.js';
import type { RevisionEvents } from '../../common/api/watch-types.js';
import type { EffectOf, Index, Term } from '../../common/raft-types.js';
import type { History, Page } from '../../store/ports.js';
import type { System } from '../shared/messages/dispatch.js';
import type { WatchHubMessage } from '../shared/messages/watch-hub.js';
import { headerOf } from '../shared/responses/header.js';
import type { WatchHubInput } from './input.js';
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

/** What the hub's messages say about this member: the header, and whether there is a leader. */
export class ReportedStatus {
  #term = 0 as Term;
  #hasLeader: boolean;

  constructor(private readonly input: Pick<WatchHubInput, 'ports' | 'cluster' | 'self' | 'header'>) {
    // Clients leave a member that has no leader, but must stay with a replica.
    this.#hasLeader = input.header !== undefined;
  }

  get hasLeader(): boolean {
    return this.#hasLeader;
  }

  update({ term, leader }: EffectOf<'reportStatus'>): void {
    this.#term = term;
    this.#hasLeader = leader !== null;
  }

  header(revision = this.input.ports.kv.applied.revision): Header {
    const { header, cluster, self, ports } = this.input;
    if (header !== undefined) return header(revision);
    return headerOf(cluster, self.member.id, revision, this.#term, ports.kv.applied.index as Index, ports.kv);
  }
}

/** What the parts of a watch hub share: its input, its messages to itself, and the records of who watches what. */
import type { Header } from '../../common/api/store-types.js';
import type { RevisionEvents } from '../../common/api/watch-types.js';
import type { ClusterId, EffectOf, Index, MemberId, Term } from '../../common/raft-types.js';
import type { History, Page } from '../../store/ports.js';
import { createLogThrottle, repeatFields } from '../shared/logging/log-throttle.js';
import type { System } from '../shared/messages/dispatch.js';
import type { WatchHubMessage } from '../shared/messages/watch-hub.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { headerOf } from '../shared/responses/header.js';
import type { NodeServices } from '../shared/services/services.js';
import { CatchUpQueue } from './catch-up-queue.js';
import { Channels } from './channels.js';
import type { Group, RevisionTransfer } from './session.js';
import { WatcherMemory, WatchTraffic } from './watcher-costs.js';

export type HubContext = Readonly<ReturnType<typeof createContext>>;

export function createContext(input: WatchHubInput, system: System) {
  const { kv, clock, logger } = input.ports;
  const { rates, traffic } = input.services;
  return {
    kv,
    clock,
    system,
    rates,
    committedAtStart: input.raft.hardState.commitIndex,
    compactedLog: createLogThrottle<object>(clock, (fields, times, _, ago_ms) => {
      const text = 'watch canceled: its next revision was compacted';
      logger.info(text, { code: 'watch-compacted', ...fields, ...repeatFields(times, ago_ms) });
    }),
    status: new ReportedStatus(input),
    memory: new WatcherMemory(kv, logger),
    traffic: new WatchTraffic(traffic, rates),
    channels: new Channels(kv.applied.revision),
    queue: new CatchUpQueue(rates),
  };
}

export type WatchedStore = Pick<
  NodePorts['kv'],
  | 'applied'
  | 'unflushed_bytes'
  | 'memory'
  | 'history'
  | 'previous'
  | 'page'
  | 'auth'
  | 'leases'
  | 'hasAdmitted'
  | 'timelineOf'
>;

/** What a node, or a replica, gives its watch hub. */
export interface WatchHubInput {
  readonly ports: Pick<NodePorts, 'clock' | 'logger'> & { readonly kv: WatchedStore };
  readonly settings: Pick<NodeSettings, 'watch_progress_ms'>;
  readonly services: Pick<NodeServices, 'traffic' | 'rates' | 'requestLog'>;
  readonly cluster: ClusterId;
  readonly self: { readonly member: { readonly id: MemberId } };
  /** The commit index at startup. Clients may have seen that much from this member, even if it lost its state. */
  readonly raft: { readonly hardState: { readonly commitIndex: number } };
  /** Set in a replica, which has no Raft status of its own to report. */
  readonly header?: (revision: number) => Header;
}

/** The result of a catch-up read: a page of the initial state, a run of history, or a compacted revision. */
export type Reading =
  | { readonly type: 'page'; readonly page: Page }
  | { readonly type: 'history'; readonly history: History }
  | { readonly type: 'compacted' };

export type HubMessage =
  | WatchHubMessage
  /** The pause between two deliveries is over. */
  | { readonly type: 'pauseEnded' }
  /** The next slice of deliveries, or of polls, may run. */
  | { readonly type: 'continueDelivery' | 'continuePolls' }
  /** Results of the hub's own reads from the store. */
  | { readonly type: 'read'; readonly group: Group; readonly reading: Reading }
  | { readonly type: 'partRead'; readonly transfer: RevisionTransfer; readonly reading: Reading }
  | { readonly type: 'responseSent'; readonly transfer: RevisionTransfer; readonly bytes: number }
  | { readonly type: 'previousValuesRead'; readonly round: number; readonly writes: readonly RevisionEvents[] };

/** Drops the message if the hub has stopped meanwhile. */
export const postToHub = (system: System, message: HubMessage): void => system.get('watchHub')?.send(message);

/** What the hub's messages say about this member: the header, and whether there is a leader. */
class ReportedStatus {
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

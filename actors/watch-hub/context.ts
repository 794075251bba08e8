/** What the parts of a watch hub share: its ports, and the records of who watches what. */
import type { Header } from '../../common/api/store-types.js';
import type { EffectOf, Index, Term } from '../../common/raft-types.js';
import type { System } from '../shared/messages/dispatch.js';
import { headerOf } from '../shared/responses/header.js';
import { CatchUpQueue } from './catch-up-queue.js';
import { Channels } from './channels.js';
import { DeliveryPause } from './delivery-pause.js';
import type { WatchHubInput } from './input.js';
import { postToHub } from './messages.js';
import { PausedWatchers } from './paused-watchers.js';
import { WatchTraffic } from './watch-traffic.js';
import { WatcherMemory } from './watcher-memory.js';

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
    status: new ReportedStatus(input),
    memory: new WatcherMemory(kv, logger),
    traffic: new WatchTraffic(traffic, rates),
    channels: new Channels(kv.applied.revision),
    queue: new CatchUpQueue(rates),
    pause: new DeliveryPause(clock, () => postToHub(system, { type: 'rested' })),
    paused: new PausedWatchers(clock),
  };
}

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

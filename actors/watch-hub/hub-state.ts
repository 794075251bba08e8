/** The watch hub's state: its sessions, the watched ranges, and the progress of delivery. */
import type { Header } from '../../common/api/store-types.js';
import type { ClusterId, Index, MemberId, Term } from '../../common/raft-types.js';
import type { RevisionEvents } from '../../common/api/watch-types.js';
import { makeRangeIndex, type RangeIndex } from '../../machines/range-index.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { headerOf } from '../shared/header.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { Rates } from '../shared/services/rates.js';
import type { watchHubMachine } from '../../machines/watch-hub.machine.js';
import type { RunningChart } from '../shared/views/with-chart.js';
import type { Backlog } from '../shared/backlog.js';
import type { Polls } from './polls.js';
import type { Bundle, Group, WatcherRecord, Session, Transfer } from './session.js';
import type { TrafficCounter } from '../shared/services/traffic-counter.js';
import type { WatcherMemory } from './watcher-memory.js';
import type { WatchStats } from '../shared/views/watch-hub.js';

/** Watchers that receive each revision together. One channel has those with `prev_kv`, the other has the rest. */
export interface Channel {
  readonly index: RangeIndex<Bundle>;
  /** Live watchers were sent everything up to this revision. */
  delivered: number;
  /** The receivers of revisions up to this one are already chosen. A new watcher must read those from the store. */
  settled: number;
}

/** Decides how long the next delivery waits (`requestDelivery`). */
export interface WatchPace {
  /** How many watchers were sent the last delivery. */
  receivers: number;
  /** When the last delivery began. */
  since_ms: number;
  /** Set while a delivery is delayed. */
  timer: unknown;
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

export interface Hub {
  readonly ports: Pick<NodePorts, 'clock' | 'logger'> & { readonly kv: WatchedStore };
  readonly traffic: TrafficCounter;
  readonly settings: Pick<NodeSettings, 'watch_progress_ms'>;
  readonly system: System;
  readonly rates: Rates;
  readonly cluster: ClusterId;
  readonly member: MemberId;
  /** Set in a replica, which has no Raft status of its own to report. */
  readonly header: ((revision: number) => Header) | undefined;
  readonly sessions: Map<WatchStream, Session>;
  readonly polls: Polls;
  /** Writes that are being delivered. */
  readonly backlog: Backlog;
  readonly plain: Channel;
  readonly previous: Channel;
  /** Writes whose previous values are not read yet, oldest first. */
  waiting: RevisionEvents[];
  waiting_bytes: number;
  /** A read of previous values is in progress. A result from an earlier `round` is ignored. */
  readingPrevious: boolean;
  round: number;
  /** Watchers queued for a catch-up read, oldest first. */
  readonly behind: Set<WatcherRecord>;
  /** Watchers whose catch-up is throttled by a rate limit, next in line first. */
  readonly overRate: Set<WatcherRecord>;
  /** The groups whose reads are in progress. */
  readonly reading: Set<Group>;
  /** Transfers of large revisions, in the order of their next turns. */
  readonly transfers: Set<Transfer>;
  readingPart: boolean;
  /** A transfer is assembling one response for watchers that accept no fragments. */
  joiningResponse: boolean;
  ticked_ms: number;
  term: Term;
  leader: boolean;
  readonly chart: RunningChart<typeof watchHubMachine>;
  /** The last changes that the hub has received. The store may already be further. */
  applied: Omit<AppliedChanges, 'events'>;
  /** The revisions that wait for the next delivery, and the number of their events. */
  readonly gathered: AppliedChanges['events'][number][];
  gatheredEvents: number;
  /** Changes were received since the last delivery, perhaps without events. */
  isDeliveryDue: boolean;
  /** The commit index at startup. Clients may have seen that much from this member, even if it lost its state. */
  readonly committed: number;
  /** The rights that all watchers were checked against. */
  generation: object | null;
  readonly pace: WatchPace;
  /** The estimated memory of all watchers, including those whose `create` request is still waiting. */
  readonly memory: WatcherMemory;
  /** The number of events sent since startup. */
  events: number;
}

export function watchStats({ sessions, polls, waiting, events, memory }: Hub): WatchStats {
  let total = polls.size;
  let behind = 0;
  let pending = waiting.reduce((sum, write) => sum + write.events.length, 0);
  for (const { watchers, outbox } of sessions.values()) {
    total += watchers.size;
    for (const { state } of watchers.values()) if (state.phase !== 'live') behind++;
    for (const response of outbox) pending += response.events.length;
  }
  return {
    watch_streams: sessions.size,
    watchers: total,
    watchers_behind: behind,
    events_pending: pending,
    events_sent: events,
    ...memory.use,
  };
}

export const newChannel = (delivered: number): Channel => ({ index: makeRangeIndex(), delivered, settled: delivered });

export const isWatched = ({ plain, previous }: Hub): boolean => !plain.index.isEmpty || !previous.index.isEmpty;

export const channelOf = (hub: Hub, { create }: Bundle): Channel => (create.prev_kv ? hub.previous : hub.plain);

export function headerNow(
  { header, cluster, member, term, ports: { kv } }: Hub,
  revision = kv.applied.revision,
): Header {
  return header?.(revision) ?? headerOf(cluster, member, revision, term, kv.applied.index as Index, kv);
}

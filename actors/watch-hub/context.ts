/** What the parts of a watch hub share: its ports, and the records of who watches what. */
import type { System } from '../shared/messages/dispatch.js';
import { CatchUpQueue } from './catch-up-queue.js';
import { Channels } from './channels.js';
import type { WatchHubInput } from './input.js';
import { ReportedStatus } from './messages.js';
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
  };
}

/** Builds the parts of a watch hub, and connects them. */
import type { System } from '../shared/messages/dispatch.js';
import { CatchUpQueue } from './catch-up-queue.js';
import { CatchUp } from './catch-up.js';
import { Channels } from './channels.js';
import { Delivery } from './delivery.js';
import { FanOut } from './fan-out.js';
import { HistoryReads } from './history-reads.js';
import type { WatchHubInput } from './input.js';
import { postToHub } from './messages.js';
import { DeliveryPause } from './delivery-pause.js';
import { PausedWatchers } from './paused-watchers.js';
import { Polls } from './polls.js';
import { PreviousValues } from './previous-values.js';
import { Progress } from './progress.js';
import { ReportedStatus } from './reported-status.js';
import { Sessions } from './sessions.js';
import { StreamRequests } from './stream-requests.js';
import { Transfers } from './transfers.js';
import { WatchTraffic } from './watch-traffic.js';
import { WatcherMemory } from './watcher-memory.js';

export type HubParts = Readonly<ReturnType<typeof buildParts>>;

export function buildParts(input: WatchHubInput, system: System, isLearner: () => boolean) {
  const { kv, clock, logger } = input.ports;
  const { rates } = input.services;
  const { watch_progress_ms } = input.settings;
  const committedAtStart = input.raft.hardState.commitIndex;
  const postSoon = (type: 'continue' | 'continuePolls') => () => clock.soon(() => postToHub(system, { type }));

  // Who watches what.
  const status = new ReportedStatus(input);
  const memory = new WatcherMemory(kv, logger);
  const traffic = new WatchTraffic(input.services.traffic, rates);
  const channels = new Channels(kv.applied.revision);
  const queue = new CatchUpQueue(rates);
  const pause = new DeliveryPause(clock, () => postToHub(system, { type: 'rested' }));
  const sessions = new Sessions({ kv, clock, rates, memory, traffic, status, channels, queue, pause });

  // Past events, from the store.
  const reads = new HistoryReads({ kv, clock, system, channels, sessions, queue });
  const transfers = new Transfers({ kv, clock, system, traffic, status, sessions, reads });
  const catchUp = new CatchUp({ kv, rates, traffic, sessions, queue, reads, transfers });

  // New events, from memory. A delivery may end the wait of a request, and may leave watchers behind.
  const fanOut = new FanOut({ clock, rates, channels, sessions, queue });
  const previousValues = new PreviousValues({ kv, system, channel: channels.previous, fanOut });
  const onDelivered = (): void => {
    requests.resumeWaiting();
    catchUp.startReads();
  };
  const delivery = new Delivery(
    { channels, fanOut, previousValues, pause, later: postSoon('continue'), onDelivered },
    kv.applied,
  );

  // What clients ask for.
  const progress = new Progress({ kv, watch_progress_ms, status, channels, sessions });
  const paused = new PausedWatchers(clock);
  const requests = new StreamRequests({
    kv,
    system,
    rates,
    memory,
    traffic,
    sessions,
    queue,
    catchUp,
    progress,
    delivery,
    paused,
    committedAtStart,
    isLearner,
  });
  const timelineOf = (revision: number): number => status.header(revision).timeline ?? 0;
  const polls = new Polls({ clock, rates, memory, timelineOf, later: postSoon('continuePolls') }, kv.applied.revision);

  return {
    status,
    memory,
    traffic,
    channels,
    queue,
    pause,
    sessions,
    transfers,
    catchUp,
    previousValues,
    delivery,
    progress,
    paused,
    requests,
    polls,
  };
}

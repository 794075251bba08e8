/** Builds the parts of a watch hub, and connects them. */
import type { System } from '../shared/messages/dispatch.js';
import { CatchUp } from './catch-up.js';
import { createContext } from './context.js';
import { Delivery } from './delivery.js';
import { DeliveryPause } from './delivery-pause.js';
import { PausedWatchers } from './paused-watchers.js';
import { FanOut } from './fan-out.js';
import { HistoryReads } from './history-reads.js';
import type { WatchHubInput } from './input.js';
import { postToHub } from './messages.js';
import { Polls } from './polls.js';
import { PreviousValues } from './previous-values.js';
import { Progress } from './progress.js';
import { Sessions } from './sessions.js';
import { StreamRequests } from './stream-requests.js';
import { RevisionTransfers } from './transfers.js';

export type HubParts = Readonly<ReturnType<typeof buildParts>>;

export function buildParts(input: WatchHubInput, system: System, isLearner: () => boolean) {
  const { kv, clock } = input.ports;
  const { watch_progress_ms } = input.settings;
  const postSoon = (type: 'continue' | 'continuePolls') => () => clock.soon(() => postToHub(system, { type }));

  const context = createContext(input, system);
  const sessions = new Sessions(context);

  // Past events, from the store.
  const reads = new HistoryReads({ ...context, sessions });
  const transfers = new RevisionTransfers({ ...context, sessions, reads });
  const catchUp = new CatchUp({ ...context, sessions, reads, transfers });

  // New events, from memory. A delivery may end the wait of a request, and may leave watchers behind.
  const fanOut = new FanOut({ ...context, sessions });
  const previousValues = new PreviousValues({ ...context, channel: context.channels.previous, fanOut });
  const onDelivered = (): void => {
    requests.resumeWaiting();
    catchUp.startReads();
  };
  const pause = new DeliveryPause(clock, sessions, () => postToHub(system, { type: 'rested' }));
  const later = postSoon('continue');
  const delivery = new Delivery({ ...context, fanOut, previousValues, pause, later, onDelivered }, kv.applied);

  // What clients ask for.
  const progress = new Progress({ ...context, sessions, watch_progress_ms });
  const paused = new PausedWatchers(clock);
  const requests = new StreamRequests({
    ...context,
    requestLog: input.services.requestLog,
    sessions,
    catchUp,
    progress,
    paused,
    delivery,
    isLearner,
  });
  const timelineOf = (revision: number): number => context.status.header(revision).timeline ?? 0;
  const polls = new Polls({ ...context, timelineOf, later: postSoon('continuePolls') }, kv.applied.revision);

  return {
    ...context,
    sessions,
    transfers,
    catchUp,
    previousValues,
    pause,
    delivery,
    progress,
    paused,
    requests,
    polls,
  };
}

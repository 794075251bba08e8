/**
 * The actor that holds the clients' watch streams and sends each write to the watchers of its keys. Its modes are in
 * machines/watch-hub.machine.ts, and a watcher's phases (live, lagging, catching up) in machines/watchers.ts.
 *
 * Terms
 * - A session is one client's stream, with its watchers and one flow-control window for them all (session.ts).
 * - A bundle is those watchers of a session that have the same ranges and options. They share each response.
 * - A channel is an index of bundles by key, and the revision up to which their live watchers were served. There are
 *   two, because watchers with `prev_kv` wait for a read that must not delay the others (channels.ts).
 * - A group is those watchers of a bundle that catch up from the same revision. It lasts for one read (catch-up.ts).
 * - A transfer is a group that has met a revision too large for one read, and gets it part by part (catch-up.ts).
 * - A poll is a single request that waits for a write to its keys. It has no session, and is only woken (polls.ts).
 *
 *     applied ─▶ delivery ─▶ channel ─▶ bundle ─┐
 *                                               ├─▶ session ─▶ client
 *     store ───▶ group, or transfer ────────────┘
 *
 * Invariants, which `check` and `invariant` assert where events are sent, and at each heartbeat
 * 1. A watcher gets each event once, in the order of the revisions. It has one source at a time: its channel while it
 *    is live, and the store while it catches up.
 * 2. A watcher goes live only if its next revision is beyond its channel's `receiversChosen`. So no revision falls
 *    between the two sources.
 * 3. No events are kept for a slow client. When its window is full, a watcher keeps only its next revision.
 * 4. A gap is never silent. If the store has compacted a watcher's next revision, the watcher is cancelled. If a
 *    message cannot be sent, the session ends, and the client resumes at another member.
 *
 * Example: a client stops reading
 * - Its watcher is live, and the channel has delivered revision 10. Revision 11 has one of its keys, but the window is
 *   full. The watcher lags with `next` = 11, and the channel goes on to 50 without it.
 * - The client acknowledges, and half of the window is free. The watcher catches up: a group reads 11 to 50.
 * - During that read the channel delivers 51, and skips the watcher. Going live after the read would lose 51. But
 *   `next` = 51 is not beyond `receiversChosen` = 51, so the watcher reads again.
 * - That read ends at 51. Now `next` = 52, and the watcher is live.
 */
import type { AnyActorScope } from 'xstate';
import { busyError, errorOf, type QuorateError } from '../../common/api/errors.js';
import { isJoining } from '../../common/api/members.js';
import type { Principal } from '../../common/api/principal.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { EffectOf } from '../../common/raft-types.js';
import { denial } from '../../machines/permission-checks.js';
import { watchHubMachine } from '../../machines/watch-hub.machine.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { WatchOpening, WatchStream } from '../../transport/ports/client-api.js';
import { type Actor, Chart, fromClass } from '../shared/actor.js';
import { postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { Poll } from '../shared/messages/watch-hub.js';
import { isFetchingState } from '../shared/views/raft.js';
import type { WatchStats } from '../shared/views/views.js';
import { CatchUp, HistoryReads, RevisionTransfers } from './catch-up.js';
import { createContext, type HubMessage, postToHub, type WatchHubInput } from './context.js';
import { Delivery, DeliveryPause, PreviousValues } from './delivery.js';
import { FanOut } from './fan-out.js';
import { hubSummary, PausedWatchers } from './hub-summary.js';
import { Polls } from './polls.js';
import type { HubSession } from './session.js';
import { GAVE_WAY, streamToEnd } from './served-stream.js';
import { Sessions } from './sessions.js';
import { Progress, StreamRequests } from './stream-requests.js';

class WatchHub implements Actor<HubMessage> {
  readonly chart: Chart<typeof watchHubMachine>;
  readonly view = (): WatchStats => statsOf(this.#parts);
  readonly #parts: HubParts;
  #ticked_ms: number;

  constructor(
    private readonly input: WatchHubInput,
    private readonly system: System,
    scope: AnyActorScope,
  ) {
    const actions = { endStreams: () => this.#endStreams(), sendAway: () => this.#sendAway() };
    this.chart = new Chart(watchHubMachine.provide({ actions }), scope);
    this.#parts = buildParts(input, system, () => this.chart.snapshot.hasTag('learner'));
    this.#ticked_ms = input.ports.clock.now_ms();
  }

  /** Sends to `peers`: `waiting`, while it has clients. Events go straight to the clients' streams. */
  handle(message: HubMessage): void {
    const { sessions, requests, polls, delivery, previousValues, catchUp, transfers, traffic } = this.#parts;
    sessions.cancelDenied();
    switch (message.type) {
      case 'applied': // from apply
        return this.#applied(message.changes);
      case 'opened': // from a client, like the next three
        return this.#openSession(message.stream, message.opening, message.principal);
      case 'received':
        return this.#ifOpen(message.stream, (session) => requests.receive(session, message.request, message.principal));
      case 'gone':
        return this.#ifOpen(message.stream, (session) => sessions.end(session));
      case 'poll':
        return this.#addPoll(message.poll);
      case 'reportStatus': // from raft
        return this.#statusChanged(message);
      case 'lagChanged': // from peers
      case 'drain': // from node
        return this.chart.send(message);
      case 'tick': // from beat
        return this.#tick(message.now_ms);
      case 'sample': // from requests
        return message.answer([...traffic.sample([...sessions.all()], [...polls.all()])]);
      // The hub sends the remaining messages to itself, when a pause, a read or a large response has ended.
      case 'continueDelivery':
        delivery.work();
        catchUp.startReads();
        return delivery.beginIfDue();
      case 'pauseEnded':
        return delivery.beginIfDue();
      case 'continuePolls':
        return polls.work();
      case 'read':
        catchUp.receive(message.group, message.reading);
        return catchUp.startReads();
      case 'partRead':
        transfers.receivePart(message.transfer, message.reading);
        return catchUp.startReads();
      case 'responseSent':
        transfers.responseSent(message.transfer, message.bytes);
        return catchUp.startReads();
      case 'previousValuesRead':
        previousValues.receive(message.round, message.writes);
        return catchUp.startReads();
      default:
        return unreachable(message);
    }
  }

  close(): void {
    const { pause, polls, sessions } = this.#parts;
    pause.close();
    polls.close();
    sessions.close();
  }

  isDormant(): boolean {
    return this.#parts.sessions.size + this.#parts.polls.size === 0;
  }

  summary() {
    return hubSummary(this.#parts);
  }

  #ifOpen(stream: WatchStream, use: (session: HubSession) => void): void {
    const session = this.#parts.sessions.get(stream);
    if (session !== undefined) use(session);
  }

  #statusChanged(status: EffectOf<'reportStatus'>): void {
    const { id } = this.input.self.member;
    this.#parts.status.update(status);
    this.chart.send({ type: 'reportStatus', isJoining: isJoining(status, id), isLearner: status.role === 'learner' });
  }

  #applied(changes: AppliedChanges): void {
    const { polls, sessions, delivery } = this.#parts;
    polls.applied(changes);
    // While nobody watches, the hub only notes the revision.
    if (sessions.size === 0) return delivery.skip(changes);
    delivery.gather(changes);
    delivery.beginIfDue();
  }

  /** Why this member takes no new streams or polls, or null. */
  #rejection(): QuorateError | null {
    const { snapshot } = this.chart;
    const { ports, self } = this.input;
    if (snapshot.matches('draining')) return errorOf('Stopped');
    if (snapshot.matches('behind')) return errorOf('MemberBehind');
    const isNew = snapshot.matches('joining') || !ports.kv.hasAdmitted(self.member.id);
    if (isNew || isFetchingState(this.system)) return errorOf('CatchingUp');
    return snapshot.matches('learner') ? errorOf('NotSupportedForLearner') : null;
  }

  #addPoll(poll: Poll): void {
    const error = this.#rejection();
    if (error === null) this.#parts.polls.add(poll);
    else poll.reject(error);
  }

  #openSession(stream: WatchStream, { create, window_bytes }: WatchOpening, principal: Principal): void {
    const { sessions, requests, delivery } = this.#parts;
    const error = this.#rejection();
    if (error !== null) return stream.refuse(error);
    const most = limits.watch_sessions_max;
    const user = principal.type === 'user' ? principal.name : '';
    if (sessions.size >= most) {
      const isPermitted = denial(this.input.ports.kv, principal, { op: 'watch.create', body: create }) === null;
      const abandoned = isPermitted ? streamToEnd(sessions.all(), { stream, user }) : undefined;
      if (abandoned === undefined)
        return stream.refuse(busyError(`too many watch streams on this member (limit ${most}); try another member`));
      this.#endSessions(GAVE_WAY, [abandoned]);
    }
    delivery.beginIfDue();
    const session = sessions.open(stream, user, window_bytes);
    // A lock's watcher often lives for less than a tick, so this cannot wait for the next tick.
    this.#requestPromptCommits();
    requests.receive(session, { type: 'create', create }, principal);
  }

  /** The leader may delay its notices of commits to a follower, unless clients wait for them there. */
  #requestPromptCommits(): void {
    postIfOpen(this.system, 'peers', { type: 'waiting' });
  }

  #tick(now_ms: number): void {
    const { sessions, polls, status, queue, progress, delivery, memory, catchUp } = this.#parts;
    if (!this.isDormant()) this.#requestPromptCommits();
    delivery.beginIfDue();
    polls.tick(now_ms, status.hasLeader);
    this.#parts.compactedLog.tick();
    const isReplayingLog = delivery.appliedIndex < this.input.raft.hardState.commitIndex;
    for (const session of sessions.all()) {
      session.assumeRead(now_ms - this.#ticked_ms);
      queue.releaseLagging(session);
      progress.notifyIfRequested(session);
      progress.notifyIdleWatchers(session, now_ms);
      // [safety] No heartbeat is sent while the log is replayed after a restart: its revision would be stale.
      if (!isReplayingLog) progress.sendHeartbeatIfDue(session, now_ms);
      sessions.flushOrEnd(session);
    }
    this.#ticked_ms = now_ms;
    memory.tick(now_ms);
    queue.releaseThrottled();
    catchUp.startReads();
  }

  #endStreams(): void {
    this.#parts.polls.close();
    this.#endSessions('the member is shutting down');
  }

  #sendAway(): void {
    this.#parts.polls.sendAway(errorOf('MemberBehind'));
    this.#endSessions('the member is behind the others');
  }

  /** Closes all sessions. Clients of every version then resume at another member. */
  #endSessions(reason: string, ending = [...this.#parts.sessions.all()]): void {
    const { sessions, status } = this.#parts;
    for (const session of ending) {
      session.sendControl(status.header(), { heartbeat: null, ended: reason });
      sessions.end(session);
    }
  }
}

export const watchHubActor = fromClass(WatchHub, watchHubMachine);

function statsOf({ sessions, polls, previousValues, traffic, memory }: HubParts): WatchStats {
  let total = polls.size;
  let behind = 0;
  let pending = previousValues.waitingEvents;
  for (const { watchers, queuedEvents } of sessions.all()) {
    total += watchers.size;
    for (const { state } of watchers.values()) if (state.phase !== 'live') behind++;
    pending += queuedEvents;
  }
  return {
    watch_streams: sessions.size,
    watchers: total,
    watchers_behind: behind,
    events_pending: pending,
    events_sent: traffic.eventsSent,
    ...memory.use,
  };
}

type HubParts = Readonly<ReturnType<typeof buildParts>>;

/** Builds the parts of a watch hub, and connects them. */
function buildParts(input: WatchHubInput, system: System, isLearner: () => boolean) {
  const { kv, clock } = input.ports;
  const { watch_progress_ms } = input.settings;
  const postSoon = (type: 'continueDelivery' | 'continuePolls') => () => clock.soon(() => postToHub(system, { type }));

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
  const pause = new DeliveryPause(clock, sessions, () => postToHub(system, { type: 'pauseEnded' }));
  const later = postSoon('continueDelivery');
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

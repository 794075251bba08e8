/** The actor that holds the clients' watch streams and sends each write to the watchers of its keys. */
import { busyError, errorOf, type QuorateError } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { MemberId, Term } from '../../common/raft-types.js';
import { watchResponse } from '../../common/api/watch-types.js';
import { advance, hasBegun } from '../../machines/watchers.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { WatchOpening, WatchStream } from '../../transport/ports/client-api.js';
import { isFetchingState } from '../shared/views/raft.js';
import type { NodeServices } from '../shared/services/services.js';
import { watchHubMachine } from '../../machines/watch-hub.machine.js';
import { type StartChart, withChart } from '../shared/views/with-chart.js';
import { postIfOpen, type System } from '../shared/messages/dispatch.js';
import { answerWaiting, receiveRequest, sendProgress } from './requests.js';
import { Backlog, type Job } from '../shared/backlog.js';
import { receiveHistory, releaseLagging, releaseOverRate, startReads } from './catch-up.js';
import { endPace, newPace, receivePrevious, receiveWrites, requestDelivery } from './delivery.js';
import { cancelCompacted, cancelDenied, endSession, flushOrEnd } from './sending.js';
import { noteResponseSent, receivePart } from './transfers.js';
import { assumeRead, sendControl, enqueue } from './served-stream.js';
import { newSession, type WatcherRecord, type Session } from './session.js';
import { channelOf, headerNow, type Hub, isWatched, newChannel, watchStats } from './hub-state.js';
import { isJoining } from '../../common/api/members.js';
import type { Principal } from '../../common/api/principal.js';
import { type Poll } from '../shared/messages/watch-hub.js';
import { Polls } from './polls.js';
import { sampleWatchers } from './watch-traffic.js';
import { WatcherMemory } from './watcher-memory.js';
import { type HubMessage, postToHub } from './messages.js';

export interface WatchHubInput extends Pick<Hub, 'ports' | 'settings' | 'cluster'> {
  readonly self: { readonly member: { readonly id: MemberId } };
  readonly services: Pick<NodeServices, 'traffic' | 'rates'>;
  readonly raft: { readonly hardState: { readonly commitIndex: number } };
  readonly header?: Hub['header'];
}

export const watchHubActor = withChart(watchHubMachine, (input: WatchHubInput, system, start) => {
  const hub = newHub(input, system, start);
  return {
    chart: hub.chart,
    view: () => watchStats(hub),
    handle: (message: HubMessage) => handle(hub, message),
    close: () => close(hub),
  };
});

/** Clients leave a member that has no leader, but must stay with a replica. */
const hasLeader = (hub: Hub): boolean => hub.header !== undefined || hub.leader;

function close(hub: Hub): void {
  endPace(hub);
  hub.polls.close();
  // The rate meters survive when a repair restarts the actors, so the watchers must be removed from them.
  for (const { watchers } of hub.sessions.values()) for (const each of watchers.values()) hub.rates.removeWatcher(each);
}

function newHub(
  { ports, settings, self, cluster, raft, services, header }: WatchHubInput,
  system: System,
  start: StartChart<typeof watchHubMachine>,
): Hub {
  const { index, revision } = ports.kv.applied;
  const { clock } = ports;
  const memory = new WatcherMemory(ports.kv, ports.logger);
  const soon = (type: 'continue' | 'continuePolls') => () => clock.soon(() => postToHub(system, { type }));
  const timelineOf = (at: number): number => headerNow(hub, at).timeline ?? 0;
  const hub: Hub = {
    ports,
    traffic: services.traffic,
    settings,
    system,
    rates: services.rates,
    cluster,
    member: self.member.id,
    header,
    sessions: new Map(),
    polls: new Polls({ clock, rates: services.rates, memory, timelineOf, later: soon('continuePolls') }, revision),
    backlog: new Backlog(soon('continue')),
    plain: newChannel(revision),
    previous: newChannel(revision),
    waiting: [],
    waiting_bytes: 0,
    readingPrevious: false,
    round: 0,
    behind: new Set(),
    overRate: new Set(),
    reading: new Set(),
    transfers: new Set(),
    readingPart: false,
    joiningResponse: false,
    ticked_ms: ports.clock.now_ms(),
    term: 0 as Term,
    leader: false,
    chart: start(watchHubMachine.provide({ actions: { endStreams: () => drain(hub) } })),
    applied: { index, revision },
    gathered: [],
    gatheredEvents: 0,
    isDeliveryDue: false,
    committed: raft.hardState.commitIndex,
    generation: null,
    pace: newPace(),
    memory,
    events: 0,
  };
  return hub;
}

function handle(hub: Hub, message: HubMessage): void {
  cancelDenied(hub);
  switch (message.type) {
    case 'applied':
      hub.polls.applied(message.changes);
      gather(hub, message.changes);
      return deliverGathered(hub);
    case 'continue':
      hub.backlog.work();
      startReads(hub);
      return deliverGathered(hub);
    case 'rested':
      return deliverGathered(hub);
    case 'opened':
      return opened(hub, message.stream, message.opening, message.principal);
    case 'received': {
      const session = hub.sessions.get(message.stream);
      return session === undefined ? undefined : receiveRequest(hub, session, message.request, message.principal);
    }
    case 'poll':
      return addPoll(hub, message.poll);
    case 'continuePolls':
      return hub.polls.work();
    case 'gone': {
      const session = hub.sessions.get(message.stream);
      return session === undefined ? undefined : endSession(hub, session);
    }
    case 'read':
      return receiveHistory(hub, message.group, message.reading);
    case 'partRead':
      receivePart(hub, message.transfer, message.reading);
      return startReads(hub);
    case 'responseSent':
      noteResponseSent(hub, message.transfer, message.bytes);
      return startReads(hub);
    case 'previous':
      receivePrevious(hub, message.round, message.writes);
      return startReads(hub);
    case 'reportStatus':
      hub.term = message.term;
      hub.leader = message.leader !== null;
      return hub.chart.send({
        type: 'reportStatus',
        isJoining: isJoining(message, hub.member),
        isLearner: message.role === 'learner',
      });
    case 'tick':
      return tick(hub, message.now_ms);
    case 'sample':
      return message.answer([...sampleWatchers(hub)]);
    case 'drain':
      return hub.chart.send(message);
    case 'failed':
      throw message.error;
    default:
      return unreachable(message);
  }
}

function gather(hub: Hub, { index, revision, events }: AppliedChanges): void {
  // [safety] A snapshot skips revisions. The next delivery must start with that gap, so that all watchers catch up.
  const first = events[0]?.revision ?? revision + 1;
  if (first !== hub.applied.revision + 1) takeGathered(hub);
  for (const each of events) {
    hub.gathered.push(each);
    hub.gatheredEvents += each.events.length;
  }
  hub.applied = { index, revision };
  hub.isDeliveryDue = true;
}

function takeGathered(hub: Hub): Hub['gathered'] {
  hub.gatheredEvents = 0;
  return hub.gathered.splice(0);
}

/** A delivery waits for the previous one and for the pause after it, unless a whole slice of events has gathered. */
function deliverGathered(hub: Hub): void {
  if (!hub.isDeliveryDue) return;
  const isFull = hub.gatheredEvents >= limits.watch_slice_events;
  const mayBegin = isFull || !isWatched(hub) || (hub.backlog.isEmpty && requestDelivery(hub));
  if (!mayBegin) return;
  const changes = { ...hub.applied, events: takeGathered(hub) };
  hub.isDeliveryDue = false;
  hub.backlog.add(delivery(hub, changes), changes.events);
}

function* delivery(hub: Hub, changes: AppliedChanges): Job {
  yield* receiveWrites(hub, changes);
  answerWaiting(hub);
  startReads(hub);
}

/** Why this member takes no new watchers, or null. */
function obstacle(hub: Hub): QuorateError | null {
  if (hub.chart.snapshot.matches('draining')) return errorOf('Stopped');
  const isNew = hub.chart.snapshot.matches('joining') || !hub.ports.kv.hasAdmitted(hub.member);
  if (isNew || isFetchingState(hub.system)) return errorOf('CatchingUp');
  return hub.chart.snapshot.hasTag('learner') ? errorOf('NotSupportedForLearner') : null;
}

function addPoll(hub: Hub, poll: Poll): void {
  const error = obstacle(hub);
  if (error === null) hub.polls.add(poll);
  else poll.reject(error);
}

function opened(hub: Hub, stream: WatchStream, { create, window_bytes }: WatchOpening, principal: Principal): void {
  const error = obstacle(hub);
  if (error !== null) return stream.refuse(error);
  const most = limits.watch_sessions_max;
  if (hub.sessions.size >= most) {
    return stream.refuse(busyError(`too many watch streams on this member (limit ${most}); try another member`));
  }
  const session = newSession(stream, window_bytes, hub.ports.clock.now_ms());
  hub.sessions.set(stream, session);
  // A lock's watcher often lives for less than a tick, and must not wait for delayed commit notices.
  postIfOpen(hub.system, 'peers', { type: 'waiting' });
  receiveRequest(hub, session, { type: 'create', create }, principal);
}

function tick(hub: Hub, now_ms: number): void {
  if (hub.sessions.size + hub.polls.size > 0) postIfOpen(hub.system, 'peers', { type: 'waiting' });
  hub.polls.tick(now_ms, hasLeader(hub));
  for (const session of hub.sessions.values()) {
    assumeRead(session, now_ms - hub.ticked_ms);
    releaseLagging(hub, session);
    sendProgress(hub, session);
    for (const watcher of session.notified) notify(hub, watcher, now_ms);
    // [safety] No heartbeat is sent while the log is replayed after a restart: its revision would be stale.
    const isDue = now_ms - session.beat_ms >= limits.watch_heartbeat_ms && hub.applied.index >= hub.committed;
    if (isDue) sendHeartbeat(hub, session, now_ms);
    flushOrEnd(hub, session);
  }
  hub.ticked_ms = now_ms;
  hub.memory.tick(now_ms);
  releaseOverRate(hub);
  startReads(hub);
}

/** B-36: sends a progress notification to a watcher that has been idle. */
function notify(hub: Hub, watcher: WatcherRecord, now_ms: number): void {
  const { delivered } = channelOf(hub, watcher.bundle);
  if (!hasBegun(watcher.state, delivered) || now_ms - watcher.responded_ms < hub.settings.watch_progress_ms) return;
  watcher.responded_ms = now_ms;
  enqueue(watcher.bundle.session, watchResponse([watcher.id], delivered));
}

/** Each second: cancels compacted watchers and sends a heartbeat with the delivered revision. */
function sendHeartbeat(hub: Hub, session: Session, now_ms: number): void {
  session.beat_ms = now_ms;
  const { compact_revision } = hub.ports.kv.applied;
  const behind: number[] = [];
  for (const watcher of [...session.watchers.values()]) {
    watcher.state = advance(watcher.state, { type: 'compacted', revision: compact_revision });
    if (watcher.state.phase === 'closed') cancelCompacted(hub, watcher);
    // [safety] The heartbeat may overtake events in the outbox of a blocked session.
    else if (watcher.state.phase !== 'live' || session.blocked) behind.push(watcher.id);
  }
  flushOrEnd(hub, session);
  const revision = Math.min(hub.plain.delivered, hub.previous.delivered);
  const heartbeat = { leader: hasLeader(hub), behind };
  if (!session.ended && !sendControl(session, headerNow(hub, revision), { heartbeat, ended: '' }))
    endSession(hub, session);
}

/** Ends all streams at shutdown. Each client resumes at another member. */
function drain(hub: Hub): void {
  hub.polls.close();
  for (const session of [...hub.sessions.values()]) {
    sendControl(session, headerNow(hub), { heartbeat: null, ended: 'the member is shutting down' });
    endSession(hub, session);
  }
}

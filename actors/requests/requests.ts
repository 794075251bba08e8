/** The requests actor: admits client requests, batches those of one event loop turn for Raft, and answers them. */
import { encodeCommand } from '../../common/formats/codec.js';
import { errorOf } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { requestError } from './responses.js';
import { raftNow, committedConfiguration } from '../shared/views/raft.js';
import { withView } from '../shared/views/with-view.js';
import { failIn, post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { OwnProposal } from '../shared/messages/proposals.js';
import type { RequestsMessage } from '../shared/messages/requests.js';
import type { RequestsInput } from './input.js';
import { expireReads, openReads, serveApplied, serveIndexed, takeReads, cancelReads } from './reads/reads.js';
import { countLeaderlessTick, initialState, updateLeader } from './status/member-state.js';
import { beginTransfers, expireTransfers, noteLeader, openTransfers } from './transfers.js';
import {
  answerWrites,
  expireWrites,
  gatherWrite,
  markAppended,
  openWrites,
  refuseWrites,
  takeWrites,
  writesWaiting,
} from './writes.js';
import { RoundDelay } from './round-delay.js';
import { RoundOverlap } from './round-overlap.js';
import { trackFailures } from './failures.js';
import { RateGate } from './limits/rate-gate.js';
import { admitWithinRates } from './admission/rates.js';
import { admitAll } from './admission/admit.js';
import { authorOf, errorInFormat } from './admission/log-format.js';
import { beginTimeline } from './timeline.js';
import { MEMBER } from '../../common/api/principal.js';
import { type RequestsState, requestsWaiting } from './state.js';
import { sharedStatusOf } from './view.js';
import { isJoining } from '../../common/api/members.js';
import type { EffectOf } from '../../common/raft-types.js';
import { openAuthLog } from './auth-log.js';

export const requestsActor = withView({ open, view: sharedStatusOf, handle, close });

function open(input: RequestsInput, system: System): RequestsState {
  const memberState = initialState();
  const authLog = openAuthLog(input.ports);
  const reads = openReads({
    ...input,
    system,
    memberState,
    failures: trackFailures(input.services.logs.failed, authLog, failIn(system, 'requests')),
    committedMembers: () => {
      const raft = raftNow(system);
      return raft === undefined ? null : committedConfiguration(raft.context);
    },
  });
  const counters = { flushing: false, ticks: 0, drainTicks: 0, drained: false, servingFrom: 0, hasProposedAuth: false };
  const writes = openWrites(input.ports.vitals.counts);
  const transfers = openTransfers(system, reads);
  const writeRounds = new RoundOverlap(input.ports.clock, () => flushSoon(state));
  const state: RequestsState = {
    ...input,
    ...counters,
    system,
    memberState,
    authLog,
    leaderChoices: { min_lease_ttl_ms: input.settings.min_lease_ttl_ms, random: input.ports.random },
    writes,
    writeRounds,
    readRounds: new RoundOverlap(input.ports.clock, () => flushSoon(state)),
    roundDelay: new RoundDelay(input.ports.clock, writeRounds, () => flushSoon(state)),
    rateGate: new RateGate(input.ports, input.services.rates, () =>
      postIfOpen(system, 'requests', { type: 'checkRates' }),
    ),
    repeats: new Set(),
    timelineTerm: null,
    reads,
    transfers,
  };
  return state;
}

function close(state: RequestsState): void {
  state.roundDelay.cancel();
  state.writeRounds.cancel();
  state.readRounds.cancel();
  state.rateGate.clear();
  state.owner.steppedDown();
}

function handle(state: RequestsState, message: RequestsMessage): void {
  const { memberState, writes, reads, roundDelay } = state;
  switch (message.type) {
    case 'arrived':
      admitWithinRates(state, message.requests);
      return flushSoon(state);
    case 'checkRates':
      state.rateGate.check(false);
      return flushSoon(state);
    case 'received':
      admitAll(state, message.requests);
      return flushSoon(state);
    case 'propose':
      return proposeOwn(state, message.proposals);
    case 'flush':
      return flush(state, roundDelay.isDue(writes), isReadIndexDue(state));
    case 'confirmAppended':
      state.writeRounds.started(message.first);
      return markAppended(writes, message.ids, message.first);
    case 'rejectProposals':
      refuseWrites(writes, message.ids, requestError(message.reason));
      return flushSoon(state);
    case 'applied':
      state.writeRounds.ended(message.index);
      roundDelay.roundEnded(writesWaiting(writes));
      answerWrites(writes, message.entries);
      serveApplied(reads, message.index);
      return flushSoon(state);
    case 'answerRead':
      state.readRounds.ended(message.id);
      serveIndexed(reads, message.id, message.index);
      return flushSoon(state);
    case 'cancelReads':
      cancelReads(reads, message.ids);
      return flushSoon(state);
    case 'startServing':
      memberState.serving = message.term;
      // Not the commit index: Raft's context is still that from before the step that sends this message.
      state.servingFrom = raftNow(state.system)?.context.noOpIndex ?? 0;
      // [safety] A proposal of an earlier term may be lost, and a node of an older format may have joined since.
      state.hasProposedAuth = false;
      beginTransfers(state.transfers);
      beginTimeline(state);
      flushSoon(state);
      return state.ports.clientApi.lead(message.term);
    case 'stopServing':
      memberState.serving = null;
      state.owner.steppedDown();
      return state.ports.clientApi.retire(message.term);
    case 'reportStatus':
      return handleRaftStatus(state, message);
    case 'tick':
      return tick(state, message.now_ms);
    case 'drain':
      memberState.draining = true;
      state.rateGate.check(true);
      return state.ports.clientApi.noteLeader(false);
    case 'stateUpdated':
      Object.assign(memberState, message.update);
      return;
    case 'failed':
      throw message.error;
    default:
      return unreachable(message);
  }
}

function handleRaftStatus(state: RequestsState, raftStatus: EffectOf<'reportStatus'>): void {
  const { memberState, owner, ports } = state;
  if (updateLeader(memberState, raftStatus, state.settings.election_ticks)) ports.vitals.counts.leader_changes++;
  memberState.joining = isJoining(raftStatus, state.self.member.id);
  const isReady = raftStatus.leader !== null && !memberState.joining;
  if (isReady) owner.leaderKnown();
  noteLeader(state.transfers);
  // A learner serves only requests that name it.
  ports.clientApi.noteLeader(isReady && raftStatus.role !== 'learner' && !memberState.draining);
}

function flushSoon(state: RequestsState): void {
  if (state.flushing || state.writes.gathered.length + state.reads.gathered.length === 0) return;
  state.flushing = true;
  state.ports.clock.soon(() => postIfOpen(state.system, 'requests', { type: 'flush' }));
}

/** [safety] The node's own commands are proposed only in the term in which it made them. */
function proposeOwn(state: RequestsState, proposals: readonly OwnProposal[]): void {
  const now_ms = state.ports.clock.now_ms();
  for (const { operation, term, done } of proposals) {
    const error = state.memberState.serving === term ? errorInFormat(state, operation) : errorOf('NotLeader');
    if (error !== null) {
      done({ ok: false, error });
      continue;
    }
    const data = encodeCommand({ request: null, refused: null, operation, principal: authorOf(state, MEMBER) });
    gatherWrite(state.writes, { timeout_ms: limits.request_timeout_ms, done }, term, data, now_ms);
  }
  flushSoon(state);
}

/** Sends Raft all gathered writes in one message, and then the reads that came after them. */
function flush(state: RequestsState, roundDue: boolean, readIndexDue: boolean): void {
  state.flushing = false;
  beginTimeline(state);
  const now_ms = state.ports.clock.now_ms();
  if (roundDue && state.writes.gathered.length > 0) state.roundDelay.roundStarted(state.writes.gathered.length);
  for (const [term, batch] of roundDue ? takeWrites(state.writes, now_ms) : []) {
    post(state.system, 'raft', { type: 'propose', term, batch });
  }
  const id = readIndexDue ? takeReads(state.reads, now_ms, !roundDue) : null;
  if (id === null) return;
  state.readRounds.started(id);
  post(state.system, 'raft', { type: 'clientRead', id });
}

/** A read index costs every member as much as dozens of the reads that share it, so later reads wait for the next. */
const isReadIndexDue = ({ reads, readRounds }: RequestsState): boolean =>
  reads.inFlight.size === 0 || (reads.gathered.length > 0 && readRounds.isDue());

function tick(state: RequestsState, now_ms: number): void {
  if (state.ticks % state.settings.heartbeat_ticks === 0) state.ports.clientApi.probe();
  state.ticks++;
  const missesLeader = countLeaderlessTick(state.memberState, state.settings);
  state.ports.clientApi.missLeader(missesLeader && !state.memberState.draining);
  beginTimeline(state);
  // A round in flight may never complete, so gathered requests wait for it no longer than a tick.
  if (state.writes.gathered.length + state.reads.gathered.length > 0) flush(state, true, true);
  expireWrites(state.writes, now_ms);
  expireReads(state.reads, now_ms);
  state.reads.running.reportProgress();
  expireTransfers(state.transfers, now_ms);
  state.services.logs.failed.tick();
  state.authLog.tick();
  state.services.rates.tick(now_ms);
  if (state.memberState.draining && !state.drained) drain(state);
}

/** Waits until leadership is handed over (or cannot be) and every answer is out. */
function drain(state: RequestsState): void {
  const isLeading = state.memberState.serving !== null;
  if (isLeading) state.drainTicks++;
  const handedOver = !isLeading || state.drainTicks > limits.transfer_ticks_max;
  if (!handedOver || requestsWaiting(state) > 0) return;
  state.drained = true;
  const { system } = state;
  state.ports.clientApi.drain().then(() => postIfOpen(system, 'node', { type: 'drained' }), failIn(system, 'requests'));
}

/**
 * The requests actor takes each request from its arrival to its response. This file passes each message to the parts:
 *
 *   admission/  decides whether a request is rejected, waits, is read, or is written
 *   writes/     holds the writes until their entries are applied
 *   reads/      holds the reads until the state has reached their index, and serves them
 *   rounds/     hands both to Raft in batches
 *
 * auth/ and limits/ have what admission checks, and status/ has the member's reports about itself.
 *
 * A leader is *serving* once the first entry of its term is committed, and only then takes writes. A node that stops
 * first *hands over* its leadership, and then *drains*: it finishes the requests that it has accepted.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { errorOf } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import type { EffectOf, Term } from '../../common/raft-types.js';
import { type Actor, fromClass } from '../shared/actor.js';
import type { System } from '../shared/messages/dispatch.js';
import type { RequestsMessage } from '../shared/messages/requests.js';
import type { StatusView } from '../shared/views/status.js';
import type { RequestsInput } from './context.js';
import { createParts, type Parts } from './parts.js';
import { statusViewOf } from './view.js';
import { errorOfRejection } from './writes/proposer.js';

class Requests implements Actor<RequestsMessage> {
  readonly view: StatusView;
  readonly #parts: Parts;

  constructor(input: RequestsInput, system: System) {
    this.#parts = createParts(input, system);
    this.view = statusViewOf(this.#parts);
  }

  handle(message: RequestsMessage): void {
    const parts = this.#parts;
    const { admission, rounds, writes, reads, status } = parts;
    switch (message.type) {
      case 'arrived':
        admission.admitWithinRates(message.requests);
        return rounds.schedule();
      case 'arrivedUndecoded':
        return parts.writeLine.passUndecoded(message.write);
      case 'arrivedUnmetered':
        admission.admit(message.requests);
        return rounds.schedule();
      case 'dequeued':
        admission.admit([message.pending], message.batch);
        handOverIfDue(parts);
        return rounds.schedule();
      case 'checkRates':
        admission.checkRates();
        return rounds.schedule();
      case 'propose':
        parts.proposer.proposeInternal(message.proposals);
        return rounds.schedule();
      case 'startRounds':
        return rounds.startDue();
      case 'confirmAppended':
        status.appended(message.first + message.ids.length - 1);
        rounds.writesAppended(message.first);
        return writes.appended(message.ids, message.first);
      case 'rejectProposals':
        writes.rejected(message.ids, errorOfRejection(message.reason));
        return rounds.schedule();
      case 'applied':
        rounds.writesApplied(message.index);
        writes.applied(message.index, message.entries, message.committed_ms);
        reads.advanceTo(message.index);
        parts.context.ports.requestQueue.resume();
        return rounds.schedule();
      case 'answerRead':
        rounds.readIndexReceived(message.id);
        reads.receiveReadIndex(message.id, message.index);
        return rounds.schedule();
      case 'cancelReads':
        reads.cancel(message.ids);
        return rounds.schedule();
      case 'startServing':
        return startServing(parts, message);
      case 'stopServing':
        return stopServing(parts, message.term);
      case 'reportStatus':
        return statusChanged(parts, message);
      case 'compared':
        return status.compared(message.corrupt);
      case 'membersReported':
        return status.membersReported(message.reports);
      case 'linkChanged':
        return status.linkChanged(message.isSilent);
      case 'lagChanged':
        return lagChanged(parts, message.isBehind);
      case 'tick':
        return tick(parts, message.now_ms);
      case 'handOver':
        return parts.handover.request(message.target, message.reason);
      case 'leasesCheckpointed':
        parts.handover.leasesCheckpointed();
        return handOverIfDue(parts);
      case 'drain':
        parts.drain.request();
        parts.handover.request(null, 'stop');
        return handOverIfDue(parts);
      default:
        return unreachable(message);
    }
  }

  close(): void {
    const { context, rounds, admission, reads, writeLine, profiles } = this.#parts;
    rounds.cancelTimers();
    writeLine.close();
    reads.close();
    profiles.drop();
    admission.close();
    context.services.requestLog.close();
    context.owner.steppedDown();
  }

  summary(): BriefSummary {
    const { context, status, writes, reads, admission } = this.#parts;
    const { isOverloaded, waiting, shed } = context.ports.requestQueue.status;
    const serving = status.serving === null ? 'serving reads' : 'serving';
    const state = isOverloaded ? 'overloaded' : serving;
    return {
      state: status.draining ? 'draining' : state,
      queued: admission.waiting + waiting,
      facts: {
        'pending writes': writes.size,
        'pending reads': reads.size,
        'in the queue': waiting,
        'shed so far': shed,
      },
    };
  }
}

export const requestsActor = fromClass(Requests);

function startServing(parts: Parts, { term, firstIndex }: EffectOf<'startServing'>): void {
  const { context, status, logFormat, transfers, timeline, rounds } = parts;
  status.startServing(term, firstIndex);
  logFormat.startTerm();
  transfers.beginAll();
  timeline.proposeIfDue();
  rounds.schedule();
  context.ports.clientApi.lead(term);
}

function stopServing({ context, status }: Parts, term: Term): void {
  status.stopServing();
  context.owner.steppedDown();
  context.ports.clientApi.retire(term);
}

function statusChanged({ context, status, transfers }: Parts, report: EffectOf<'reportStatus'>): void {
  const { ports, owner } = context;
  const hasNewLeader = status.update(report);
  if (hasNewLeader) ports.vitals.counts.leader_changes++;
  if (status.leader !== null && !status.joining) owner.leaderKnown();
  transfers.statusChanged();
  updateQueueGroup(context);
}

function lagChanged({ context, status, reads }: Parts, isBehind: boolean): void {
  status.lagChanged(isBehind);
  updateQueueGroup(context);
  if (isBehind) reads.rejectAwaitingState(errorOf('MemberBehind'));
}

/** A learner, or a member that is behind, leaves the NATS queue group, and serves only requests addressed to it. */
function updateQueueGroup({ ports, status }: Parts['context']): void {
  const isVoter = !status.joining && status.role !== 'learner';
  ports.clientApi.noteLeader(isVoter && status.leader !== null && !status.draining && !status.behind);
}

/** A node that shuts down takes no more writes once it has begun to hand over. */
function handOverIfDue({ context, status, admission, handover, drain }: Parts): void {
  handover.startIfDue();
  if (!drain.isRequested || handover.isWanted || status.draining) return;
  status.startDraining();
  admission.drain();
  context.ports.clientApi.noteLeader(false);
}

function tick(parts: Parts, now_ms: number): void {
  const { context, status } = parts;
  const { ports, services } = context;
  if (parts.isHeartbeatTick()) {
    ports.clientApi.sendEchoes();
    parts.logOverload(now_ms);
    services.logs.failed.tick();
    parts.authLog.tick();
    services.rates.tick(now_ms);
  }
  services.requestLog.tick(now_ms);
  const missesLeader = status.countLeaderlessTick();
  ports.clientApi.missLeader(missesLeader && !status.draining);
  parts.timeline.proposeIfDue();
  parts.rounds.startAll();
  handOverIfDue(parts);
  parts.writes.expire(now_ms);
  parts.reads.expire(now_ms);
  parts.reader.running.reportProgress();
  parts.transfers.tick(now_ms);
  parts.profiles.tick(now_ms);
  if (status.draining) parts.drain.tick(parts.admission.waiting + ports.requestQueue.size);
}

/**
 * The leader's queue of membership changes: runs the change chart for one at a time, and responds to its callers.
 *
 * A *job* is one change with the callers that wait for it. Its *intent* says where it comes from: a client's command, a
 * node's request to join, or the next step of a join or replacement (machines/members/types.ts).
 */
import { type Actor, type AnyActorRef, createActor } from 'xstate';
import { endOf } from '../../common/api/deadline.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { CONFIGURATION_FORMAT, findMember, membersOf, removedIds } from '../../common/api/members.js';
import { type Configuration, index, memberId, type MemberId, type Term } from '../../common/raft-types.js';
import {
  type ChangeEvent,
  type changeMachine,
  type ChangeResult,
  resultOf,
} from '../../machines/members/change.machine.js';
import { membersKnowing } from '../../machines/members/format-gate.js';
import { isNameTaken } from '../../machines/members/joins.js';
import { decide } from '../../machines/members/policy.js';
import type { Intent, MemberOperation, View } from '../../machines/members/types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration, applyChange } from '../../machines/raft/membership.js';
import type { Progress } from '../../machines/raft/progress.js';
import { onFinished, type PendingRequest, respond, type Result } from '../../transport/ports/client-api.js';
import { CHANGE_PROPOSAL, post } from '../shared/messages/dispatch.js';
import { headerOf } from '../shared/responses/header.js';
import { advertisedUrls, listMembers } from '../shared/responses/member-list.js';
import { countFailedPromotion } from '../shared/services/metric-counters.js';
import { isResponsive, raftNow } from '../shared/views/raft.js';
import { statusNow } from '../shared/views/status.js';
import { reportsNow } from '../shared/views/views.js';
import type { CommittedMembers } from './committed-members.js';
import type { MembersContext } from './context.js';
import type { Learners } from './learners.js';

/** Bounds both the jobs in the queue and the callers of one job. */
const WAITING_MAX = 64;
/** A change waits this many heartbeats for the responses that it needs. */
const WAIT_HEARTBEATS = 10;

interface Caller {
  readonly pending: PendingRequest<MemberOperation>;
  readonly deadline_ms: number;
}

interface Job {
  /** Requests with the same key share a job. */
  readonly key: string | null;
  readonly intent: Intent;
  /** Empty if no client has requested the change, as for a join. */
  callers: readonly Caller[];
}

export class Changes {
  readonly #machine: typeof changeMachine;
  #term: Term | null = null;
  /** In order of arrival. `#running` belongs to the first job. */
  #jobs: Job[] = [];
  #running: { readonly chart: Actor<typeof changeMachine>; readonly since: Since } | null = null;
  /** The callers that wait for this member's removal, which it has passed on to the next leader. */
  #leaving: readonly Caller[] = [];

  constructor(
    private readonly context: MembersContext,
    /** The members actor, which is the parent of each change. */
    private readonly parent: AnyActorRef,
    private readonly committed: CommittedMembers,
    private readonly learners: Learners,
  ) {
    const { system } = context;
    this.#machine = context.change.provide({
      actions: {
        propose: (_, proposal) => {
          if (proposal === null || this.#term === null) return;
          post(system, 'raft', { type: 'proposeConfChange', id: CHANGE_PROPOSAL, term: this.#term, ...proposal });
        },
        handOver: () => post(system, 'requests', { type: 'handOver', target: null, reason: 'removal' }),
      },
    });
  }

  /** The term that this member serves as leader, or null. */
  get term(): Term | null {
    return this.#term;
  }

  get size(): number {
    return this.#jobs.length;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Whether a caller waits for the next leader to remove this member. */
  get isLeaving(): boolean {
    return this.#leaving.length > 0;
  }

  startServing(term: Term): void {
    this.#term = term;
  }

  stopServing(): void {
    this.#term = null;
    this.send({ type: 'interrupted' });
    for (const { callers } of this.#jobs.splice(0)) fail(callers, errorOf('NotLeader'));
  }

  /** Queues a client's request. A retry has the same request id, and joins the job of the first attempt. */
  addCommand(pending: PendingRequest<MemberOperation>): void {
    const { clock, random, vitals } = this.context.ports;
    const { id, request } = pending;
    const key = id === null ? null : `${id.client.toHex()}-${id.number}`;
    // The id for the member, if the command adds one.
    const fresh = memberId(BigInt(`0x${random.bytes(8).toHex()}`) || 1n);
    onFinished(pending, (answer) => {
      if (!answer.ok && request.op === 'cluster.promote') countFailedPromotion(vitals.counts, answer.error);
    });
    const caller = { pending, deadline_ms: endOf(pending, clock.now_ms()) };
    this.add(key, { type: 'command', request, key, fresh }, [caller]);
  }

  add(key: string | null, intent: Intent, callers: readonly Caller[] = []): void {
    if (this.#term === null) return fail(callers, errorOf('NotLeader'));
    const same = key === null ? undefined : this.#jobs.find((job) => job.key === key);
    const waiting = same === undefined ? this.#jobs.length : same.callers.length;
    if (waiting >= WAITING_MAX) fail(callers, errorOf('RequestTooManyRequests'));
    else if (same === undefined) this.#jobs.push({ key, intent, callers });
    else same.callers = [...same.callers, ...callers];
  }

  /** Called at each tick of a serving leader. Sends the cluster's state to the running change, or starts the next. */
  advance(raft: RaftContext): void {
    this.#addNextSteps(raft);
    if (this.#running !== null)
      this.send({ type: 'observed', view: viewSince(this.context, raft, this.#running.since) });
    const [job] = this.#jobs;
    if (this.#running !== null || job === undefined) return;
    const input = { intent: job.intent, wait_ticks: WAIT_HEARTBEATS * this.context.settings.heartbeat_ticks };
    const chart = createActor(this.#machine, { id: 'change', parent: this.parent, input });
    this.#running = { chart: chart.start(), since: { round: raft.round, commit: raft.hardState.commitIndex } };
  }

  /** Passes the event to the running change, and responds to its callers if that ends it. */
  send(event: ChangeEvent): void {
    const [job] = this.#jobs;
    if (this.#running === null || job === undefined) return;
    this.#running.chart.send(event);
    const { status, value, context } = this.#running.chart.getSnapshot();
    if (status !== 'done') return;
    this.#running = null;
    this.#jobs.shift();
    // `handedOver`: the leader was to remove itself, and has transferred leadership instead. A caller with a request id
    // retries at the next leader. For a caller without an id, this member forwards the request.
    if (value === 'handedOver' && job.key === null) this.#leaving = [...this.#leaving, ...job.callers];
    else this.#finish(job, resultOf(value, context), value === 'refused');
  }

  /** Fails the callers that have timed out. A command that has not begun is dropped with its last caller. */
  expire(now_ms: number): void {
    this.#leaving = withoutExpired(this.#leaving, now_ms);
    this.#jobs = this.#jobs.filter((job, position) => {
      if (job.callers.length === 0) return true;
      job.callers = withoutExpired(job.callers, now_ms);
      const hasBegun = position === 0 && this.#running !== null;
      return hasBegun || job.callers.length > 0;
    });
  }

  /** Called when this member has been removed. Responds to the callers that requested the removal. */
  confirmLeft(): void {
    const { configuration } = this.committed;
    const { id } = this.context.self.member;
    const callers = this.#leaving;
    this.#leaving = [];
    if (configuration === null) return;
    // The notice of the removal may have arrived before its entry.
    const withoutSelf = applyChange(configuration, { type: 'remove', member: id }) ?? configuration;
    this.#succeed(callers, withoutSelf, id);
  }

  /**
   * Queues the next step of each join or replacement whose member has caught up. The configuration records what is
   * left to do, so a new leader carries on where the last one stopped.
   */
  #addNextSteps(raft: RaftContext): void {
    const configuration = activeConfiguration(raft);
    if (configuration.history === undefined) return;
    for (const { id, name, unstarted, auto_promote, replaces } of membersOf(configuration)) {
      const hasNextStep = auto_promote === true || findMember(configuration, replaces) !== undefined;
      if (unstarted || !hasNextStep) continue;
      const view = recentView(this.context, raft);
      if (!view.caughtUp.has(id)) continue;
      const key = `advance ${id}`;
      const intent = { type: 'advance', member: id } as const;
      const decision = decide(view, intent);
      if (!('error' in decision)) this.add(key, intent);
      else this.context.warnings.note(key, [`${name} cannot be promoted yet: ${decision.error.message}`]);
    }
  }

  #finish({ intent, callers }: Job, result: ChangeResult, isRejected: boolean): void {
    if (result.type !== 'done') {
      fail(callers, result.error);
      if (isRejected) this.#reportRejection(intent, result.error.message, result.final ?? false);
      return;
    }
    const { configuration } = this.committed;
    if (configuration !== null) this.#succeed(callers, configuration, result.member);
    if (intent.type !== 'join') return;
    const { cluster, ports } = this.context;
    const { lineage } = ports.identity;
    ports.peers.sendMembership({ type: 'join.accepted', cluster, to: intent.node.id, id: result.member, lineage });
  }

  /** `final`: a node that asked to join must not ask again. */
  #reportRejection(intent: Intent, reason: string, final: boolean): void {
    const { cluster, ports, warnings } = this.context;
    if (intent.type === 'advance') return;
    if (intent.type === 'command') return warnings.note(reason, [`${intent.request.op} rejected: ${reason}`]);
    const fields = isNameTaken(reason) ? ({ code: 'name-claimed', member: intent.node.name } as const) : {};
    warnings.note(reason, [`${intent.node.name} may not join: ${reason}`, fields]);
    ports.peers.sendMembership({ type: 'join.refused', cluster, to: intent.node.id, reason, final });
  }

  /** Responds with the member list. `changed` is the member that the change was about. */
  #succeed(callers: readonly Caller[], configuration: Configuration, changed: MemberId): void {
    const { system, cluster, self, settings, ports } = this.context;
    const hardState = raftNow(system)?.context.hardState;
    if (hardState === undefined) return fail(callers, errorOf('Stopped', true));
    const { currentTerm, commitIndex } = hardState;
    const header = headerOf(cluster, self.member.id, ports.kv.status.revision, currentTerm, commitIndex, ports.kv);
    const gossip = { reports: reportsNow(system), catchUp: this.learners.progress };
    const members = listMembers(settings.cluster_name, configuration, gossip);
    const member = members.find(({ id }) => id === changed);
    for (const { pending } of callers) {
      const { op } = pending.request;
      const succeed = (result: Result): void => respond(pending, { ok: true, header, result });
      if (op !== 'cluster.add' && op !== 'cluster.replace') succeed({ op, body: { members } });
      else if (member !== undefined) succeed({ op, body: { member, members } });
      // The request is a retry, and the member that it added has since been removed.
      else respond(pending, { ok: true, header, truncated: true });
    }
  }
}

/** Fails the callers that have timed out, and returns the others. */
function withoutExpired(callers: readonly Caller[], now_ms: number): readonly Caller[] {
  return callers.filter((caller) => {
    if (caller.deadline_ms > now_ms) return true;
    fail([caller], errorOf('Timeout', true));
    return false;
  });
}

function fail(callers: readonly Caller[], error: QuorateError): void {
  for (const { pending } of callers) respond(pending, { ok: false, error });
}

/* ---- the view of the cluster, on which machines/members/policy.ts decides whether a change is safe ---- */

/** The leader's heartbeat round and commit index when a change began. */
interface Since {
  readonly round: number;
  readonly commit: number;
}

/** In an estimate, a member counts as caught up if it has this share of the committed entries. */
const CAUGHT_UP_SHARE = 0.9;

/**
 * The view for a running change. [safety] Only the response to a heartbeat sent after the change began shows that a
 * member is alive now.
 */
const viewSince = (context: MembersContext, raft: RaftContext, since: Since): View =>
  viewOf(context, raft, ({ round }) => round > since.round, since.commit);

/** An estimate from recent responses, which only decides whether a change is worth starting. */
const recentView = (context: MembersContext, raft: RaftContext): View =>
  viewOf(context, raft, (progress) => isResponsive(raft, progress), CAUGHT_UP_SHARE * raft.hardState.commitIndex);

function viewOf(
  { ports, settings, system }: MembersContext,
  raft: RaftContext,
  hasResponded: (progress: Progress) => boolean,
  caughtUpAt: number,
): View {
  const configuration = activeConfiguration(raft);
  const reports = reportsNow(system);
  const answered = new Set([raft.self]);
  const caughtUp = new Set([raft.self]);
  for (const [id, progress] of raft.progress) {
    if (!hasResponded(progress) || progress.state === 'snapshot') continue;
    answered.add(id);
    if (progress.matchIndex >= caughtUpAt) caughtUp.add(id);
  }
  return {
    self: raft.self,
    cluster_name: settings.cluster_name,
    learners_max: settings.learners_max,
    configuration,
    base: raft.configurations.at(-1)?.index ?? index(0),
    commit: raft.hardState.commitIndex,
    removed: removedIds(configuration, ports.log.firstMembers),
    answered,
    caughtUp,
    advertised: advertisedUrls(reports),
    formatNeeded: statusNow(system)?.formatNeeded() ?? null,
    capable: membersKnowing(CONFIGURATION_FORMAT, reports, ports.peers),
  };
}

/**
 * Each voter tells the others once a second how far it has applied the log, and lag.ts compares that with this member.
 * Raft's own messages cannot show it: a heartbeat's commit index stops at what its receiver has acknowledged.
 */
import { hasVoter, isJoining } from '../../common/api/members.js';
import type { EffectOf, MemberId } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { lastIndex } from '../../machines/raft/unstable-log.js';
import type { ProgressReport } from '../../transport/ports/peers.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { isFetchingState, raftNow } from '../shared/views/raft.js';
import { statusNow } from '../shared/views/status.js';
import { Lag, type Others } from './lag.js';

const INTERVAL_MS = 1_000;
/** The least time between two checks. Heartbeats cannot pace them: they may be further apart than a report is valid. */
const CHECK_MS = 100;
/** A report is valid for this long, so that a single lost report does no harm. */
const VALID_MS = 2_500;
/** A member reports that it is stuck once committed entries have waited this long without any being applied. */
const STUCK_MS = 1_000;

interface Input {
  readonly ports: Pick<NodePorts, 'peers' | 'logger'> & { readonly kv: Pick<NodePorts['kv'], 'applied'> };
  readonly settings: Pick<NodeSettings, 'tick_ms'>;
  readonly self: { readonly member: { readonly id: MemberId } };
}

interface Received extends ProgressReport {
  readonly from: MemberId;
  readonly at_ms: number;
}

export class ProgressReports {
  readonly #self: MemberId;
  readonly #lag: Lag;
  /** The last report of each other voter. */
  readonly #reports = new Map<MemberId, Received>();
  #status: EffectOf<'reportStatus'> | null = null;
  /** Counts ticks, so that a pause of this process neither outdates the reports nor looks like a stall. */
  #now_ms = 0;
  #checked_ms = 0;
  #sent_ms = 0;
  /** The applied index, and when it last rose or had reached the commit index. */
  #applied = { index: 0, at_ms: 0 };
  #pieces = 0;

  constructor(
    private readonly input: Input,
    private readonly system: System,
  ) {
    this.#self = input.self.member.id;
    this.#lag = new Lag(input.ports.logger, (isBehind) => {
      // The requests actor is told first, so that NATS does not route the watchers back to this member.
      post(system, 'requests', { type: 'lagChanged', isBehind });
      post(system, 'watchHub', { type: 'lagChanged', isBehind });
    });
  }

  statusChanged(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    for (const id of this.#reports.keys()) if (!hasVoter(status.configuration, id)) this.#reports.delete(id);
  }

  receive(from: MemberId, report: ProgressReport): void {
    this.#reports.set(from, { ...report, from, at_ms: this.#now_ms });
  }

  tick(): void {
    const { ports, settings } = this.input;
    this.#now_ms += settings.tick_ms;
    if (this.#now_ms - this.#checked_ms < CHECK_MS) return;
    this.#checked_ms = this.#now_ms;
    const status = this.#status;
    const raft = raftNow(this.system)?.context;
    if (status === null || raft === undefined) return;
    const { index } = ports.kv.applied;
    const isWaiting = index === this.#applied.index && index < raft.hardState.commitIndex;
    if (!isWaiting) this.#applied = { index, at_ms: this.#now_ms };
    this.#notePieces(raft);

    // Only voters matter here: a learner or a joining member takes no watchers anyway.
    const isVoter = hasVoter(status.configuration, this.#self) && !isJoining(status, this.#self);
    const working = isVoter ? this.#working() : [];
    this.#lag.check(this.#now_ms, index, summaryOf(working));
    if (!isVoter || this.#now_ms - this.#sent_ms < INTERVAL_MS) return;
    this.#sent_ms = this.#now_ms;
    this.#send(status);
    if (status.role === 'leader' && this.#lag.isBehind && this.#isStuck) this.#handOver(working);
  }

  /** Arriving pieces count as progress only if this member has applied its whole log, and so waits for them. */
  #notePieces(raft: RaftContext): void {
    const pieces = this.input.ports.peers.piecesReceived();
    const awaitsEntries = this.#applied.index >= lastIndex(raft) && !isFetchingState(this.system);
    if (pieces > this.#pieces && awaitsEntries) this.#lag.pieceArrived(this.#now_ms);
    this.#pieces = pieces;
  }

  get #isStuck(): boolean {
    return this.#now_ms - this.#applied.at_ms >= STUCK_MS;
  }

  /**
   * Hands the leadership to the most advanced voter. A leader that applies nothing serves neither writes nor the
   * linearizable reads that a client's view needs after it has moved.
   */
  #handOver(working: readonly Received[]): void {
    // The transfer waits until the successor has the whole log.
    const [successor] = working
      .filter(({ takes_watchers }) => takes_watchers)
      .sort((a, b) => b.applied_index - a.applied_index);
    if (successor === undefined) return;
    post(this.system, 'requests', { type: 'handOver', target: successor.from, reason: 'slow-apply' });
  }

  #send({ configuration, leader }: EffectOf<'reportStatus'>): void {
    const { peers } = this.input.ports;
    // Clients leave a member that has no leader, so no watcher should be sent to such a member.
    if (leader === null) return;
    const voters = configuration.voters.filter(({ id, unstarted }) => id !== this.#self && !unstarted);
    peers.sendProgress(
      voters.map(({ id }) => id),
      {
        applied_index: this.#applied.index,
        is_stuck: this.#isStuck || isFetchingState(this.system),
        takes_watchers: statusNow(this.system)?.routing()?.isReady === true,
      },
    );
  }

  /** The valid reports of the members that are not stuck. */
  #working(): readonly Received[] {
    return [...this.#reports.values()].filter(({ at_ms, is_stuck }) => !is_stuck && this.#now_ms - at_ms < VALID_MS);
  }
}

function summaryOf(working: readonly Received[]): Others | null {
  if (working.length === 0) return null;
  return {
    applied_index: Math.max(...working.map(({ applied_index }) => applied_index)),
    takeWatchers: working.some(({ takes_watchers }) => takes_watchers),
  };
}

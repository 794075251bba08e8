/** A cluster for scenarios: real raft charts and in-memory logs. Messages and writes wait for the script. */
import type { Actor } from 'xstate';
import type {
  Configuration,
  Effect,
  EffectOf,
  Entry,
  HardState,
  LogPersisted,
  MemberId,
  PeerMessage,
  RaftEvent,
  SnapshotMark,
  ProposalId,
} from '../../common/raft-types.js';
import { index, memberId, term } from '../../common/raft-types.js';
import { playRaft, type RaftMachine } from './raft-actor.js';
import { MemoryLog } from './memory-log.js';
import { effectWords, mark, messageWords, stateName } from './format.js';

export const settings = {
  heartbeat_ticks: 2,
  election_ticks: 10,
  log_entries_before_trim: 1000,
  log_entries_kept: 500,
};

export interface Waiting {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly message: PeerMessage;
}

type Job = EffectOf<'persist'> | EffectOf<'trimLog'> | { readonly type: 'install'; readonly mark: SnapshotMark };

export interface Node {
  readonly id: MemberId;
  log: MemoryLog;
  state: SnapshotMark;
  jobs: Job[];
  /** Reports from the node's other actors (applied, snapshots), not yet delivered. */
  reports: RaftEvent[];
  actor: Actor<RaftMachine> | null;
}

export interface Observer {
  /** A chart has handled an event. The first line describes the event, and the others describe its effects. */
  handled(node: Node, event: RaftEvent, lines: readonly string[]): void;
  /** One delivery, write or report is complete. The cluster stays usable if this throws. */
  stepped(): void;
}

export class Cluster {
  readonly nodes = new Map<MemberId, Node>();
  messages: Waiting[] = [];
  readonly cut = new Set<MemberId>();
  /** One side of a partition. These nodes reach only each other. */
  side: readonly MemberId[] = [];
  /** `step` passes over these messages. */
  readonly delayed = new WeakSet<Waiting>();
  /** Every state that some node was in. */
  readonly visited = new Set<string>();
  private lines: string[] = [];
  private lastProposal = 0;
  private lastSnapshot = 0;

  private broken: Error | undefined;

  constructor(
    readonly machine: RaftMachine,
    readonly trim: { before: number; kept: number } = { before: 1000, kept: 500 },
    private readonly observer?: Observer,
  ) {}

  takeLines(): string {
    const text = this.lines.join('\n');
    this.lines = [];
    return text;
  }
  print(line: string): void {
    this.lines.push(line);
  }

  add(id: MemberId, configuration: Configuration, entries: readonly Entry[], hardState: HardState): void {
    const start = { index: index(0), term: term(0), configuration };
    const log = new MemoryLog(start, entries, hardState);
    this.nodes.set(id, { id, log, state: start, jobs: [], reports: [], actor: null });
    this.start(id);
  }

  node(id: MemberId): Node {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}; there are ${[...this.nodes.keys()].join(' ')}`);
    return node;
  }

  start(id: MemberId): void {
    const node = this.node(id);
    const input = {
      self: id,
      hardState: node.log.hardState,
      log: node.log,
      configurations: node.log.configurations,
      flushedIndex: node.state.index,
      seed: Number(id) * 7,
      needsSnapshot: node.log.start.index > node.state.index,
      settings: { ...settings, log_entries_before_trim: this.trim.before, log_entries_kept: this.trim.kept },
    };
    const failed = (error: Error): void => void (this.broken = error);
    node.actor = playRaft(this.machine, input, (effect) => this.handle(node, effect), failed);
    node.actor.start();
    if (this.broken !== undefined) throw this.broken;
  }

  /** The process dies: what was not written is gone. What is on its way to it may find the next one. */
  crash(id: MemberId): void {
    const node = this.node(id);
    node.actor?.stop();
    node.actor = null;
    node.jobs = [];
    node.reports = [];
  }

  loseState(id: MemberId): void {
    const node = this.node(id);
    if (node.actor !== null) throw new Error(`${id} runs: crash it first`);
    node.state = { ...node.state, index: index(0), term: term(0) };
  }

  /** Returns whether the event had effects. */
  send(id: MemberId, event: RaftEvent, words: string): boolean {
    const { actor } = this.node(id);
    if (actor === null) return false;
    const at = this.lines.length;
    actor.send(event);
    if (this.broken !== undefined) throw this.broken;
    this.visited.add(stateName(actor.getSnapshot().value));
    this.lines.splice(at, 0, `${id} ${words}`);
    this.observer?.handled(this.node(id), event, this.lines.slice(at));
    return this.lines.length > at + 1;
  }

  propose(id: MemberId, texts: readonly string[], inTerm?: number): void {
    const { actor } = this.node(id);
    const batch = texts.map((text) => ({
      id: ++this.lastProposal as ProposalId,
      data: new TextEncoder().encode(text),
    }));
    const accepted = inTerm === undefined ? actor?.getSnapshot().context.hardState.currentTerm : term(inTerm);
    if (accepted === undefined) return;
    this.send(id, { type: 'propose', term: accepted, batch }, `is proposed ${texts.join(' ')}`);
  }

  change(id: MemberId, type: 'addLearner' | 'addVoter' | 'promote' | 'remove', who: MemberId): void {
    const { actor } = this.node(id);
    if (actor === null) return;
    const change =
      type === 'promote' || type === 'remove' ? { type, member: who } : { type, member: { id: who, name: `n${who}` } };
    const inTerm = actor.getSnapshot().context.hardState.currentTerm;
    const proposal = ++this.lastProposal as ProposalId;
    this.send(id, { type: 'proposeConfChange', id: proposal, term: inTerm, change }, `is asked to ${type} ${who}`);
  }

  /** Writes all pending entries of the node at once, and sends the messages that waited for the write. */
  write(id: MemberId, count = Number.POSITIVE_INFINITY): boolean {
    const node = this.node(id);
    if (node.jobs.length === 0) return false;
    const jobs = node.jobs.splice(0, count);
    const own: { message: LogPersisted | PeerMessage }[] = [];
    for (const job of jobs) {
      if (job.type === 'trimLog') node.log.trim(job.lastIncluded);
      else if (job.type === 'install') this.install(node, job.mark);
      else {
        node.log.write(job);
        for (const { to, message } of job.messages) {
          if (to === 'self') own.push({ message });
          else this.post({ from: id, to, message });
        }
      }
    }
    for (const { message } of own) this.send(id, message, `receives from itself: ${messageWords(message)}`);
    this.observer?.stepped();
    return true;
  }

  private install(node: Node, at: SnapshotMark): void {
    node.log.install(at);
    node.state = at;
    node.reports.push({ type: 'snapshot.installed', lastIncluded: at });
  }

  /** The node's other actors report their finished work. */
  report(id: MemberId): boolean {
    const { reports } = this.node(id);
    const report = reports.shift();
    if (report === undefined) return false;
    if (report.type === 'snapshot.installed')
      this.send(id, report, `has installed a snapshot at ${mark(report.lastIncluded)}`);
    else if (report.type === 'snapshot.prepared') this.send(id, report, `has a snapshot for ${report.to}`);
    else if (report.type === 'state.flushed') this.send(id, report, `has flushed ${report.index}`);
    else this.send(id, report, report.type);
    this.observer?.stepped();
    return true;
  }

  /** A message leaves; where a node is cut off or down, it is lost. */
  private post(envelope: Waiting): void {
    if (this.connects(envelope.from, envelope.to) && this.nodes.get(envelope.to)?.actor) this.messages.push(envelope);
  }

  connects(from: MemberId, to: MemberId): boolean {
    return !this.cut.has(from) && !this.cut.has(to) && this.side.includes(from) === this.side.includes(to);
  }

  partition(side: readonly MemberId[]): void {
    this.side = side;
    this.messages = this.messages.filter(({ from, to }) => this.connects(from, to));
  }

  isolate(id: MemberId): void {
    this.cut.add(id);
    this.messages = this.messages.filter(({ from, to }) => from !== id && to !== id);
  }

  /** Delivers the first waiting message that matches. */
  deliver(fits: (envelope: Waiting) => boolean): boolean {
    const at = this.messages.findIndex((envelope) => fits(envelope) && this.nodes.get(envelope.to)?.actor !== null);
    const envelope = this.messages[at];
    if (envelope === undefined) return false;
    this.messages.splice(at, 1);
    this.send(envelope.to, envelope.message, `receives from ${envelope.from}: ${messageWords(envelope.message)}`);
    this.observer?.stepped();
    return true;
  }

  /** Completes one write or report, or else delivers the oldest message. Returns false if nothing waits. */
  step(ids: readonly MemberId[]): boolean {
    return (
      ids.some((id) => this.nodes.get(id)?.actor !== null && (this.write(id) || this.report(id))) ||
      this.deliver((each) => ids.includes(each.from) && ids.includes(each.to) && !this.delayed.has(each))
    );
  }

  stabilize(ids: readonly MemberId[]): void {
    for (let step = 0; step < 1000; step++) if (!this.step(ids)) return;
    throw new Error('1000 steps and the cluster is not stable');
  }

  /** What is installed already stays so; what waits for it is given up. */
  private abandon(node: Node): void {
    const job = node.jobs.find((each) => each.type === 'install');
    if (job?.type !== 'install') return;
    node.jobs = node.jobs.filter((each) => each !== job);
    node.reports.push({ type: 'snapshot.failed', index: job.mark.index, reason: 'given up' });
  }

  private handle(node: Node, effect: Effect): void {
    for (const line of effectWords(effect)) this.print(`  ${line}`);
    if (effect.type === 'persist' || effect.type === 'trimLog') node.jobs.push(effect);
    if (effect.type === 'fetchSnapshot') node.jobs.push({ type: 'install', mark: effect.snapshot });
    if (effect.type === 'abandonSnapshot') this.abandon(node);
    if (effect.type === 'send') {
      for (const { to, message } of effect.messages) {
        if (to !== 'self') this.post({ from: node.id, to, message });
      }
    }
    if (effect.type === 'apply') {
      for (const entry of effect.entries) {
        const { configuration } = entry.kind === 'configuration' ? entry : node.state;
        node.state = { index: entry.index, term: entry.term, configuration };
      }
      if (this.trim.before < 1000) node.reports.push({ type: 'state.flushed', index: node.state.index });
    }
    if (effect.type === 'prepareSnapshot') {
      const snapshot = { ...node.state, id: `s${++this.lastSnapshot}`, size_bytes: 1000 };
      node.reports.push({ type: 'snapshot.prepared', to: effect.to, snapshot });
    }
  }
}

export const asId = (text: string): MemberId => memberId(BigInt(text));

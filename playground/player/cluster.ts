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
  Index,
  SnapshotMark,
  ProposalId,
} from '../../common/raft-types.js';
import { index, term } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { onRoleChange, playRaft, type RaftMachine, type RaftSnapshot, type RoleChange } from './raft-actor.js';
import { atBootstrap, MemoryLog } from './memory-log.js';
import { Network, type Waiting } from './network.js';
import { dataOf, effectWords, messageWords, reportWords, stateName } from './format.js';

export const defaultSettings = {
  heartbeat_ticks: 2,
  election_ticks: 10,
  log_entries_before_trim: 1000,
  log_entries_kept: 500,
  pipelines: false,
  /** A node draws its election timeouts from this number times its id. */
  seed: 7,
};

export type ChangeType = 'addLearner' | 'addVoter' | 'promote' | 'remove';

/** A cluster that is not stable after so many deliveries and writes is taken to be in a loop. */
const STABILIZE_STEPS_MAX = 1000;

/** Work that waits for a node's disk. */
type Job = EffectOf<'persist'> | EffectOf<'trimLog'> | { readonly type: 'install'; readonly mark: SnapshotMark };

export interface Node {
  readonly id: MemberId;
  log: MemoryLog;
  /** The last entry that the node has applied. */
  state: SnapshotMark;
  jobs: Job[];
  /** Reports from the node's other actors (applied, snapshots), not yet delivered. */
  reports: RaftEvent[];
  /** Null while the node is stopped. */
  actor: Actor<RaftMachine> | null;
}

/** A node at one moment. Later steps do not change it. */
export interface SavedNode extends Readonly<Omit<Node, 'actor'>> {
  /** Null if the node is stopped. */
  readonly snapshot: RaftSnapshot | null;
}

/** An event that a chart has handled, with the chart's state and context on both sides of it. */
export interface Handled {
  readonly by: MemberId;
  readonly event: RaftEvent;
  readonly effects: readonly Effect[];
  /** The first line describes the event, and the others describe its effects. */
  readonly lines: readonly string[];
  readonly roleChanges: readonly RoleChange[];
  readonly stateBefore: string;
  readonly state: string;
  readonly before: RaftContext;
  readonly after: RaftContext;
}

export interface Observer {
  handled(handled: Handled): void;
  lost(envelope: Waiting): void;
  /** One delivery, write or report is complete. The cluster stays usable if this throws. */
  stepped(): void;
}

export class Cluster {
  readonly nodes = new Map<MemberId, Node>();
  readonly network = new Network(
    (id) => this.isRunning(id),
    (envelope) => this.observer?.lost(envelope),
  );
  /** Every state that some node was in. */
  readonly visited = new Set<string>();
  /** Every entry that some node has applied. */
  readonly applied = new Map<Index, Entry>();
  /** The output that has not been taken yet. */
  private lines: string[] = [];
  /** What the event that is being handled has led to. */
  private effects: Effect[] = [];
  private roleChanges: RoleChange[] = [];
  /** The order in which the nodes' clocks tick next. */
  private clocks: MemberId[] = [];
  private lastProposal = 0;
  /** The error that has stopped a chart. */
  private broken: Error | undefined;

  constructor(
    readonly machine: RaftMachine,
    readonly settings = defaultSettings,
    private readonly observer?: Observer,
  ) {}

  /** How many ticks a command waits at most for a node to act. It is longer than any election timeout. */
  get wait_ticks_max(): number {
    return 3 * this.settings.election_ticks;
  }

  takeLines(): readonly string[] {
    return this.lines.splice(0);
  }

  /** Returns the lines that `run` prints, and leaves them out of the output. */
  outputOf(run: () => void): readonly string[] {
    const first = this.lines.length;
    run();
    return this.lines.splice(first);
  }

  print(line: string): void {
    this.lines.push(line);
  }

  add(id: MemberId, configuration: Configuration, entries: readonly Entry[], hardState: HardState): void {
    const start = atBootstrap(configuration);
    const log = new MemoryLog(start, entries, hardState);
    this.nodes.set(id, { id, log, state: start, jobs: [], reports: [], actor: null });
    this.clocks.push(id);
    this.start(id);
  }

  node(id: MemberId): Node {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}; there are ${[...this.nodes.keys()].join(' ')}`);
    return node;
  }

  save(id: MemberId): SavedNode {
    const { actor, log, state, jobs, reports } = this.node(id);
    const snapshot = actor?.getSnapshot() ?? null;
    return { id, log: log.copy(), state, jobs: [...jobs], reports: [...reports], snapshot };
  }

  /** Adds a node that continues where it was saved. */
  restore({ snapshot, ...saved }: SavedNode): void {
    const log = saved.log.copy();
    const node = { ...saved, log, jobs: [...saved.jobs], reports: [...saved.reports], actor: null };
    this.nodes.set(node.id, node);
    if (snapshot !== null) this.run(node, { ...snapshot, context: { ...snapshot.context, log } });
  }

  start(id: MemberId): void {
    const node = this.node(id);
    if (node.actor !== null) throw new Error(`${id} runs: crash it first`);
    this.run(node);
  }

  private run(node: Node, snapshot?: RaftSnapshot): void {
    const { id } = node;
    const input = {
      self: id,
      hardState: node.log.hardState,
      log: node.log,
      configurations: node.log.configurations,
      flushedIndex: node.state.index,
      seed: Number(id) * this.settings.seed,
      needsSnapshot: node.log.start.index > node.state.index,
      settings: this.settings,
    };
    const failed = (error: Error): void => {
      this.broken = error;
    };
    node.actor = playRaft(this.machine, input, (effect) => this.carryOut(node, effect), failed, snapshot);
    if (this.observer !== undefined) onRoleChange(node.actor, (change) => this.roleChanges.push(change));
    node.actor.start();
    if (this.broken !== undefined) throw this.broken;
  }

  /** The node loses what it has not written. Messages on their way to it may arrive after its restart. */
  crash(id: MemberId): void {
    const node = this.node(id);
    node.actor?.stop();
    node.actor = null;
    node.jobs = [];
    node.reports = [];
  }

  /** Crashes the nodes whose charts have thrown, so that the others can go on. */
  crashFailed(): void {
    this.broken = undefined;
    for (const { id, actor } of this.nodes.values()) {
      if (actor?.getSnapshot().status === 'error') this.crash(id);
    }
  }

  /** A stopped node loses all that it has applied, and keeps its log. */
  loseState(id: MemberId): void {
    const node = this.node(id);
    if (node.actor !== null) throw new Error(`${id} runs: crash it first`);
    node.state = { ...node.state, index: index(0), term: term(0) };
  }

  /** Hands an event to a node's chart, and prints it as `words`. Returns whether the event had effects. */
  send(id: MemberId, event: RaftEvent, words: string): boolean {
    const { actor, log } = this.node(id);
    if (actor === null) return false;
    const firstLine = this.lines.length;
    const before = actor.getSnapshot();
    this.print(`${id} ${words}`);
    this.effects = [];
    this.roleChanges = [];
    actor.send(event);
    if (this.broken !== undefined) throw this.broken;
    const after = actor.getSnapshot();
    this.visited.add(stateName(after.value));
    this.observer?.handled({
      by: id,
      event,
      effects: [...this.effects],
      roleChanges: [...this.roleChanges],
      lines: this.lines.slice(firstLine),
      stateBefore: stateName(before.value),
      state: stateName(after.value),
      before: { ...before.context, log: log.copy() },
      after: { ...after.context, log: log.copy() },
    });
    return this.effects.length > 0;
  }

  /** Returns whether the tick had effects. */
  tick(id: MemberId, words = 'tick'): boolean {
    return this.send(id, { type: 'tick', now_ms: 0 }, words);
  }

  /**
   * Time passes at the nodes until one of them acts. Their clocks tick in turn, as real clocks are out of phase. If
   * they ticked at once, two nodes with the same timeout would always split the vote.
   */
  wait(ids: readonly MemberId[]): void {
    for (let i = 0; i < this.wait_ticks_max; i++) {
      for (const id of this.clocks.filter((each) => ids.includes(each))) {
        this.clocks = [...this.clocks.filter((each) => each !== id), id];
        const hasActed = this.tick(id);
        if (hasActed) return;
      }
    }
  }

  propose(id: MemberId, texts: readonly string[], inTerm?: number, bytes_min = 0): void {
    const { actor } = this.node(id);
    const batch = texts.map((text) => ({ id: this.nextProposalId(), data: dataOf(text, bytes_min) }));
    if (actor === null) return;
    const { currentTerm } = actor.getSnapshot().context.hardState;
    this.send(id, { type: 'propose', term: term(inTerm ?? currentTerm), batch }, `is proposed ${texts.join(' ')}`);
  }

  /** Proposes to the node `id` a change of membership that concerns the node `who`. */
  change(id: MemberId, type: ChangeType, who: MemberId): void {
    const { actor } = this.node(id);
    if (actor === null) return;
    const change =
      type === 'promote' || type === 'remove' ? { type, member: who } : { type, member: { id: who, name: `n${who}` } };
    const inTerm = actor.getSnapshot().context.hardState.currentTerm;
    const proposal = this.nextProposalId();
    this.send(id, { type: 'proposeConfChange', id: proposal, term: inTerm, change }, `is asked to ${type} ${who}`);
  }

  private nextProposalId(): ProposalId {
    this.lastProposal += 1;
    return this.lastProposal as ProposalId;
  }

  /** Completes the first `count` jobs of the node's disk at once, and sends the messages that waited for them. */
  write(id: MemberId, count = Number.POSITIVE_INFINITY): void {
    const node = this.node(id);
    if (node.jobs.length === 0) return;
    const jobs = node.jobs.splice(0, count);
    const own: (LogPersisted | PeerMessage)[] = [];
    for (const job of jobs) {
      if (job.type === 'trimLog') node.log.trim(job.lastIncluded);
      else if (job.type === 'install') this.install(node, job.mark);
      else {
        node.log.write(job);
        for (const { to, message } of job.messages) {
          if (to === 'self') own.push(message);
          else this.network.post(id, to, message);
        }
      }
    }
    for (const message of own) this.send(id, message, `receives from itself: ${messageWords(message)}`);
    this.observer?.stepped();
  }

  private install(node: Node, at: SnapshotMark): void {
    node.log.install(at);
    node.state = at;
    node.reports.push({ type: 'snapshot.installed', lastIncluded: at });
  }

  /** Delivers the oldest report of the node's other actors. */
  private report(node: Node): void {
    const report = node.reports.shift();
    if (report === undefined) return;
    this.send(node.id, report, reportWords(report));
    this.observer?.stepped();
  }

  reportAll(id: MemberId): void {
    const node = this.node(id);
    while (node.reports.length > 0) this.report(node);
  }

  private isRunning(id: MemberId): boolean {
    return (this.nodes.get(id)?.actor ?? null) !== null;
  }

  /** Delivers the first waiting message that fits and whose receiver runs. */
  deliver(fits: (envelope: Waiting) => boolean): void {
    const envelope = this.network.take(fits);
    if (envelope === undefined) return;
    this.send(envelope.to, envelope.message, `receives from ${envelope.from}: ${messageWords(envelope.message)}`);
    this.observer?.stepped();
  }

  private firstBusy(ids: readonly MemberId[]): Node | undefined {
    return ids.map((id) => this.node(id)).find(({ jobs, reports }) => jobs.length > 0 || reports.length > 0);
  }

  /** Completes the node's writes or, if it has none, one report. */
  private work(node: Node): void {
    if (node.jobs.length > 0) this.write(node.id);
    else this.report(node);
  }

  private finishWork(ids: readonly MemberId[]): void {
    for (let node = this.firstBusy(ids); node !== undefined; node = this.firstBusy(ids)) this.work(node);
  }

  /** Whether a message, a write or a report waits for one of the nodes. */
  hasWork(ids: readonly MemberId[]): boolean {
    return this.network.dueAt(ids).length > 0 || this.firstBusy(ids) !== undefined;
  }

  /** The nodes receive all messages on their way to them, and complete their writes. Their answers stay on the way. */
  exchange(ids: readonly MemberId[]): void {
    const due = this.network.dueAt(ids);
    this.finishWork(ids);
    this.network.drop((envelope) => due.includes(envelope) && !this.isRunning(envelope.to));
    for (const envelope of due) this.deliver((each) => each === envelope);
    this.finishWork(ids);
  }

  /** Completes the nodes' writes and reports, and delivers the messages among them, until nothing waits. */
  stabilize(ids: readonly MemberId[]): void {
    for (let step = 0; step < STABILIZE_STEPS_MAX; step++) {
      const busy = this.firstBusy(ids);
      const oldest = this.network.dueAt(ids).find(({ from, to }) => ids.includes(from) && this.isRunning(to));
      if (busy !== undefined) this.work(busy);
      else if (oldest !== undefined) this.deliver((each) => each === oldest);
      else return;
    }
    throw new Error(`${STABILIZE_STEPS_MAX} steps and the cluster is not stable`);
  }

  /** Gives up a snapshot that waits to be installed. One that is installed already stays. */
  private abandonSnapshot(node: Node): void {
    const job = node.jobs.find((each) => each.type === 'install');
    if (job?.type !== 'install') return;
    node.jobs = node.jobs.filter((each) => each !== job);
    node.reports.push({ type: 'snapshot.failed', index: job.mark.index, reason: 'given up' });
  }

  /** Does in memory what a node's other actors would do with an effect of its chart. */
  private carryOut(node: Node, effect: Effect): void {
    this.effects.push(effect);
    for (const line of effectWords(effect)) this.print(`  ${line}`);
    switch (effect.type) {
      case 'persist':
      case 'trimLog':
        node.jobs.push(effect);
        break;
      case 'send':
        for (const { to, message } of effect.messages) {
          if (to !== 'self') this.network.post(node.id, to, message);
        }
        break;
      case 'apply':
        this.apply(node, effect.entries);
        break;
      case 'prepareSnapshot':
        this.prepareSnapshot(node, effect.to);
        break;
      case 'fetchSnapshot':
        node.jobs.push({ type: 'install', mark: effect.snapshot });
        break;
      case 'abandonSnapshot':
        this.abandonSnapshot(node);
        break;
      default:
      // The other effects are only printed.
    }
  }

  private prepareSnapshot(node: Node, to: MemberId): void {
    const snapshot = { ...node.state, id: `s${node.state.index}`, size_bytes: 1000 };
    node.reports.push({ type: 'snapshot.prepared', to, snapshot });
  }

  private apply(node: Node, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { configuration } = entry.kind === 'configuration' ? entry : node.state;
      node.state = { index: entry.index, term: entry.term, configuration };
      this.applied.set(entry.index, entry);
    }
    // Only trimming depends on flushes, so other scenarios are spared these reports.
    const isTrimming = this.settings.log_entries_before_trim < defaultSettings.log_entries_before_trim;
    if (isTrimming) node.reports.push({ type: 'state.flushed', index: node.state.index });
  }
}

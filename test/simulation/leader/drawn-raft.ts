/**
 * Stands in for Raft at a member that wins every election. Chance decides what Raft may do to its leader: it rejects
 * proposals, commits late, and loses the lead together with the end of its log. A cluster does these things seldom.
 */
import { dispatch, type System } from '../../../actors/shared/messages/dispatch.js';
import { decodeCommand } from '../../../common/formats/codec.js';
import {
  type ConfigurationAt,
  type Effect,
  type Entry,
  index,
  type ProposalId,
  type RaftEvent,
  type ReadId,
  type Round,
  term,
  type Term,
} from '../../../common/raft-types.js';
import type { RaftContext } from '../../../machines/raft/context.js';
import { activeConfiguration, applyChange } from '../../../machines/raft/membership.js';
import { initialProgress } from '../../../machines/raft/progress.js';
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';
import { memberOf } from '../../store/kv-steps.js';
import { must } from '../checks/failure.js';

const self = memberOf(1n, 'n1');
export const voters = [self, memberOf(2n, 'n2'), memberOf(3n, 'n3')] as const;

export const HEARTBEAT_TICKS = 2;

type Content = Entry extends infer Each ? (Each extends Entry ? Omit<Each, 'index' | 'term'> : never) : never;

export interface Weather {
  readonly until_ms: number;
  /** The time until a majority has answered is drawn from these. */
  readonly delays_ms: readonly number[];
  /** The probability that a proposal is rejected. */
  readonly rejects: number;
  /** The mean time for which a term lasts. */
  readonly term_ms: number;
  /** How long a slow turn of the event loop takes. */
  readonly turn_ms: number;
}

export class DrawnRaft {
  /** Each configuration that was ever appended, and when the last heartbeat was sent that a majority had answered. */
  readonly appended: (ConfigurationAt & { readonly confirmed_ms: number })[] = [];
  #configurations: readonly ConfigurationAt[] = [
    { index: index(0), configuration: { voters, learners: [], history: { removed: [], requests: [] } } },
  ];
  #term = term(0);
  #isServing = false;
  #commit = 0;
  #uncommitted: Entry[] = [];
  /** The last term that has a command. */
  #commanded = 0;
  readonly #reads = new Set<ReadId>();
  #ticks = 0;
  #round = 0;
  #answered = { round: 0, sent_ms: 0 };

  constructor(
    private readonly world: World,
    private readonly incarnation: Incarnation,
    private readonly system: System,
    private readonly weather: Weather,
    private readonly trace?: (what: string) => void,
  ) {}

  get terms(): number {
    return this.#term;
  }

  get committed(): readonly ConfigurationAt[] {
    return this.#configurations.filter((each) => each.index <= this.#commit);
  }

  /** What the other actors read of Raft. */
  getSnapshot(): { readonly context: Partial<RaftContext> } {
    const round = this.#answered.round as Round;
    const progress = { ...initialProgress(index(this.#commit + 1), 0), round };
    const context = {
      self: self.id,
      leader: this.#isServing ? self.id : null,
      hardState: { currentTerm: this.#term, votedFor: null, commitIndex: index(this.#commit) },
      configurations: this.#configurations,
      progress: new Map(voters.slice(1).map(({ id }) => [id, progress])),
      round: this.#round as Round,
      needsSnapshot: false,
      incomingSnapshot: null,
    };
    return { context };
  }

  send(event: RaftEvent): void {
    if (event.type === 'tick') this.#tick();
    if (event.type === 'clientRead') this.#read(event.id);
    if (event.type === 'transferLeadership') this.#stepDown();
    if (event.type === 'proposeConfChange') this.#proposeChange(event);
    if (event.type !== 'propose') return;
    const ids = event.batch.map(({ id }) => id);
    if (this.#rejects(event.term, ids)) return;
    const commands = event.batch.map(({ data }) => ({ kind: 'command', data: data.slice() }) as const);
    if (this.#commanded < this.#term) {
      const first = decodeCommand(commands[0]?.data as Uint8Array).operation.type;
      must(first === 'timeline.begin', 'each term begins a timeline before its first write', { first });
    }
    this.#commanded = this.#term;
    this.#accept(ids, commands);
  }

  /** The entries that are left of earlier terms are committed with this term's first, and applied some time later. */
  lead(): void {
    const { chance } = this.world;
    this.#term = term(this.#term + 1);
    this.#isServing = true;
    this.trace?.(`leader in term ${this.#term}`);
    const firstIndex = this.#append([{ kind: 'empty' }]);
    this.#report('leader');
    this.#emit({ type: 'startServing', term: this.#term, firstIndex });
    this.#laterInTerm(2 * this.weather.term_ms * chance.fraction(), () => this.#isFaulty && this.#stepDown());
  }

  get #isFaulty(): boolean {
    return this.world.now_ms() < this.weather.until_ms;
  }

  get #last(): number {
    return this.#commit + this.#uncommitted.length;
  }

  #emit(effect: Effect): void {
    dispatch(this.system, effect);
  }

  #report(role: 'leader' | 'follower'): void {
    const leader = role === 'leader' ? self.id : null;
    const configuration = activeConfiguration({ configurations: this.#configurations });
    const cause = { why: role === 'leader' ? 'electionWon' : 'quorumLost', by: null } as const;
    this.#emit({ type: 'reportStatus', role, cause, term: this.#term, leader, configuration });
  }

  #laterInTerm(delay_ms: number, then: () => unknown): void {
    const now = this.#term;
    this.incarnation.reachAfter(delay_ms, () => this.#isServing && this.#term === now && then());
  }

  #afterMajority(then: () => unknown): void {
    const { chance } = this.world;
    this.#laterInTerm(this.#isFaulty ? chance.pick(this.weather.delays_ms) * (0.5 + chance.fraction()) : 1, then);
  }

  #tick(): void {
    this.#ticks++;
    if (this.#ticks % HEARTBEAT_TICKS !== 0) return;
    this.#round++;
    const sent = { round: this.#round, sent_ms: this.world.now_ms() };
    this.#afterMajority(() => sent.round > this.#answered.round && (this.#answered = sent));
  }

  #read(id: ReadId): void {
    if (!this.#isServing) return this.#emit({ type: 'cancelReads', ids: [id] });
    const first = this.#uncommitted.findLast(({ kind }) => kind === 'empty');
    const at = index(first?.index ?? this.#commit);
    this.#reads.add(id);
    this.#afterMajority(() => this.#reads.delete(id) && this.#emit({ type: 'answerRead', id, index: at }));
  }

  #rejects(wanted: Term, ids: readonly ProposalId[]): boolean {
    const isLeading = this.#isServing && wanted === this.#term;
    if (isLeading && !(this.#isFaulty && this.world.chance.happens(this.weather.rejects))) return false;
    this.trace?.(`rejected ${ids.length} proposals`);
    const reason = this.world.chance.pick(['transferringLeadership', 'tooManyUncommitted'] as const);
    this.#emit({ type: 'rejectProposals', ids, reason: isLeading ? reason : 'notLeader' });
    return true;
  }

  #proposeChange({ id, term: wanted, change, history }: Extract<RaftEvent, { type: 'proposeConfChange' }>): void {
    const before = this.#configurations.at(-1) as ConfigurationAt;
    if (before.index > this.#commit)
      return this.#emit({ type: 'rejectProposals', ids: [id], reason: 'changeInProgress' });
    if (this.#rejects(wanted, [id])) return;
    const changed = applyChange(before.configuration, change) ?? before.configuration;
    const next = { index: index(this.#last + 1), configuration: { ...changed, ...(history && { history }) } };
    this.#configurations = [...this.#configurations, next];
    this.appended.push({ ...next, confirmed_ms: this.#answered.sent_ms });
    this.#accept([id], [{ kind: 'configuration', configuration: next.configuration }]);
  }

  #accept(ids: readonly ProposalId[], contents: readonly Content[]): void {
    this.#emit({ type: 'confirmAppended', term: this.#term, first: this.#append(contents), ids });
  }

  #append(contents: readonly Content[]) {
    const first = index(this.#last + 1);
    for (const content of contents)
      this.#uncommitted.push({ ...content, index: index(this.#last + 1), term: this.#term });
    const last = this.#last;
    this.#afterMajority(() => this.#commitUpTo(last));
    return first;
  }

  #commitUpTo(last: number): void {
    if (last <= this.#commit) return;
    const entries = this.#uncommitted.splice(0, last - this.#commit);
    this.#commit = last;
    this.#emit({ type: 'apply', entries });
  }

  #stepDown(): void {
    if (!this.#isServing) return;
    const { chance } = this.world;
    this.#isServing = false;
    const first = this.#uncommitted.findLastIndex(({ kind }) => kind === 'empty');
    const lost = this.#uncommitted.splice(chance.below(first + 1, this.#uncommitted.length + 1));
    this.#configurations = this.#configurations.filter((each) => each.index <= this.#last);
    this.trace?.(`deposed, and ${lost.length} entries are lost`);
    const ids = [...this.#reads];
    this.#reads.clear();
    this.#emit({ type: 'stopServing', term: this.#term });
    this.#emit({ type: 'cancelReads', ids });
    this.#report('follower');
    this.incarnation.reachAfter(chance.pick([1, 30, 300]), () => this.lead());
  }
}

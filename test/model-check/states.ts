/** The states of a whole cluster: the first one, the moves that each allows, and where a move leads. */
import { type MemberId, memberId } from '../../common/raft-types.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { type Bounds, boundsOf, type Configuration } from './configuration.js';
import { describe } from './fingerprint.js';
import type { Member } from './member.js';
import type { Delivery, Inbox } from './network.js';
import { checkStep, type History } from './properties.js';
import { playStart } from './start.js';
import { changesNothing, type Command, type Outcome, type Step, Steps } from './steps.js';
import { Table } from './table.js';

export interface State {
  /** Member 1 comes first, here and in `inboxes`. */
  readonly members: readonly Member[];
  readonly inboxes: readonly Inbox[];
  readonly history: History & { readonly number: number };
  /** How often each of the configuration's events may still happen. */
  readonly budget: readonly number[];
}

/** A step, and the position in the budget that pays for it. Deliveries and writes are free. */
export interface Move {
  readonly step: Step;
  readonly event?: number;
}

/** Is told of each step that is taken, with the messages that nobody had sent before. */
export type Listener = (step: Step, outcome: Outcome, firstSent: readonly Delivery[]) => void;

const positionOf = (id: MemberId): number => Number(id) - 1;

/** `timeout 2|3` stands for `timeout 2` and `timeout 3`. */
function commandsOf(event: string): readonly Command[] {
  const [verb, ids = '', ...rest] = event.split(' ');
  return ids.split('|').map((id) => ({ at: memberId(BigInt(id)), text: [verb, id, ...rest].join(' ') }));
}

/** A leader's clock ticks, and the timer of any other member runs out. A disk writes only what waits for it. */
function isPossible({ text }: Command, { isLeader, node }: Member): boolean {
  if (text.startsWith('tick')) return isLeader;
  if (text.startsWith('timeout') || text.startsWith('nominate')) return !isLeader;
  if (text.startsWith('write')) return node.jobs.length > 0;
  if (text.startsWith('report')) return node.reports.length > 0;
  return true;
}

function isWithin(bounds: Bounds, { term, isLeader, node }: Member): boolean {
  const { round = 0, campaign = 0 } = node.snapshot?.context ?? {};
  if (isLeader && round > bounds.rounds) return false;
  return term <= bounds.term && campaign <= bounds.campaigns && node.jobs.length + node.reports.length <= bounds.writes;
}

export class StateSpace {
  readonly #steps: Steps;
  readonly #bounds: Bounds;
  readonly #histories = new Table<State['history']>();
  readonly #commands: readonly (Move & { readonly step: Command })[];
  readonly #start: State;
  readonly #waitingAtStart: readonly Delivery[];

  constructor(configuration: Configuration, machine: RaftMachine) {
    const { cluster, history } = playStart(configuration, machine);
    const ids = [...cluster.nodes.keys()];
    const events = Object.keys(configuration.events);
    const diskWork = (configuration.slowDisks ?? []).flatMap((id) => [`write ${id} count=1`, `report ${id}`]);
    this.#steps = new Steps(configuration, cluster);
    this.#bounds = boundsOf(configuration);
    this.#commands = [
      ...diskWork.flatMap(commandsOf).map((step) => ({ step })),
      ...events.flatMap((text, event) => commandsOf(text).map((step) => ({ step, event }))),
    ];
    this.#waitingAtStart = this.#steps.deliveriesOf(cluster.network.messages);
    this.#start = {
      members: ids.map((id) => this.#steps.memberOf(cluster.save(id))),
      inboxes: ids.map((id) => this.#steps.emptyInbox(id)),
      history: this.#numbered(history),
      budget: Object.values(configuration.events),
    };
  }

  first(listener?: Listener): State {
    const inboxes = [...this.#start.inboxes];
    this.#respond(this.#start.members, inboxes, post(inboxes, this.#waitingAtStart), listener);
    return { ...this.#start, inboxes };
  }

  /** All that can happen next: any message arrives, a slow disk finishes a write, or an event uses its budget. */
  movesFrom({ members, inboxes, budget }: State): readonly Move[] {
    const moves: Move[] = [];
    for (const inbox of inboxes) for (const step of inbox.deliveries) moves.push({ step });
    for (const move of this.#commands) {
      const isPaid = move.event === undefined || budget[move.event] !== 0;
      if (isPaid && isPossible(move.step, members[positionOf(move.step.at)] as Member)) moves.push(move);
    }
    return moves;
  }

  /** The state after the move. Null if the move has no effect, or leaves the bounds. Throws a `Violation`. */
  after(state: State, { step, event }: Move, listener?: Listener): State | null {
    const position = positionOf(step.at);
    const outcome = this.#steps.outcome(state.members[position] as Member, step);
    if (changesNothing(outcome) && ('message' in step || outcome.sent.length === 0)) return null;
    if (!isWithin(this.#bounds, outcome.after)) return null;

    const members = state.members.with(position, outcome.after);
    const inboxes = [...state.inboxes];
    const firstSent = post(inboxes, outcome.sent);
    listener?.(step, outcome, firstSent);
    const history = checkStep(state.history, outcome);
    // The member has changed, so it may respond differently to its old messages.
    this.#respond(members, inboxes, [...firstSent, ...(inboxes[position] as Inbox).deliveries], listener);
    return {
      members,
      inboxes,
      history: history === state.history ? state.history : this.#numbered(history),
      budget: event === undefined ? state.budget : state.budget.with(event, (state.budget[event] as number) - 1),
    };
  }

  /**
   * Takes at once every delivery that changes nothing at its receiver, and posts the responses. That hides no
   * behaviour, since a response that is posted need never arrive. It saves a state for each subset of such responses.
   */
  #respond(members: readonly Member[], inboxes: Inbox[], pending: Delivery[], listener?: Listener): void {
    for (const delivery of pending) {
      const outcome = this.#steps.outcome(members[positionOf(delivery.at)] as Member, delivery);
      if (outcome.sent.length === 0 || !changesNothing(outcome)) continue;
      const firstSent = post(inboxes, outcome.sent);
      listener?.(delivery, outcome, firstSent);
      pending.push(...firstSent);
    }
  }

  #numbered({ leaders, committed, reads }: History): State['history'] {
    return this.#histories.get(describe([leaders, committed, reads]), (number) => ({
      leaders,
      committed,
      reads,
      number,
    }));
  }
}

/** Puts the messages into their inboxes. Returns those that were not there yet. */
function post(inboxes: Inbox[], deliveries: readonly Delivery[]): Delivery[] {
  const added: Delivery[] = [];
  for (const delivery of deliveries) {
    const position = positionOf(delivery.at);
    const inbox = inboxes[position] as Inbox;
    inboxes[position] = inbox.with(delivery);
    if (inboxes[position] !== inbox) added.push(delivery);
  }
  return added;
}

/**
 * What a step does to a member. The checker has no model of a node: it runs the step in the scenario player, on the
 * real chart. A step concerns one member and the chart is pure, so each outcome is computed once and then looked up.
 */
import type { MemberId } from '../../common/raft-types.js';
import { Cluster, type Handled, type Observer, type SavedNode } from '../../playground/player/cluster.js';
import { runCommand } from '../../playground/player/commands.js';
import type { Waiting } from '../../playground/player/network.js';
import type { Configuration } from './configuration.js';
import { fingerprintOf } from './fingerprint.js';
import { type LogEntry, logEntryOf, type Member, memberOf } from './member.js';
import { type Delivery, type Inbox, Mail } from './network.js';
import { Table } from './table.js';

/** A command of the scenario language, such as `timeout 2`, and the member that it concerns. */
export interface Command {
  readonly at: MemberId;
  readonly text: string;
}

export type Step = Command | Delivery;

export interface Outcome {
  readonly before: Member;
  readonly after: Member;
  readonly sent: readonly Delivery[];
  /** Each entry that it has applied, and the index that its state had before. */
  readonly applied: readonly { readonly entry: LogEntry; readonly onIndex: number }[];
  readonly askedReads: readonly number[];
  readonly answeredReads: readonly { readonly id: number; readonly index: number }[];
  readonly cancelledReads: readonly number[];
  /** The error that has stopped the member. */
  readonly error: string | null;
}

/** Collects what the player's nodes do. */
export class Recorder implements Observer {
  readonly events: Handled[] = [];
  readonly unsent: Waiting[] = [];

  handled(event: Handled): void {
    this.events.push(event);
  }

  lost(envelope: Waiting): void {
    this.unsent.push(envelope);
  }

  stepped(): void {}
}

/** The commands that complete a step. Unless a member's disk is slow, a step includes the writes that it causes. */
export function* pendingWork(configuration: Configuration, cluster: Cluster, id: MemberId): Generator<string> {
  if (configuration.slowDisks?.includes(Number(id))) return;
  const node = cluster.node(id);
  while (node.jobs.length > 0 || node.reports.length > 0) yield node.jobs.length > 0 ? `write ${id}` : `report ${id}`;
}

export class Steps {
  readonly #members = new Table<Member>();
  readonly #mail = new Table<Mail>();
  /** By the number of the member's state. */
  readonly #outcomes: Map<Step, Outcome>[] = [];

  /** `start` is the cluster after the configuration's start. Its partitions and stopped nodes stay as they are. */
  constructor(
    private readonly configuration: Configuration,
    private readonly start: Cluster,
  ) {}

  memberOf(node: SavedNode): Member {
    return this.#members.get(fingerprintOf(node), (number) => memberOf(node, number));
  }

  emptyInbox(id: MemberId): Inbox {
    return this.#mailOf(id).emptyInbox;
  }

  /** The messages that can reach their receivers. */
  deliveriesOf(envelopes: readonly Waiting[]): readonly Delivery[] {
    const { network, nodes } = this.start;
    return envelopes
      .filter(({ from, to }) => network.connects(from, to) && nodes.get(to)?.actor !== null)
      .filter(({ message }) => message.type !== 'preVote' || this.configuration.preVotes === true)
      .map(({ to, message }) => this.#mailOf(to).deliveryOf(message));
  }

  outcome(member: Member, step: Step): Outcome {
    const known = (this.#outcomes[member.number] ??= new Map());
    let outcome = known.get(step);
    if (outcome === undefined) {
      outcome = this.#run(member, step);
      known.set(step, outcome);
    }
    return outcome;
  }

  /** Plays the step in a cluster of this member alone. That cluster loses every message, so the recorder gets them. */
  #run(before: Member, step: Step): Outcome {
    const { machine, settings } = this.start;
    const recorder = new Recorder();
    const cluster = new Cluster(machine, settings, recorder);
    const run = (command: string): void => runCommand({ machine, cluster }, command);
    try {
      cluster.restore(before.node);
      if ('message' in step) cluster.send(step.at, step.message, 'receives');
      else run(step.text);
      for (const command of pendingWork(this.configuration, cluster, step.at)) run(command);
    } catch (error) {
      return { ...outcomeOf(before, before, []), error: (error as Error).message };
    }
    const after = this.memberOf(cluster.save(step.at));
    return outcomeOf(before, after, recorder.events, this.deliveriesOf(recorder.unsent));
  }

  #mailOf(id: MemberId): Mail {
    return this.#mail.get(`${id}`, () => new Mail(id));
  }
}

export function outcomeOf(
  before: Member,
  after: Member,
  events: readonly Handled[],
  sent: readonly Delivery[] = [],
): Outcome {
  const effects = events.flatMap((handled) => handled.effects);
  return {
    before,
    after,
    sent,
    applied: appliedIn(events, before.applied.index),
    askedReads: events.flatMap(({ event }) => (event.type === 'clientRead' ? [event.id] : [])),
    answeredReads: effects.filter((effect) => effect.type === 'answerRead'),
    cancelledReads: effects.flatMap((effect) => (effect.type === 'cancelReads' ? effect.ids : [])),
    error: null,
  };
}

function appliedIn(events: readonly Handled[], firstIndex: number): Outcome['applied'] {
  const applied = [];
  let onIndex = firstIndex;
  for (const { event, effects } of events) {
    if (event.type === 'snapshot.installed') onIndex = event.lastIncluded.index;
    for (const entry of effects.flatMap((effect) => (effect.type === 'apply' ? effect.entries : []))) {
      applied.push({ entry: logEntryOf(entry), onIndex });
      onIndex = entry.index;
    }
  }
  return applied;
}

/** The member only responds, and stays as it was: it rejects a request, answers a heartbeat, or ignores a message. */
export const changesNothing = (outcome: Outcome): boolean =>
  outcome.after === outcome.before &&
  outcome.error === null &&
  outcome.answeredReads.length === 0 &&
  outcome.applied.length === 0;

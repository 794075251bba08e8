/** Plays a script and records each step. A reader can leave the script at any step with commands of their own. */
import { raftChart } from '../../machines/raft/raft.machine.js';
import { type Request, requestsAfter } from './client.js';
import { Cluster, type Handled, type Observer } from './cluster.js';
import { runCommand, type Scene } from './commands.js';
import type { Waiting } from './network.js';
import type { Block } from './scenario.js';
import { type ClusterView, viewOf } from './view.js';

interface Move {
  /** One command, or several that `; ` joins into one step. */
  readonly command: string;
  /** The script's last comment. Null for a command of the reader. */
  readonly narration: string | null;
}

export interface Step extends ClusterView {
  readonly move: Move;
  /** The step has made a new cluster, so it does not follow from the step before it. */
  readonly isStart: boolean;
  /** Ticks without an effect are left out. */
  readonly events: readonly Handled[];
  /** The messages that the network has lost in this step. */
  readonly lost: readonly Waiting[];
  /** All requests of the clients so far. */
  readonly requests: readonly Request[];
}

/** These commands take one step for each message or write, unless they are joined. Any other command is one step. */
const stepwise = /^(stabilize|deliver|write|report)\b[^;]*$/;
/** These commands print what a step's view shows anyway. */
const printing = /^(status|log|messages)\b/;
const interruption = new Error('the reader left the command here');

export class Playthrough {
  steps: Step[] = [];
  private events: Handled[] = [];
  private lost: Waiting[] = [];
  private stepped = (): void => undefined;
  private readonly observer: Observer = {
    handled: (handled) => {
      if (handled.event.type !== 'tick' || handled.effects.length > 0) this.events.push(handled);
    },
    lost: (envelope) => this.lost.push(envelope),
    stepped: () => this.stepped(),
  };
  private readonly scene: Scene;

  constructor(blocks: readonly Block[], machine = raftChart) {
    this.scene = { machine, cluster: new Cluster(machine), observer: this.observer };
    let narration = '';
    let unshown: string[] = [];
    for (const { comment, commands } of blocks) {
      unshown.push(...comment.map((line) => line.replace(/^#\s*/, '')));
      for (const command of commands) {
        if (unshown.length > 0) narration = unshown.join(' ');
        else if (printing.test(command)) continue;
        unshown = [];
        this.run({ command, narration });
      }
    }
  }

  /** Runs a command after the step `at`, in place of all later steps. A command that fails adds no step. */
  act(at: number, command: string): void {
    if (at < this.steps.length - 1) this.rewind(at);
    try {
      this.run({ command, narration: null });
    } catch (error) {
      this.rewind(at);
      throw error;
    }
  }

  /** Replays the moves up to step `at`, from the one that creates the cluster. The charts are deterministic. */
  private rewind(at: number): void {
    const lastSteps = new Map(this.steps.slice(0, at + 1).map(({ move }, i) => [move, i]));
    this.steps = [];
    this.events = [];
    this.lost = [];
    for (const [move, last] of lastSteps) this.run(move, last);
  }

  /** Stops in the middle of a stepwise command when it has recorded `lastStep`. */
  private run(move: Move, lastStep = Infinity): void {
    const stepsBefore = this.steps.length;
    this.stepped = () => {
      if (!stepwise.test(move.command)) return;
      this.record(move);
      if (this.steps.length > lastStep) throw interruption;
    };
    try {
      for (const command of move.command.split('; ')) runCommand(this.scene, command);
    } catch (error) {
      if (error !== interruption) throw error;
    }
    this.scene.cluster.takeLines();
    if (this.steps.length === stepsBefore) this.record(move);
  }

  private record(move: Move): void {
    const view = viewOf(this.scene.cluster);
    const isStart = move.command.startsWith('nodes');
    const events = this.events.splice(0);
    const lost = this.lost.splice(0);
    const earlier = isStart ? [] : (this.steps.at(-1)?.requests ?? []);
    const requests = requestsAfter(earlier, events, view.members);
    this.steps.push({ ...view, move, isStart, events, lost: isStart ? [] : lost, requests });
  }
}

/**
 * The last change of role up to the step `at`, with all members that made it in that step and still have the role.
 * Undefined if no member has, or the change was in an earlier part of the script.
 */
export function lastRoleChange({ steps }: Playthrough, at: number) {
  const now = steps[at];
  const part = steps.slice(0, at + 1).filter(({ move, isStart }) => !isStart && move.narration === now?.move.narration);
  const changesOf = ({ events }: Step) =>
    events.flatMap(({ by, roleChanges }) => roleChanges.map((change) => ({ by, change })));
  const changes = part.map(changesOf).findLast(({ length }) => length > 0) ?? [];
  const last = changes.at(-1)?.change;
  const alike = changes.filter(({ change }) => change.from === last?.from && change.label === last.label);
  const members = now?.members.filter(({ id, role }) => role === last?.to && alike.some(({ by }) => by === id)) ?? [];
  return last === undefined || members.length === 0 ? undefined : { ...last, by: members.map(({ id }) => id) };
}

/** Plays a scenario and records each step. A reader can leave the scenario at any step with commands of their own. */
import type { MemberId, RaftEvent } from '../../common/raft-types.js';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { Cluster, type Observer } from './cluster.js';
import { stateName } from './format.js';
import { type Block, runCommand, type Scene } from './scenario.js';
import { type ClusterView, viewOf } from './view.js';

export interface Handled {
  readonly by: MemberId;
  readonly event: RaftEvent;
  readonly lines: readonly string[];
  /** The chart's state after the event. */
  readonly state: string;
}

interface Move {
  readonly command: string;
  /** The scenario's last comment. Null for a command of the reader. */
  readonly narration: string | null;
}

export interface Step extends ClusterView {
  readonly move: Move;
  readonly events: readonly Handled[];
}

/** These commands take one step for each message or write. Any other command is one step. */
const stepwise = /^(stabilize|deliver|write|report)\b/;
/** These commands print what a step's view shows anyway. */
const printing = /^(status|log|messages)\b/;
const interruption = new Error('the reader left the command here');

export class Session {
  steps: Step[] = [];
  private events: Handled[] = [];
  private stepped = (): void => undefined;
  private readonly observer: Observer = {
    handled: ({ id, actor }, event, lines) => {
      if (event.type === 'tick' && lines.length === 1) return;
      this.events.push({ by: id, event, lines, state: stateName(actor?.getSnapshot().value ?? '') });
    },
    stepped: () => this.stepped(),
  };
  private readonly scene: Scene = { machine: raftChart, cluster: new Cluster(raftChart), observer: this.observer };

  constructor(blocks: readonly Block[]) {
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

  /** The charts are deterministic, so the same commands lead to the same state. The first command makes the cluster. */
  private rewind(at: number): void {
    const lastSteps = new Map(this.steps.slice(0, at + 1).map(({ move }, i) => [move, i]));
    this.steps = [];
    this.events = [];
    for (const [move, last] of lastSteps) this.run(move, last);
  }

  private run(move: Move, lastStep = Infinity): void {
    const before = this.steps.length;
    const record = () => this.steps.push({ ...viewOf(this.scene.cluster), move, events: this.events.splice(0) });
    this.stepped = () => {
      if (!stepwise.test(move.command)) return;
      record();
      if (this.steps.length > lastStep) throw interruption;
    };
    try {
      runCommand(this.scene, move.command);
    } catch (error) {
      if (error !== interruption) throw error;
    }
    this.scene.cluster.takeLines();
    if (this.steps.length === before) record();
  }
}

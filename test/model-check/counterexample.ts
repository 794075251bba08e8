/** Writes the trace of a search as a scenario, by playing its steps in a whole cluster of the scenario player. */
import { Cluster } from '../../playground/player/cluster.js';
import { runCommand, type Scene } from '../../playground/player/commands.js';
import type { Waiting } from '../../playground/player/network.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { type Block, play, print } from '../../playground/player/scenario.js';
import { type Configuration, startOf } from './configuration.js';
import { describe, fingerprintOf } from './fingerprint.js';
import type { Delivery } from './network.js';
import { asViolation } from './properties.js';
import type { Result } from './search.js';
import type { Listener } from './states.js';
import { changesNothing, type Outcome, pendingWork, type Step } from './steps.js';

interface Taken {
  readonly step: Step;
  readonly outcome: Outcome;
}

export function scenarioOf(configuration: Configuration, machine: RaftMachine, result: Result): string {
  const script = new Script(machine);
  for (const { comment, commands } of startOf(configuration)) {
    script.begin(comment.length > 0 ? comment : [`# A counterexample in the configuration "${configuration.name}".`]);
    for (const command of commands) script.run(command.startsWith('nodes') ? command : `quietly ${command}`);
  }
  const steps = stepsOf(result);
  for (const [i, taken] of steps.entries()) {
    script.begin(i === 0 ? ['# The checker has chosen the steps from here on.'] : []);
    playStep(configuration, script, taken, steps.slice(i + 1));
  }
  const verdict = result.violation?.message ?? 'No property is violated';
  const ending = { comment: [`# ${verdict}.`], commands: ['status', 'log'], expected: '' };
  const blocks = [...script.blocks.filter(({ commands }) => commands.length > 0), ending];
  return print(play(blocks, machine).blocks);
}

/** The moves of the trace, and between them the responses that it needs, which the search did not count as steps. */
function stepsOf({ space, trace }: Result): readonly Taken[] {
  if (space === null) return [];
  const all: (Taken & { readonly firstSent: readonly Delivery[] })[] = [];
  const listener: Listener = (step, outcome, firstSent) => all.push({ step, outcome, firstSent });
  try {
    let state = space.first(listener);
    for (const move of trace) state = space.after(state, move, listener) ?? state;
  } catch (error) {
    // The last move may be the violation.
    asViolation(error);
  }
  const needed: Taken[] = [];
  for (const { step, outcome, firstSent } of all.reverse()) {
    const isResponse = 'message' in step && changesNothing(outcome);
    const isUsed = firstSent.some((delivery) => needed.some((later) => later.step === delivery));
    if (!isResponse || isUsed) needed.unshift({ step, outcome });
  }
  return needed;
}

const carries = (envelope: Waiting, step: Step): boolean =>
  'message' in step && envelope.to === step.at && describe(envelope.message) === describe(step.message);

function playStep(
  configuration: Configuration,
  script: Script,
  { step, outcome }: Taken,
  later: readonly Taken[],
): void {
  const { cluster } = script;
  const earlier = [...cluster.network.messages];
  const isRepeated = later.some((taken) => taken.step === step);
  script.run('message' in step ? `${isRepeated ? 'repeat' : 'deliver'} ${selectorOf(cluster, step)}` : step.text);
  for (const command of pendingWork(configuration, cluster, step.at)) {
    if (script.hasFailed) break;
    script.run(command);
  }
  if (outcome.error === null && fingerprintOf(cluster.save(step.at)) !== fingerprintOf(outcome.after.node)) {
    throw new Error(`member ${step.at} behaves differently in the player: fingerprint.ts omits a field that is read`);
  }
  if (later.length === 0) return;

  const isUnused = (envelope: Waiting): boolean => !later.some((taken) => carries(envelope, taken.step));
  const sent = cluster.network.messages.filter((envelope) => !earlier.includes(envelope));
  for (const type of new Set(sent.map(({ message }) => message.type))) {
    const alike = cluster.network.messages.filter(({ from, message }) => from === step.at && message.type === type);
    const receivers = [...new Set(alike.map(({ to }) => to))];
    const spared = receivers.filter((id) => alike.filter(({ to }) => to === id).every(isUnused));
    if (spared.length > 0) script.run(`drop ${spared.join(' ')} from=${step.at} type=${type}`);
  }
}

/** Names a message by its receiver, sender and type, or by its position if several such messages wait. */
function selectorOf({ network }: Cluster, delivery: Delivery): string {
  const { from, type } = delivery.message;
  const alike = network.messages.filter(
    (each) => each.to === delivery.at && each.from === from && each.message.type === type,
  );
  if (alike.length === 1) return `${delivery.at} from=${from} type=${type}`;
  return `position=${network.messages.findIndex((envelope) => carries(envelope, delivery))}`;
}

/** Runs commands and writes them down, up to the first one that fails. */
class Script {
  readonly #blocks: (Block & { readonly commands: string[] })[] = [];
  readonly #scene: Scene;
  #hasFailed = false;

  constructor(machine: RaftMachine) {
    this.#scene = { machine, cluster: new Cluster(machine) };
  }

  get blocks(): readonly Block[] {
    return this.#blocks;
  }

  get cluster(): Cluster {
    return this.#scene.cluster;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  begin(comment: readonly string[]): void {
    this.#blocks.push({ comment, commands: [], expected: '' });
  }

  run(command: string): void {
    if (this.#hasFailed) return;
    try {
      runCommand(this.#scene, command);
    } catch {
      this.#hasFailed = true;
    }
    this.#blocks.at(-1)?.commands.push(this.#hasFailed ? `try ${command}` : command);
  }
}

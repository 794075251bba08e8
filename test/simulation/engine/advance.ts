/** Lets the virtual time of a run pass, until a check fails. */
import type { World } from '../../../test-kit/testing/simulated/world.js';
import { must, type SimulationFailure } from '../checks/failure.js';
import { settled } from './globals.js';

interface Run {
  readonly world: World;
  readonly failure: SimulationFailure | null;
}

/** Ten times what the busiest moments take. */
const STEPS_IN_100_MS_MAX = 30_000;

/** Runs the world; after each thing that happened, every promise that can settle does. */
export async function advance(run: Run, until_ms: number): Promise<void> {
  const { world } = run;
  let since = { ms: world.now_ms(), steps: world.steps };
  while (run.failure === null && world.step(until_ms)) {
    await settled();
    if (world.now_ms() > since.ms + 100) since = { ms: world.now_ms(), steps: world.steps };
    must(world.steps - since.steps < STEPS_IN_100_MS_MAX, 'nothing spins', since);
  }
  if (run.failure !== null) throw run.failure;
}

/** Lets the world go on until it holds, and says whether it did in time. */
export async function comesTo(run: Run, holds: () => boolean, within_ms: number, every_ms = 250): Promise<boolean> {
  const { world } = run;
  const until_ms = world.now_ms() + within_ms;
  do await advance(run, world.now_ms() + every_ms);
  while (!holds() && world.now_ms() < until_ms);
  return holds();
}

/** Chooses a cluster's seed, and prints it when a test fails. */
import { randomInt } from 'node:crypto';
import { wholeNumberOf } from './arguments.js';

const VARIABLE = 'QUORATE_TEST_SEED';
export const SEED_MAX = 2 ** 32 - 1;

/** All clusters of a process share it, so that a test repeats with or without the tests before it. */
const drawn = randomInt(SEED_MAX);
/** The ways to repeat this process's clusters. */
const reported = new Set<string>();
/** The clusters that are not closed. A test that hangs leaves one. */
export const clusters = { open: 0 };

export const seedOf = (what: string, value: unknown): number => wholeNumberOf(what, value, 0, SEED_MAX);

export function defaultSeed(): number {
  const text = process.env[VARIABLE]?.trim() ?? '';
  return text === '' ? drawn : seedOf(VARIABLE, /^\d+$/.test(text) ? Number(text) : text);
}

interface VitestGlobals {
  readonly __vitest_worker__?: {
    readonly current?: { readonly concurrent?: boolean; readonly context?: { onTestFailed?(run: () => void): void } };
  };
}

const print = (line: string): void => void process.stderr.write(`quorate/testing: ${line}\n`);
const printRepeat = (how: string): void => print(`repeat this run with ${how}`);

/**
 * A failed assertion never passes through the cluster, so this relies on the runner or on the exit code. `isGiven`: the
 * test chose the seed itself.
 */
export function printSeedOnFailure(seed: number, isGiven: boolean): void {
  const how = isGiven ? `{ seed: ${seed} }` : `${VARIABLE}=${seed}`;
  const test = (globalThis as VitestGlobals).__vitest_worker__?.current;
  if (test?.context?.onTestFailed !== undefined && test.concurrent !== true) {
    return test.context.onTestFailed(() => printRepeat(how));
  }
  // These runners' workers have no exit code of their own, so a seed that the test cannot show is printed beforehand.
  if (['VITEST', 'JEST_WORKER_ID', 'MOCHA_WORKER_ID'].some((name) => name in process.env)) {
    if (!isGiven && !reported.has(how)) printRepeat(how);
  } else if (reported.size === 0) process.once('exit', printAtExit);
  reported.delete(how);
  reported.add(how);
}

function printAtExit(code: number): void {
  if (code === 0 && Number(process.exitCode ?? 0) === 0) return;
  if (clusters.open > 0) {
    print('if a test hung, it may be waiting for simulated time to pass, as for a lease to expire: use until()');
  }
  const all = [...reported];
  // A loop over seeds ends with the one that failed.
  const lastGiven = all.findLast((how) => !how.startsWith(VARIABLE));
  for (const how of all) {
    if (how.startsWith(VARIABLE)) printRepeat(how);
    else if (how === lastGiven) print(`the last seed given as an option was ${how}`);
  }
}

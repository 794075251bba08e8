/** Runs a variant seed by seed until the check that it names fails. */
import type { Variant } from './all-variants.js';
import { isCaughtBy } from './broken-variant.js';
import { runCluster } from '../engine/cluster-run.js';
import type { SimulationFailure } from '../checks/failure.js';
import { runRaft } from '../engine/raft-run.js';
import { runPrograms } from '../programs/run.js';
import { clientWith } from './slips/plant-slip.js';

export interface Catch {
  readonly variant: Variant;
  /** Null if its check caught it. Otherwise what happened instead. */
  readonly miss: string | null;
  /** The seed that caught it, or the highest one tried. */
  readonly seed: number;
}

const faulty_ms = 8_000;

async function run(seed: number, variant: Variant): Promise<SimulationFailure | null> {
  if (variant.level === 'client') return variant.play();
  if (variant.level === 'programs')
    return (await runPrograms(seed, { quorate: await clientWith(variant), uses: variant.uses })).failure;
  if (variant.play !== undefined) return variant.play(seed, variant.twist as never);
  const kinds = variant.kinds === undefined ? {} : { kinds: variant.kinds };
  if (variant.level === 'raft') return (await runRaft(seed, { faulty_ms, twist: variant.twist, ...kinds })).failure;
  const { focus, twist } = variant;
  if (focus !== undefined) return (await runCluster(seed, { focus, twist })).failure;
  const clients = variant.clients === undefined ? {} : { clients: variant.clients };
  const { sessions = 0, users = false } = variant;
  return (await runCluster(seed, { faulty_ms, twist, sessions, users, ...kinds, ...clients })).failure;
}

/** Tries `first`, then the variant's other seeds in order. A seed on which something else fails does not count. */
export async function hunt(variant: Variant, first = 1): Promise<Catch> {
  const seeds = Array.from({ length: variant.seeds }, (_, i) => i + 1);
  let other: string | undefined;
  for (const seed of new Set([first, ...seeds])) {
    const failure = await run(seed, variant);
    if (failure === null) continue;
    if (isCaughtBy(variant, failure)) return { variant, miss: null, seed };
    other ??= `seed ${seed} ended with ${failure.message}`;
  }
  const miss = `not caught by "${String(variant.check)}" up to seed ${variant.seeds}: ${other ?? 'nothing failed'}`;
  return { variant, miss, seed: variant.seeds };
}

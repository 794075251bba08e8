/** A single node with many keys: how fast transactions fill it, and how long it takes to start. */
import { join } from 'node:path';
import { directoryOnDisk } from '../support/directories.js';
import { attempt, log } from './attempts.js';
import { writeSeedFile } from './backup/seed-file.js';
import { restoreEtcd, restoreQuorate } from './backup/systems.js';
import { median } from './measure.js';
import type { BenchOptions } from './options.js';
import { type Figure, perform, type System } from './system.js';
import { FILL_KEYS_PER_TXN, keyAt } from './tasks.js';

const VALUE_BYTES = 100;
const BULK_CALLERS = 12;
/** A prime, so that its multiples reach every key once. */
const STRIDE = 179_424_673n;

/** Transactions a second. */
export async function benchBulk(system: System, keys: number): Promise<Figure> {
  const cluster = await system.start(1);
  try {
    const task = { mode: 'fill', keys, value_bytes: VALUE_BYTES, callers: BULK_CALLERS } as const;
    const { seconds } = await perform(system, cluster, task);
    return { system: system.name, value: keys / FILL_KEYS_PER_TXN / seconds };
  } finally {
    await cluster.stop();
  }
}

/** Median milliseconds. Revisions are not in the order of the keys, which would make an index cheap to build. */
export async function benchStart(systems: readonly System[], options: BenchOptions): Promise<Figure[]> {
  const directory = directoryOnDisk();
  const [seed, keys] = [join(directory, 'seed.db'), options.start_keys];
  await writeSeedFile(seed, keys, VALUE_BYTES, (index) => keyAt(Number((BigInt(index) * STRIDE) % BigInt(keys))));
  const figures: Figure[] = [];
  for (const system of systems) {
    await attempt(`${system.name}: start`, async () => figures.push(await measureStarts(system, seed, options)));
  }
  return figures;
}

async function measureStarts({ name }: System, seed: string, { start_keys, restarts }: BenchOptions): Promise<Figure> {
  const node = await (name === 'etcd' ? restoreEtcd : restoreQuorate)(seed, 1);
  try {
    log(`${name} first start after the restore, not counted: ${Math.round(performance.now() - node.restored_ms)} ms`);
    const [taken_ms, last] = [[] as number[], keyAt(start_keys - 1)];
    while (taken_ms.length < restarts) {
      await node.stopMember('n1');
      const began_ms = performance.now();
      await node.startMember('n1');
      if (!(await node.read(last)).found) throw new Error(`${last} is missing after a start`);
      taken_ms.push(performance.now() - began_ms);
      log(`${name} start with ${start_keys} keys: ${Math.round(taken_ms.at(-1) ?? 0)} ms`);
    }
    return { system: name, value: median(taken_ms) };
  } finally {
    await node.stop();
  }
}

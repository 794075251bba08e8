/** The calls of our own functions for one put, in three members and a client in memory, and their recorded budget. */
import { readFileSync, writeFileSync } from 'node:fs';
import { startCounting, sumOf } from './counter.js';

export interface PutCalls {
  readonly total: number;
  /** By file and name. The anonymous functions of a file count as one. */
  readonly functions: Readonly<Record<string, number>>;
}

const PUTS = 100;
const KEYS = 20;
const VALUE = 'v'.repeat(256);
const TOLERANCE = 0.05;
const LISTED_MAX = 15;
const RECORD = 'npm run build && node dist/test/bench/calls/main.js';

const built = new URL('../../../', import.meta.url).href;
const budgetFile = new URL('../test/bench/calls/budget.json', built);
/** These stand in for NATS, RocksDB, the disk and the clock, or drive the puts. */
const notProduct = /^(test|test-kit|transport\/memory)\/|^store\/engine\/memory-/;

export const readBudget = (): PutCalls => JSON.parse(readFileSync(budgetFile, 'utf8')) as PutCalls;

export const writeBudget = (calls: PutCalls): void =>
  writeFileSync(budgetFile, `${JSON.stringify(calls, undefined, 2)}\n`);

/** One caller overwrites keys. The seed is fixed and the time is simulated, so every run gives the same counts. */
export async function countPut(): Promise<PutCalls> {
  const takeCounts = await startCounting();
  const { testCluster } = await import('../../../test-kit/testing/index.js');
  const cluster = await testCluster({ seed: 1 });
  try {
    const client = await cluster.client();
    const put = async (count: number): Promise<void> => {
      for (let at = 0; at < count; at++) await client.kv.put(`key/${at % KEYS}`, VALUE);
      await cluster.settle();
    };
    await put(KEYS);
    await takeCounts();
    await put(PUTS);
    const own = (await takeCounts()).filter(({ url }) => url.startsWith(built) && !notProduct.test(pathOf(url)));
    const byFunction = new Map<string, number>();
    for (const { url, name, calls } of own) {
      const id = `${pathOf(url)} ${name || '(anonymous)'}`;
      byFunction.set(id, (byFunction.get(id) ?? 0) + calls);
    }
    const functions = [...byFunction]
      .map(([id, calls]) => [id, Math.round(calls / PUTS)] as const)
      .filter(([, calls]) => calls > 0)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    return { total: Math.round(sumOf(own) / PUTS), functions: Object.fromEntries(functions) };
  } finally {
    await cluster.close();
  }
}

const pathOf = (url: string): string => url.slice(built.length).replace(/\.js$/, '.ts');

/** Why these counts break the budget, or null. */
export function breachOf(counted: PutCalls, budget: PutCalls): string | null {
  if (counted.total <= budget.total * (1 + TOLERANCE)) return null;
  const grown = Object.entries(counted.functions)
    .map(([id, calls]) => ({ id, calls, before: budget.functions[id] ?? 0 }))
    .filter(({ calls, before }) => calls > before)
    .sort((a, b) => b.calls - b.before - (a.calls - a.before))
    .slice(0, LISTED_MAX);
  return [
    `A put makes ${counted.total} calls, more than ${100 * TOLERANCE} % above its budget of ${budget.total}.`,
    'These functions grew most:',
    ...grown.map(({ id, calls, before }) => `  ${id}: from ${before} to ${calls}`),
    'Remove work that a put does not need. If it needs all of it, raise the budget, and say why in the commit:',
    `  ${RECORD}`,
  ].join('\n');
}

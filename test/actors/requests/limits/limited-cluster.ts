/** A cluster in memory with the rules of a limits file, which runs in its own time. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createClient, openConnection } from '../../../../client/client.js';
import type { ServerOptions } from '../../../../client/connection/server-options.js';
import { LimitRules, type LimitValues } from '../../../../common/api/limit-rules.js';
import { startMemoryCluster } from '../../../../test-kit/testing/memory-cluster.js';

type Given = Record<string, LimitValues>;

export const rulesFrom = (given: Given): LimitRules =>
  new LimitRules(
    Object.entries(given).map(([pattern, values]) => ({
      kind: pattern.includes('/') ? 'prefix' : 'user',
      pattern,
      values,
    })),
  );

export async function start(
  t: TestContext,
  given: Given,
  options: Partial<Parameters<typeof startMemoryCluster>[0]> = {},
) {
  const limits = { rules: rulesFrom(given), error: '' };
  const cluster = await startMemoryCluster({ members: 1, seed: 1, limits, ...options });
  t.after(() => cluster.close());
  const run = async <T>(work: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    assert.ok(await cluster.until(() => isOver, 300_000));
    return work;
  };
  let clients = 0;
  const open = async (username?: string, server?: ServerOptions) => {
    const { link, clock, random } = cluster.connect(`client${clients++}`);
    const login = username === undefined ? {} : { username, userPassword: 'secret' };
    const connection = await run(openConnection({ clock, random, ...login }, () => Promise.resolve(link), server));
    return { ...createClient(connection), connection, link };
  };
  /** Makes the calls at once, and counts those that succeed. */
  const served = async (count: number, call: (n: number) => Promise<unknown>): Promise<number> => {
    const ends = await run(Promise.allSettled(Array.from({ length: count }, (_, n) => call(n))));
    return ends.filter(({ status }) => status === 'fulfilled').length;
  };
  const setRules = (next: Given): void => void (limits.rules = rulesFrom(next));
  return { cluster, run, open, served, setRules, client: await open() };
}

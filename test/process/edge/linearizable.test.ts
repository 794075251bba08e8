/** Clients use members and replicas at once, while the link flaps. `HISTORY=FILE` keeps the history for porcupine. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { isRead } from '../../simulation/checks/model.js';
import { buildReleased, releasedIsMissing } from '../faults/released-build.js';
import { startChaosClients } from '../support/chaos-clients.js';
import { historyLines } from '../support/chaos-history.js';
import { judge } from '../support/chaos-judge.js';
import { leaderOf } from '../support/cluster.js';
import { startSites } from './sites.js';

test('a slow and flapping link, a killed replica and a killed leader leave a linearizable history', async (t) => {
  const released = releasedIsMissing ? undefined : await buildReleased('9a41aaf1');
  const sites = await startSites({ program: (name) => (name === 'n3' ? released?.program : undefined) });
  t.after(sites.stop);
  const { cluster, link, leaf } = sites;
  const center = await sites.connect();
  const [whole, part] = [await sites.replica('whole'), await sites.replica('part', '--prefix=a', '--prefix=c')];
  await Promise.all([whole.start(), part.start()]);
  const places = ['whole', 'part'].map((replica) => ({ replica, servers: [leaf.url] }));
  const plan = { ...cluster, places, connections: 3, callers: 3, pause_ms: 20 };
  const clients = await startChaosClients(plan, createChance(1));
  const allAreAnswered = (from: number, onlyReads: boolean): boolean => {
    const calls = clients.history
      .slice(from)
      .filter(({ input, answered }) => answered && (!onlyReads || isRead(input)));
    return new Set(calls.map(({ client }) => client)).size === plan.connections * plan.callers;
  };
  // A client may draw many writes before its next read, so the time limit is for each round of calls.
  const everyoneWorks = async (): Promise<void> => {
    const from = clients.history.length;
    for (let round = 0; !allAreAnswered(from, true); round++) {
      assert.ok(round < 100, 'all clients have read');
      const next = clients.history.length;
      await whole.until('all clients have an answer', () => allAreAnswered(next, false));
    }
  };
  try {
    link.delay_ms = 15;
    await everyoneWorks();
    for (const fault of ['cut', 'stall', 'cut'] as const) {
      link[fault]();
      for (let write = 0; write < 20; write++) await clients.oneWrites();
      link.mend();
      await everyoneWorks();
    }
    await whole.kill();
    await whole.start();
    await everyoneWorks();
    const leader = await leaderOf(center, cluster.names);
    await cluster.kill(leader);
    await cluster.start(leader);
    await everyoneWorks();
  } finally {
    await clients.stop();
  }
  const wrong = await judge(center, clients, cluster.names);
  if (process.env['HISTORY']) writeFileSync(process.env['HISTORY'], historyLines(clients.history));
  t.diagnostic(`${clients.history.length} calls, ${clients.failures.length} failed`);
  assert.deepEqual(wrong, []);
});

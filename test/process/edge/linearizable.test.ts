/** Clients use members and replicas at once, while the link flaps. `HISTORY=FILE` keeps the history for porcupine. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { isRead } from '../../simulation/checks/model.js';
import { KeyCallers } from '../chaos/callers/keys.js';
import { performOverNats } from '../chaos/callers/keys-over-nats.js';
import { breachesOf } from '../chaos/checks/all.js';
import { historyAlone } from '../chaos/checks/linearizable.js';
import { historyLines } from '../chaos/history-file.js';
import { Ledger } from '../chaos/ledger.js';
import { emptyRecord } from '../chaos/record.js';
import { loadReleased, releasedIsMissing } from '../faults/released-build.js';
import { leaderOf } from '../support/cluster.js';
import { startHubAndLeaf } from './hub-and-leaf.js';

test('a slow and flapping link, a killed replica and a killed leader leave a linearizable history', async (t) => {
  const released = releasedIsMissing ? undefined : await loadReleased();
  const sites = await startHubAndLeaf({ program: (name) => (name === 'n3' ? released?.program : undefined) });
  t.after(sites.stop);
  const { cluster, link } = sites;
  const center = await sites.connect();
  const [whole, part] = [await sites.replica('whole'), await sites.replica('part', '--prefix=a', '--prefix=c')];
  await Promise.all([whole.start(), part.start()]);
  const empty = emptyRecord(1);
  const record = { ...empty, keys: { ...empty.keys, prefix: '' } };
  const { history, failures } = record.keys;
  const ledger = new Ledger(center, record);
  const callers = new KeyCallers(record.keys);
  const chance = createChance(1);
  const ending = new AbortController();
  const running: Promise<void>[] = [];
  for (const replica of ['whole', 'part', undefined]) {
    const client = await sites.connect({ replica, timeoutMs: 5_000 });
    for (const name of [1, 2, 3].map((number) => `${replica ?? 'center'}.${number}`)) {
      running.push(callers.run(name, (input) => performOverNats(client, input), chance.fork(), ending.signal));
    }
  }
  const allAreAnswered = (from: number, onlyReads: boolean): boolean => {
    const calls = history.slice(from).filter(({ input, answered }) => answered && (!onlyReads || isRead(input)));
    return new Set(calls.map(({ client }) => client)).size === running.length;
  };
  // A client may draw many writes before its next read, so the time limit is for each round of calls.
  const everyoneWorks = async (): Promise<void> => {
    const from = history.length;
    for (let round = 0; !allAreAnswered(from, true); round++) {
      assert.ok(round < 100, 'all clients have read');
      const next = history.length;
      await whole.until('all clients have an answer', () => allAreAnswered(next, false));
    }
  };
  try {
    link.delay_ms = 15;
    await everyoneWorks();
    for (const fault of ['cut', 'stall', 'cut'] as const) {
      link[fault]();
      for (let write = 0; write < 20; write++) await callers.oneWrites();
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
    ending.abort();
    await Promise.all(running);
  }
  await ledger.close(cluster.names);
  if (process.env['HISTORY']) writeFileSync(process.env['HISTORY'], historyLines(historyAlone(record)));
  t.diagnostic(`${history.length} calls, ${failures.length} failed`);
  assert.deepEqual(breachesOf(record), []);
});

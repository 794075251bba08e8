/** Whole clusters in virtual time, under faults from a few fixed seeds. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCluster } from './engine/cluster-run.js';

const seeds = Array.from({ length: 8 }, (_, i) => i + 1);

test('clusters are linearizable under faults, their states agree, and they make progress afterwards', async () => {
  const total: Record<string, number> = {};
  for (const seed of seeds) {
    const { failure, counts } = await runCluster(seed, { faulty_ms: 6_000 });
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    for (const [what, count] of Object.entries(counts)) total[what] = (total[what] ?? 0) + count;
  }
  // A run in which it never happened proves nothing about it.
  const enough = { answered: 500, local: 50, compacted: 5, repeated: 5, expired: 5, boots: 35, installed: 1 };
  for (const [what, least] of Object.entries(enough)) {
    assert.ok((total[what] ?? 0) >= least, `${what}: ${total[what]}, of at least ${least}`);
  }
});

test('where hardly anybody asks for anything, all of it holds as well', async () => {
  let answered = 0;
  for (const seed of [1, 2, 3, 4]) {
    const { failure, counts } = await runCluster(seed, { pace: 'calm', faulty_ms: 20_000 });
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    answered += counts['answered'] ?? 0;
  }
  assert.ok(answered >= 100, `${answered} calls were answered`);
});

test('states come with snapshots, and nodes start again on them', async () => {
  const total = { installed: 0, restored: 0 };
  // Which seeds get there depends on the nodes' timing.
  for (let seed = 5; seed < 40 && (total.installed < 3 || total.restored < 1); seed++) {
    const options = {
      faulty_ms: 6_000,
      kinds: ['partition', 'crash'],
      clients: { clients: 8, pause_ms: 10 },
      sessions: 0,
    };
    const { failure, counts } = await runCluster(seed, options);
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    total.installed += counts['installed'] ?? 0;
    total.restored += counts['restored'] ?? 0;
  }
  assert.ok(total.installed >= 3, `${total.installed} snapshots were installed`);
  assert.ok(total.restored >= 1, `${total.restored} nodes started on one`);
});

test('a seed is a whole history: run twice, everything happens the same way', async () => {
  const [first, second] = [await runCluster(1, { faulty_ms: 3_000 }), await runCluster(1, { faulty_ms: 3_000 })];
  assert.deepEqual(second, first);
});

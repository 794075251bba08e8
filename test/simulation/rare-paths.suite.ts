/** Whole clusters in virtual time, on the paths that a busy run seldom takes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCluster } from './engine/cluster-run.js';
import { bySize } from '../size.js';

test('where hardly anybody asks for anything, all of it holds as well', async () => {
  let answered = 0;
  for (const seed of bySize([1, 2], [1, 2, 3, 4])) {
    const { failure, counts } = await runCluster(seed, { pace: 'calm', faulty_ms: 20_000, users: false });
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    answered += counts['answered'] ?? 0;
  }
  assert.ok(answered >= bySize(50, 100), `${answered} calls were answered`);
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
      users: false,
    };
    const { failure, counts } = await runCluster(seed, options);
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    total.installed += counts['installed'] ?? 0;
    total.restored += counts['restored'] ?? 0;
  }
  assert.ok(total.installed >= 3, `${total.installed} snapshots were installed`);
  assert.ok(total.restored >= 1, `${total.restored} nodes started on one`);
});

/** Tests examples/04-election.ts without a server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from '../../test-kit/testing/index.js';
import { startCampaigner } from '../../examples/campaigner.js';

test('a leader that is cut off gives way, and queues again when it is back', async (t) => {
  // The campaigner waits 200 ms between attempts, on a timer of its own.
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await using cluster = await testCluster({ onAdvance: (ms) => t.mock.timers.tick(ms) });
  const [a, b] = [await cluster.client(), await cluster.client()];
  const [first, second] = [startCampaigner(a, 'a', t.signal), startCampaigner(b, 'b', t.signal)];
  await cluster.until(() => first.leads);

  cluster.cutOff(a);
  await cluster.advance('15s');
  assert.deepEqual([first.leads, second.leads], [false, true]);

  cluster.heal();
  cluster.kill(b);
  await cluster.until(() => first.leads);
});

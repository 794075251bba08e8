/** `exclusively` in a cluster with faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { type Client, type Exclusive, exclusively } from '../../../../client/index.js';
import { follow } from '../../client-of.js';
import { bySize } from '../../../size.js';

const aborted = (signal: AbortSignal) => new Promise<void>((end) => signal.addEventListener('abort', () => end()));

for (const seed of bySize([1], [1, 2, 3, 4])) {
  test(`[safety] never two at once, through partitions and dead leaders: seed ${seed}`, async () => {
    await using cluster = await testCluster({ seed });
    const clients = [await cluster.client(), await cluster.client(), await cluster.client()];
    const stop = new AbortController();
    const runs: (Exclusive & { readonly client: Client })[] = [];
    const running = () => runs.filter(({ signal }) => !signal.aborted);
    const calls = clients.map((client) => {
      const work = (given: Exclusive): Promise<void> => {
        assert.deepEqual(running(), []);
        assert.ok(given.fencingToken > (runs.at(-1)?.fencingToken ?? 0));
        runs.push({ ...given, client });
        return aborted(given.signal);
      };
      return follow(exclusively(client, 'job', work, { ttlMs: 3_000, repeat: true, signal: stop.signal }));
    });
    const faults = [
      (holder: Client) => cluster.cutOff(holder),
      () => cluster.kill('leader'),
      () => cluster.cutOff('leader'),
      () => [cluster.kill('leader'), cluster.kill('follower')],
      () => clients.map((client) => cluster.cutOff(client)),
    ];
    for (const fault of faults) {
      fault((await cluster.until(() => cluster.leader && running()[0])).client);
      await cluster.advance(4_000 * seed);
      cluster.heal();
    }
    await cluster.until(() => running()[0]);
    stop.abort();
    await cluster.until(() => calls.every(({ state }) => state !== 'open'));
    assert.deepEqual(
      calls.map(({ error }) => error),
      [undefined, undefined, undefined],
    );
    assert.ok(runs.length >= 4);
  });
}

/** What the leader has decided for a lease never meets a later lease of the same id. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { testCluster } from '../../../test-kit/testing/index.js';

const TTL_MS = 4_000;
const SYNC_MS = 300;

describe('a lease that is revoked and granted again under its id', () => {
  for (const [what, due_ms] of [
    ['expiry', TTL_MS],
    ['checkpoint', TTL_MS / 2],
  ] as const) {
    for (const timeoutMs of [10_000, 1]) {
      test(`[safety] is not met by the old one's ${what}, if the revocation may take ${timeoutMs} ms`, async () => {
        await using cluster = await testCluster({ seed: 1 });
        const client = await cluster.client();
        await client.lease.grant(TTL_MS, { id: 7n });
        await cluster.advance(due_ms - SYNC_MS / 2);
        for (const { name } of cluster.members) cluster.slowDisk(name, SYNC_MS);
        const revoked = client.lease.revoke(7n, { timeoutMs }).catch(() => undefined);
        await cluster.until(Promise.all([revoked, client.lease.grant(60_000, { id: 7n })]));
        await cluster.advance(4 * SYNC_MS);
        cluster.heal();
        // The next leader begins from the checkpoint, if there is one.
        for (const { name } of cluster.members) cluster.restart(name);
        assert.ok((await client.lease.timeToLive(7n)).ttlMs > 50_000);
        await cluster.advance(61_000);
        assert.equal((await client.lease.timeToLive(7n)).ttlMs, -1);
      });
    }
  }
});

/** Plays a run with faults, and returns a digest of all that can be seen of it. */
import { createHash } from 'node:crypto';
import { inspect } from 'node:util';
import { createQueue, openSession } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

export async function record(seed?: number): Promise<string> {
  const seen: unknown[] = [];
  await using cluster = await testCluster({ seed, log: (line) => seen.push(line) });
  const [a, b] = [await cluster.client({ timeoutMs: 60_000 }), await cluster.client()];
  await b.watch('', { prefix: true }).on('response', (response) => seen.push(cluster.now, response)).created;
  await a.kv.put('key', '', { lease: (await openSession(a, { ttlMs: 3_000 })).lease });
  cluster.slowDisk('follower', '20ms');
  seen.push(cluster.restart('leader'));
  await createQueue(a, 'queue').enqueue('item');
  cluster.pause(a);
  await cluster.advance('5s');
  seen.push(cluster.now, cluster.members);
  return createHash('sha256')
    .update(inspect(seen, { depth: null, maxArrayLength: null }))
    .digest('hex');
}

/** The undo of a prefix, after random changes of values and leases, against the states that the store has had. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, planUndo } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';

const KEYS = ['p/a', 'p/b', 'p/c', 'p/d'];

/** The value and the lease of each key. */
async function stateOf({ kv }: Client, revision = 0): Promise<Map<string | undefined, string>> {
  const { kvs } = await kv.get('p/', { prefix: true, revision });
  return new Map(kvs.map(({ key, value, lease }) => [toText(key), `${toText(value)} ${lease}`]));
}

test('it restores each key with its lease, and overwrites no change that its caller has not seen', async () => {
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  const chance = createChance(1);
  const leases = [0n, (await client.lease.grant(600_000)).id];
  const put = (key: string) => client.kv.put(key, chance.pick(['x', 'y']), { lease: chance.pick(leases) });
  const change = async (): Promise<number> => {
    const key = chance.pick(KEYS);
    const { header } = await (chance.happens(0.3) ? client.kv.delete(key) : put(key));
    return header.revision;
  };
  for (let round = 0; round < 60; round++) {
    const to = await change();
    await change();
    const seen = await change();
    const latest = chance.happens(0.3) ? await change() : seen;
    const planning = planUndo(client, 'p/', { prefix: true, to, seen, includeLeased: true });
    if (latest > seen) {
      await assert.rejects(planning, { code: 'Aborted' });
      continue;
    }
    const plan = await planning;
    const expected = await stateOf(client, to);
    const key = chance.pick(KEYS);
    if (chance.happens(0.5) && (await client.kv.delete(key)).deleted > 0) expected.delete(key);
    if (chance.happens(0.5)) {
      await client.kv.put(key, 'meanwhile');
      expected.set(key, 'meanwhile 0');
    }
    await plan.write();
    assert.deepEqual(await stateOf(client), expected, `round ${round}`);
  }
});

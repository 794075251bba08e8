/** Unique keys, when answers are lost and other processes choose the same timestamps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scope } from '../../../client/scope/scope.js';
import type { Session } from '../../../client/recipes/session.js';
import { putUnique, putUniqueOnLease } from '../../../client/recipes/unique-key.js';
import { errorOf } from '../../../common/api/errors.js';
import { toText } from '../../../common/base/bytes.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';
import { follow } from '../client-of.js';
import { modelCluster } from '../model-client.js';

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const cluster = modelCluster();
  const { client, clock } = cluster;
  const hasLease = seed % 4 !== 0;
  const lease = hasLease ? (await client.lease.grant(60_000)).id : 0n;
  const rivalLease = (await client.lease.grant(60_000)).id;
  const rivalKeys: string[] = [];
  cluster.before = async ({ op, body }) => {
    if (op !== 'kv.txn') return;
    const key = toText(body.compare[0]?.key ?? assert.fail()) ?? '';
    await client.kv.put('elsewhere', '');
    if (cluster.keys().includes(key) || chance.happens(0.5)) return;
    rivalKeys.push(key);
    await client.kv.put(key, 'rival', chance.pick([{}, { lease: rivalLease }]));
  };
  cluster.after = ({ op }) => {
    if (op === 'kv.txn' && hasLease && chance.happens(0.5)) throw errorOf('Timeout', true);
  };

  const session = only<Session>({ client, lease, signal: new AbortController().signal });
  const put = follow(
    hasLease ? putUniqueOnLease(session, 'q/a', 'own') : putUnique(Scope.ofCall(client), 'q/a', 'own'),
  );
  while (put.state === 'open') await clock.pass(1_000);
  assert.ifError(put.error);

  const keys = cluster.keys().filter((key) => key !== 'elsewhere');
  assert.deepEqual(keys, [...rivalKeys, put.value?.key]);
  const [kv] = (await client.kv.get(put.value?.key ?? '')).kvs;
  assert.deepEqual([kv?.createRevision, kv?.version, kv?.lease], [put.value?.revision, 1, lease]);
}

test("[safety] a put creates exactly one key, and never takes another process's key for its own", () =>
  forSeeds(40, runSeed));

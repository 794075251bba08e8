/** A replica starts with a copy, and meets a cluster that may not be the one that it has copied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { MorePorts } from '../../test-kit/testing/member.js';
import { replace } from '../model/replace.js';
import { memoryDirectory } from '../store/replica/replica-directory.js';
import { edge, prefixes, watch } from './memory-replica.js';

/** The cluster has neither this timeline nor this id. */
const OTHER = 1;
const KEPT = {
  key: fromText('/a/k'),
  value: fromText('kept'),
  create_revision: 2,
  mod_revision: 2,
  version: 1,
  lease: 0n,
};

const asRestored: MorePorts = ({ identity }) => ({
  identity: replace(identity, {
    get lineage() {
      return { ...identity.lineage, restored: true } as const;
    },
  }),
});

for (const isRestored of [false, true]) {
  test(`[safety] a copy yields only to a successor that is not behind it; restored: ${isRestored}`, async (t) => {
    const { client, put, run, start } = await edge(t, {}, isRestored ? asRestored : undefined);
    await put('/a/k', 'kept');
    await put('/other');
    const { header } = await run(client.kv.put('/a/k', 'new'));
    const own = await start();
    const { timeline } = own.store;
    await own.stop();

    for (const origin of ['its own timeline', 'another timeline', 'another cluster']) {
      for (const ahead of [-1, 0, 1]) {
        const isOtherCluster = origin === 'another cluster';
        const cluster = (isOtherCluster ? BigInt(OTHER) : header.clusterId) as ClusterId;
        const store = await memoryDirectory().open({ prefixes });
        const copied = origin === 'its own timeline' ? timeline : OTHER;
        const copy = await store.beginCopy(cluster, header.revision + ahead, null, copied);
        const isCurrent = origin === 'its own timeline' && ahead === 0;
        await copy.add([isCurrent ? { ...KEPT, value: fromText('new') } : KEPT]);
        await copy.finish();

        const follows = ahead <= 0 && (isOtherCluster ? isRestored : origin === 'its own timeline');
        const { get, replica, stop } = await start(follows ? 'following' : 'halted', { store });
        const what = `${origin}, ${ahead} ahead`;
        if (follows) {
          assert.equal(await get('/a/k'), 'new', what);
        } else {
          assert.match(replica.status().reason, isOtherCluster ? /the copy is of cluster/ : /went back/, what);
          assert.deepEqual([await get('/a/k', { serializable: true }), replica.age_ms], ['kept', null], what);
          await assert.rejects(get('/a/k'), /no leader/, what);
        }
        await stop();
      }
    }
  });
}

test('[safety] the watchers of a copy are cancelled as compacted when a restored cluster replaces it', async (t) => {
  const { put, start, faults, until } = await edge(t, {}, asRestored);
  const revision = await put('/a/k', 'new');
  const store = await memoryDirectory().open({ prefixes });
  await (await store.beginCopy(BigInt(OTHER) as ClusterId, revision)).finish();
  faults.isDown = true;
  const { replica, becomes } = await start('cutOff', { store });
  const old = watch(replica);
  faults.isDown = false;
  await becomes('following');
  const { seen } = watch(replica);
  await until(() => seen.length === 1);
  await put('/a/k');
  await until(() => seen.length === 2);
  assert.deepEqual(
    [old.seen, seen],
    [
      ['created 2', 'compacted 3'],
      ['created 2', 'put 3'],
    ],
  );
});

test('[safety] after a start, no position reaches beyond the copy, except that of the cluster', async (t) => {
  const { put, start, directory, until } = await edge(t);
  await put('/a/k');
  await (await start()).stop();
  const store = await directory.open({ prefixes });
  store.file.notePosition({ timeline: OTHER, revision: 50 });
  const { replica } = await start('following', { store });
  const revision = await put('/a/k');
  await until(() => store.revision === revision);
  assert.deepEqual(replica.positions, [
    { timeline: OTHER, revision: 2 },
    { timeline: store.timeline, revision },
  ]);
});

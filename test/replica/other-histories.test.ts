/** A replica starts with a copy, and meets a cluster that may not be the one that it has copied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { MorePorts } from '../../test-kit/testing/member.js';
import { replace } from '../model/replace.js';
import { memoryDirectory } from '../store/replica/replica-directory.js';
import { edge, prefixes } from './memory-replica.js';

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

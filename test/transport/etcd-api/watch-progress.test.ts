/** etcd's Watch service at a real member that does not have its state yet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { makeTurns } from '../../../common/base/time-slices.js';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { fromJson } from '../../../transport/etcd-api/json/json-codec.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { createServiceContext } from '../../../transport/etcd-api/service-context.js';
import type { Streaming } from '../../../transport/etcd-api/service-types.js';
import { watchService } from '../../../transport/etcd-api/services/watch.js';
import { type Scene, stalledCluster } from '../../actors/peers/stalled-cluster.js';
import type { Member } from '../../../test-kit/testing/member.js';
import { only } from '../../model/replace.js';

function revisionIn(message: Parameters<Streaming['send']>[0]): number {
  const type = messageType('etcdserverpb.WatchResponse');
  const bytes = message instanceof Uint8Array ? message : type.encode(message).finish();
  const { header } = type.toObject(type.decode(bytes), { longs: Number }) as { header: { revision: number } };
  return header.revision;
}

/** Requests progress on a stream without watchers. The list gets the revisions of the responses. */
async function requestProgress({ cluster, run }: Scene, { name, node }: Member): Promise<readonly number[]> {
  assert.ok(node);
  const { link, clock } = cluster.connect('etcd');
  const port = await run(openClusterClient(link, 'quorate', { name, node: node.own }, clock));
  const options = { cluster: port, clock, member: name, version: '3.6.0', message_bytes_max: 1 << 20 };
  const service = watchService(createServiceContext(options), clock, makeTurns(clock));
  const revisions: number[] = [];
  const streaming = only<Streaming>({
    principal: ANONYMOUS,
    remaining_ms: Infinity,
    requireLeader: false,
    connection: newConnection(),
    send: (message) => revisions.push(revisionIn(message)) > 0,
  });
  const request = fromJson('etcdserverpb.WatchRequest', { progress_request: {} });
  service.streams['Watch']?.(streaming).received(request as never);
  return revisions;
}

test('[safety] a member that is rebuilding its state does not report an old revision as progress', async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false });
  const { cluster, stallsOf, write, until } = scene;
  const member = cluster.member('follower');
  stallsOf(member).begin('flush');
  await write(5, 100);
  const shown = member.status().revision;

  stallsOf(member).begin('apply');
  member.restart();
  await until(() => member.node?.stats()?.rebuilding === true, 1_000);
  assert.ok(member.status().revision < shown);
  const revisions = await requestProgress(scene, member);
  await cluster.advance(500);
  assert.deepEqual(revisions, []);

  stallsOf(member).end('apply');
  await until(() => revisions.length > 0, 5_000);
  assert.ok((revisions[0] ?? 0) >= shown - 1, 'only the last commit may not have been synced');
});

/** The table of faults, and the other programs that contain a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Program, quoratectlPath } from '../../../support/programs.js';
import { eventually, until } from '../../../support/until.js';
import { gatewayBefore, startGateway } from '../../../transport/etcd-api/gateway-process.js';
import { ReplicaProcess } from '../../edge/replica-process.js';
import { freePorts } from '../../support/ports.js';
import { shortLivedFlags } from '../../support/with-cluster.js';
import { AT_FOLLOWER, startSite } from './site.js';
import { testRows } from './table.js';

const site = await startSite(false);
testRows(site);

test('a gateway, a replica and quoratectl lock leave a server whose routes hang', async (t) => {
  const { cluster, nats, admin } = site;
  const server = site.urlOf(AT_FOLLOWER);
  const flags = [`--servers=${server}`, `--cluster-name=${cluster.clusterName}`];
  await site.settle();
  const gateway = await startGateway(gatewayBefore({ ...cluster, servers: [server] }));
  t.after(() => gateway.stop());
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const replica = new ReplicaProcess(url, cluster.dataDirectory('r'), [...flags, '--name=r'], shortLivedFlags);
  t.after(() => replica.kill());
  await replica.start();
  const lock = new Program(process.execPath, [quoratectlPath, ...flags, 'lock', '--ttl=30', 'held']);
  t.after(() => lock.stop());
  await lock.printed(/held\//);
  const putAtGateway = async (value: string): Promise<void> => {
    const body = JSON.stringify({ key: btoa('course'), value: btoa(value) });
    const response = await fetch(`${gateway.url}/v3/kv/put`, { method: 'POST', body });
    assert.ok(response.ok, await response.text());
  };
  await putAtGateway('north');

  await site.routes.whileCut({ how: 'hang', server: AT_FOLLOWER }, async () => {
    const beforePings = { max_ms: 40_000 };
    await eventually('the gateway is served', () => putAtGateway('south'), beforePings);
    await replica.follows('course', 'south');
    const hasMoved = async () => (await nats.placesOf('quoratectl')).some((place) => place !== AT_FOLLOWER);
    await until('quoratectl has moved', hasMoved, beforePings);
    assert.equal((await admin.kv.get('held/', { prefix: true })).count, 1);
  });
});

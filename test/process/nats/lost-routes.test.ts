/** One of three NATS servers runs, but has lost its routes to the others. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { doctorOf, kindsOf } from '../../cli/doctor/doctor.js';
import { startNatsCluster } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const nats = await startNatsCluster(3);
const [first = '', second = '', third = ''] = nats.urls;
// Each is given one server, and learns of the others from it.
const cluster = await withCluster({
  servers: nats.urls,
  flags: (name) => ({ servers: name === 'n3' ? second : first }),
});
after(() => nats.stop());
const patient = { timeoutMs: 60_000 };

test('its clients move to a server that reaches the cluster, and doctor names it', async () => {
  const writing = await cluster.connect({ servers: [third], ...patient });
  const watching = await cluster.connect({ servers: [third], ...patient });
  const watcher = watching.watch('key');
  await watcher.created;
  await nats.whileCutOff(2, async () => {
    const { header } = await writing.kv.put('key', 'value');
    for await (const { events } of watcher) {
      if (events.length === 0) continue;
      assert.equal(events[0]?.kv.modRevision, header.revision);
      break;
    }
    const address = new URL(third).host;
    // It begins at a random server.
    for (let run = 0; run < 6; run++) {
      const found = await doctorOf(cluster).untilFound(
        (each) => kindsOf(each).includes('cut-off-server'),
        'the server',
      );
      assert.deepEqual(kindsOf(found), ['cut-off-server']);
      assert.ok(found.findings.some(({ what }) => what === `The NATS server ${address} is cut off from the cluster.`));
    }
    // NATS 2.9 may or may not go on naming the servers that it has lost.
    await doctorOf({ ...cluster, servers: [third] }).finds('cut-off-server', new RegExp(`server ${address} `));
  });
  await doctorOf(cluster).clears('cut-off-server');
});

test('its member moves too', async () => {
  const client = await cluster.connect({ servers: [first], ...patient });
  await nats.whileCutOff(1, async () => {
    const { header } = await client.kv.put('key', 'while cut off');
    const hasCaughtUp = async () => (await client.maintenance.status('n3')).header.revision >= header.revision;
    await until('n3 has caught up', hasCaughtUp);
    assert.ok(!(await nats.placesOf(`${cluster.clusterName} n3 `)).includes(1));
  });
});

test('a client stays where it is while the cluster is down', async () => {
  const client = await cluster.connect({ servers: [third], name: 'staying' });
  await Promise.all(cluster.names.map((name) => cluster.kill(name)));
  await assert.rejects(client.kv.put('key', 'value', { timeoutMs: 3_000 }), /no leader/);
  assert.deepEqual(await nats.placesOf('staying'), [2]);
});

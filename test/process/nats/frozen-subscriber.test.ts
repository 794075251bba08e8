/** NATS holds up a connection that publishes to a subscriber with too much pending. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { startNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';

const [monitorPort] = await freePorts(1);
const server = await startNatsServer({
  config: `http: "127.0.0.1:${monitorPort}"\nmax_pending: 4MB\nwrite_deadline: "3s"`,
});
const cluster = await withCluster({ nodes: 1, servers: [server.url], flags: { 'event-feed': 'true' } });
after(() => server.stop());

interface Connection {
  readonly cid: number;
  readonly name?: string;
  readonly in_bytes: number;
}

async function connections(): Promise<readonly Connection[]> {
  const response = await fetch(`http://127.0.0.1:${monitorPort}/connz`);
  return ((await response.json()) as { connections: Connection[] }).connections;
}

const answering = async (): Promise<Connection> =>
  (await connections()).find(({ name }) => name === 'test n1 door') ?? assert.fail('not connected');

test('a frozen subscriber of the feed holds up no answer, and the node does not blame itself', async (t) => {
  const client = await cluster.connect({ timeoutMs: 60_000 });
  const frozen = connect(server.port, '127.0.0.1').on('error', () => undefined);
  t.after(() => frozen.destroy());
  await once(frozen, 'data');
  frozen.write('CONNECT {"verbose":false,"name":"frozen"}\r\nSUB test.events.> 1\r\nPING\r\n');
  await once(frozen, 'data');
  frozen.pause();

  const before = await answering();
  const value = 'x'.repeat(50_000);
  let written_bytes = 0;
  while ((await connections()).some(({ name }) => name === 'frozen')) {
    await Promise.all(Array.from({ length: 10 }, (_, key) => client.kv.put(`key/${key}`, value)));
    written_bytes += 10 * value.length;
  }
  const { cid, in_bytes } = await answering();
  assert.equal(cid, before.cid, 'the connection of the answers was not replaced');
  assert.ok(in_bytes < written_bytes / 10, 'the events do not share the connection of the answers');
  assert.doesNotMatch(cluster.output('n1'), /slow connection/);
});

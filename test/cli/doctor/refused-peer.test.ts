/** Two nodes with NATS servers of their own refuse each other, until the doctor's advice is followed. */
import { test } from 'node:test';
import { existing, listOf, OwnNodes, startAll } from '../../server/own-nats/nodes.js';
import { doctorOf } from './doctor.js';

test('refused-peer: a new member gets the same peer key, and keeps its data directory', async (t) => {
  const nodes = new OwnNodes(t);
  const n1 = await nodes.add('n1');
  const n2 = await nodes.add('n2', { ...existing, 'initial-cluster': listOf(n1) });
  await startAll(n1);
  const client = await nodes.connect(n1);
  await client.cluster.memberAdd({ peerUrls: [n2.url], isLearner: true });
  const target = { servers: [n1.access().url], clusterName: 'quorate' };
  const { finds, clears } = doctorOf(target, '--data-dir', n1.directory);

  n2.launch({ 'peer-key-file': nodes.file('other.key', 'a key of another test cluster') });
  await Promise.all([n1, n2].map((node) => node.logged(/a peer has a different peer key/)));
  await finds('refused-peer', /a peer has a different peer key.*Give all members the same peer key/);
  await n2.stop('SIGKILL');
  await startAll(n2);
  await clears('refused-peer', 'unstarted-member', 'silent-member');
  await client.kv.put('well', 'again');
});

/** Clusters whose members have the same names stay apart when one lists an address of the other. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { newAuthority } from '../../access/certificates.js';
import { drawing, existing, FOREIGN, listOf, type OwnNode, OwnNodes, startAll } from './nodes.js';

/** Checks that each cluster sees its own write, and not that of the other. */
async function assertApart(nodes: OwnNodes, ...members: OwnNode[]): Promise<void> {
  const clients = await Promise.all(members.map((node) => nodes.connect(node)));
  for (const [index, { kv }] of clients.entries()) await kv.put(`key${index}`, '');
  for (const [index, { kv }] of clients.entries()) {
    assert.deepEqual([(await kv.get(`key${index}`)).count, (await kv.get(`key${1 - index}`)).count], [1, 0]);
  }
}

const announce = async (nodes: OwnNodes, at: OwnNode, { url }: OwnNode) =>
  (await nodes.connect(at)).cluster.memberAdd({ peerUrls: [url], isLearner: true });

test('clusters with generated keys stay separate when one dials a node of the other', async (t) => {
  const nodes = new OwnNodes(t);
  const [a1, b1] = [await nodes.add('n1', drawing), await nodes.add('n1', drawing)];
  const b2 = await nodes.add('n2', { ...drawing, ...existing, 'initial-cluster': listOf(b1) });
  await startAll(a1, b1);
  const { member } = await announce(nodes, a1, b1);
  await Promise.all([a1.logged(FOREIGN), b1.logged(FOREIGN)]);
  await b1.stop();
  await startAll(b1);
  await assertApart(nodes, a1, b1);

  await (await nodes.connect(a1)).cluster.memberUpdate(member.id, [b2.url]);
  await b2.launch().logged(/waiting for the peer key.*not_in_initial_cluster/);
  assert.ok(!existsSync(b2.files.peerKey), 'it does not take the key of the cluster that dials it first');
  await announce(nodes, b1, b2);
  await b2.ready();
  await assertApart(nodes, a1, b2);
});

test('clusters that share a CA but have different peer keys stay separate', async (t) => {
  const nodes = new OwnNodes(t);
  const authority = newAuthority('peers');
  const { certificate, key } = authority.issue('n1', ['127.0.0.1']);
  const tls = {
    'peer-cert-file': nodes.file('n1.pem', certificate),
    'peer-cert-key-file': nodes.file('n1.key', key),
    'peer-trusted-ca-file': nodes.file('ca.pem', authority.certificate),
  };
  const other = { 'peer-key-file': nodes.file('other.key', 'a key of another test cluster') };
  const [a1, b1] = [await nodes.add('n1', tls), await nodes.add('n1', { ...tls, ...other })];
  await startAll(a1, b1);
  await announce(nodes, a1, b1);
  await b1.logged(FOREIGN);
  await assertApart(nodes, a1, b1);
});

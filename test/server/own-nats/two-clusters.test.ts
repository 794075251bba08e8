/** Clusters whose members have the same names stay apart when one lists an address of the other. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { newAuthority } from '../../access/certificates.js';
import { buildReleased, releasedIsMissing } from '../../process/faults/released-build.js';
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

test('with an older version whose routes have no password', { skip: releasedIsMissing }, async (t) => {
  const { program: released } = await buildReleased('9a41aaf1');
  const nodes = new OwnNodes(t);
  const n1 = await nodes.add('n1', drawing);
  const n2 = await nodes.add('n2', { ...drawing, ...existing, 'initial-cluster': listOf(n1) });

  await t.test('the older version hands its key to this one, and they find each other after restarts', async () => {
    await n1.launch({}, released).ready();
    await announce(nodes, n1, n2);
    await startAll(n2);
    await n1.stop();
    await n1.launch({}, released).ready();
    await (await nodes.connect(n2)).kv.put('key', 'value');
    // One member stays older throughout, or the cluster would move to a log format that the older version lacks.
    await n2.stop();
    await n2.launch({}, released).ready();
    await Promise.all([n1.stop(), n2.stop()]);
    await Promise.all([startAll(n1), n2.launch({}, released).ready()]);
  });

  await t.test('a node of the older version joins a cluster of this version', async () => {
    const n3 = await nodes.add('n3', { ...drawing, ...existing, 'initial-cluster': listOf(n1) });
    const { cluster } = await nodes.connect(n1);
    await cluster.memberPromote('n2');
    await announce(nodes, n1, n3);
    // Any member may hand the key over, so the older one is down until this version has done so.
    await n2.stop();
    await n3.launch({}, released).logged(/the peer key was handed over by: "n1"/);
    await Promise.all([n2.launch({}, released).ready(), n3.ready()]);
    assert.doesNotMatch(n1.output, /peer-refused/);
    await cluster.memberRemove('n3');
    await cluster.memberRemove('n2');
    await Promise.all([n2.stop(), n3.stop()]);
  });

  await t.test('a node stops dialling another cluster that runs the older version', async () => {
    await announce(nodes, n1, n2);
    await n1.stop();
    n2.wipe();
    await n2.launch({ 'initial-cluster-state': 'new', 'initial-cluster': listOf(n2) }, released).ready();
    await startAll(n1);
    await n1.logged(/a peer belongs to another cluster.*upgrade that cluster/);
    await assertApart(nodes, n1, n2);
  });
});

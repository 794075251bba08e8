/** What every earlier format has stored opens, whole (test/formats/README.md says what that is). */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { Client } from '../../../client/index.js';
import { drawing, OwnNodes } from '../../server/own-nats/nodes.js';
import { outputOf, quorate } from '../../support/programs.js';
import { revisionAt } from '../../../common/revision-clock.js';
import { withCluster } from '../support/with-cluster.js';

const formats = fileURLToPath(new URL('../../../../test/formats/', import.meta.url));
const original = { identityFormat: 1, hash: 3_281_470_359, revision: 213 };
/** As reported by the build that wrote each. Listed here, so that a missing archive fails. */
const archives = {
  '1.tgz': { ...original, hash: 416_855_814 },
  '2.tgz': original,
  '2-members.tgz': original,
  '2-forced.tgz': { identityFormat: 2, hash: 456_055_446, revision: 1_000_000_213 },
  '2-restored-unstarted.tgz': { ...original, identityFormat: 3 },
  '2-restored.tgz': { ...original, identityFormat: 3 },
  '3-auth.tgz': original,
  '4-timelines.tgz': original,
  '4-grows-first.tgz': original,
  '4-terminated.tgz': original,
};
const root = { username: 'root', userPassword: 'of root' };
/** Name, state, announced peer URLs, and the position in this list of the member that it replaces. */
const changedMembers = [
  ['n1', 'voter', 'http://n1:2380', -1],
  ['n2', 'learner', 'http://n2:2380', -1],
  ['n2', 'unstarted', 'http://n2:2380', 1],
  ['n3', 'unstarted', '', -1],
];
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

async function membersOf(client: Client): Promise<unknown[]> {
  const { members } = await client.cluster.memberList();
  return members.map(({ name, announcedName, state, peerUrls, replaces }) => [
    name || announcedName,
    state,
    peerUrls.filter((url) => url.startsWith('http')).join(),
    members.findIndex(({ id }) => id === replaces),
  ]);
}

const identityIn = (directory: string) =>
  JSON.parse(readFileSync(join(directory, 'identity.json'), 'utf8')) as Record<string, unknown>;

for (const [archive, expected] of Object.entries(archives)) {
  test(`a directory of format ${archive.replace('.tgz', '')} opens with its keys, history and leases`, async (t) => {
    const cluster = await withCluster({ nodes: 0, clusterName: 'kept', flags: { 'initial-members': 'n1' } }, t);
    let client: Client | null = null;
    mkdirSync(cluster.dataDirectory('n1'));
    execFileSync('tar', ['xzf', join(formats, archive), '-C', cluster.dataDirectory('n1')]);
    const stored = identityIn(cluster.dataDirectory('n1'));
    // Twice: the first start may have brought it to another format.
    for (const start of ['first', 'second']) {
      await cluster.start('n1');
      client ??= await cluster.connect({ timeoutMs: 20_000, ...(archive === '3-auth.tgz' && root) });
      const { hash, header } = await client.maintenance.hashKv('n1');
      assert.deepEqual([hash, header.revision], [expected.hash, expected.revision], start);
      if (start === 'first') await cluster.kill('n1', 'SIGTERM');
    }
    assert.ok(client !== null);
    const identity = identityIn(cluster.dataDirectory('n1'));
    assert.deepEqual([stored['format'], identity['format']], [expected.identityFormat, expected.identityFormat]);
    // Each start rewrites the file: the ids and the lineage must survive that.
    const rewritten = { ...stored, epoch: Number(stored['epoch']) + 2, terminates_log: true };
    if ('cluster_id' in stored) assert.deepEqual(identity, rewritten);
    if (archive === '2-members.tgz') assert.deepEqual(await membersOf(client), changedMembers);
    if (archive === '3-auth.tgz') {
      const reader = await cluster.connect({ username: 'reader', userPassword: 'of reader' });
      assert.equal((await reader.kv.get('key/', { prefix: true })).count, 40);
      await assert.rejects(reader.kv.get('after'), /permission denied/);
    }
    const { kvs } = await client.kv.get('key/', { prefix: true });
    assert.equal(kvs.length, 40);
    for (const { key, value } of kvs) assert.equal(text(value), `value ${150 + Number(text(key).slice(4))}`);
    const { leases } = await client.lease.list();
    assert.equal(leases.length, 1);
    const { keys } = await client.lease.timeToLive(leases[0] ?? 0n, { keys: true });
    assert.deepEqual(keys.map(text), ['leased']);
    if (archive === '2-forced.tgz') return assert.rejects(client.kv.get('after', { revision: 213 }), /compacted/);
    const seen: string[] = [];
    const watcher = client.watch('key/', { prefix: true, startRevision: 193 });
    for await (const { events } of watcher) {
      for (const { type, kv } of events) seen.push(`${type} ${text(kv.key)} ${kv.modRevision}`);
      if (seen.length >= 19) break;
    }
    assert.equal(seen[0], 'put key/41 193');
    assert.equal(seen.at(-1), 'delete key/45 211');
  });
}

test('a restored directory of identity format 4 begins at the revision of the clock', async (t) => {
  const cluster = await withCluster({ nodes: 0, clusterName: 'kept', flags: { 'initial-members': 'n1' } }, t);
  const directory = cluster.dataDirectory('n1');
  mkdirSync(directory);
  execFileSync('tar', ['xzf', join(formats, '2-restored-by-clock.tgz'), '-C', directory]);
  const [stored, before] = [identityIn(directory), revisionAt(Date.now())];
  await cluster.start('n1');
  const { count, header } = await (await cluster.connect({ timeoutMs: 20_000 })).kv.get('key/', { prefix: true });
  assert.ok(before <= header.revision && header.revision <= revisionAt(Date.now()), `revision ${header.revision}`);
  assert.deepEqual([count, stored['format'], identityIn(directory)['format']], [40, 4, 3]);
});

test('a backup of 0.1.0 is restored with its keys, history, lease and users', async (t) => {
  const cluster = await withCluster({ nodes: 0, flags: { 'initial-members': 'n1' } }, t);
  const backup = join(cluster.directory, 'backup.db');
  writeFileSync(backup, gunzipSync(readFileSync(join(formats, 'backup-1.db.gz'))));
  const node = ['--name=n1', `--cluster-name=${cluster.clusterName}`, `--data-dir=${cluster.dataDirectory('n1')}`];
  const peerKey = `--peer-key-file=${join(cluster.directory, 'peer.key')}`;
  await outputOf(quorate(['restore', backup, ...node, peerKey, '--bump-revision=0']));
  await cluster.start('n1');
  const client = await cluster.connect({ timeoutMs: 60_000, ...root });
  const { hash, header } = await client.maintenance.hashKv('n1');
  // As 0.1.0 reports them after its own restore.
  assert.deepEqual([hash, header.revision], [787_070_498, 142]);
  const { leases } = await client.lease.list();
  const { keys } = await client.lease.timeToLive(leases[0] ?? 0n, { keys: true });
  assert.deepEqual([leases.length, keys.map(text)], [1, ['leased']]);
  const reader = await cluster.connect({ timeoutMs: 60_000, username: 'reader', userPassword: 'of reader' });
  assert.equal((await reader.kv.get('key/', { prefix: true })).count, 19);
  await assert.rejects(reader.kv.get('leased'), /permission denied/);
});

test("a node of 0.1.0 with a NATS server of its own keeps its peer key and its clients' password", async (t) => {
  const nodes = new OwnNodes(t);
  const node = await nodes.add('n1', drawing);
  mkdirSync(node.directory);
  execFileSync('tar', ['xzf', join(formats, 'own-nats-1.tgz'), '-C', node.directory]);
  const secrets = () => [readFileSync(node.files.peerKey, 'utf8'), node.access().password];
  const stored = secrets();
  await node.launch().ready();
  assert.deepEqual(secrets(), stored);
  assert.equal(await (await nodes.connect(node)).text.get('key'), 'value');
});

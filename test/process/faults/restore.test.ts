/** `quorate restore`, and the cluster that is started on its result, on real processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { program } from '../../../cli/up/node-process.js';
import { boltBytes, hex, withHash, workedExample } from '../../store/etcd-file/files.js';
import { PUT, walBytes, walName } from '../../store/restore/wal-bytes.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 0, flags: { 'initial-cluster-state': 'existing' } });
const file = join(cluster.directory, 'member', 'snap', 'db');
mkdirSync(join(file, '..'), { recursive: true });

function restore(bytes: Uint8Array, name: string, ...flags: string[]) {
  writeFileSync(file, bytes);
  const words = ['--name', name, '--cluster-name=test', '--data-dir', cluster.dataDirectory(name), ...flags, file];
  return spawnSync(process.execPath, [program, 'restore', ...words], { encoding: 'utf8', env: {} });
}

function assertRefused(code: number, text: RegExp, bytes: Uint8Array, ...flags: string[]): void {
  const { status, stderr } = restore(bytes, 'refused', ...flags);
  assert.match(stderr, text);
  assert.deepEqual([status, existsSync(cluster.dataDirectory('refused'))], [code, false]);
}

test('members found a cluster only on the same restored state, and serve it', async () => {
  const members = '--initial-members=n1,n2';
  assert.match(restore(workedExample(), 'n1', members).stdout, /revision +1000000003 [^]*quorate serve --name=n1 /);
  restore(workedExample(), 'n2', members, '--bump-revision=0');
  const started = cluster.start('n1');
  cluster.launch('n2');
  await cluster.logged('n1', /n2 has the restored state \w+ at revision 3, this node has/);
  await cluster.kill('n2');
  rmSync(cluster.dataDirectory('n2'), { recursive: true });
  restore(workedExample(), 'n2', members);
  await Promise.all([started, cluster.start('n2')]);

  const { kv, lease } = await cluster.connect({ timeoutMs: 20_000 });
  const [held] = (await kv.get('a')).kvs;
  assert.equal(held?.modRevision, 2);
  await assert.rejects(kv.get('b', { revision: 2 }), /compacted/);
  await assert.rejects(lease.revoke(0x1234n), /lease not found/);
  assert.ok((await lease.revoke(held.lease)).header.revision > 1e9);
});

test('a damaged file and a name outside the list are refused, and leave no directory', () => {
  assertRefused(4, /is damaged: it ends with the SHA-256/, workedExample().fill(1, 9_000, 9_001));
  assertRefused(4, /needs --skip-hash-check/, workedExample().subarray(0, -32));
  assertRefused(4, /is not the key of a revision/, withHash(boltBytes({ key: [['x', 'y']], meta: [] })));
  assertRefused(2, /does not include this node/, workedExample(), '--initial-members=n1');
});

test('a directory that is not empty is left as it is', () => {
  mkdirSync(join(cluster.dataDirectory('used'), 'store/0'), { recursive: true });
  assert.match(restore(workedExample(), 'used').stderr, /is not empty \(store\)/);
  assert.deepEqual(readdirSync(cluster.dataDirectory('used')), ['store']);
});

test('a file with authentication needs a peer key and a root, and becomes an open cluster only on request', () => {
  const withRoot = (record: string) =>
    withHash(boltBytes({ auth: [['authEnabled', '\x01']], authUsers: [['root', `\n\x04root${record}`]], key: [] }));
  const [bytes, key] = [withRoot('\x12\x06$2junk\x1a\x04root'), '--peer-key-file=peer.key'];
  assertRefused(2, /has authentication enabled \(users: "root"\).*--peer-key-file/, bytes);
  assertRefused(2, /no user root with the role root/, withRoot(''), key);
  const kept = restore(bytes, 'kept', key);
  assert.match(kept.stderr, /^warning: these users cannot log in.*: "root"\./);
  assert.match(kept.stdout, /quorate serve .*--peer-key-file=/);
  assert.doesNotMatch(kept.stdout + kept.stderr, /junk/);
  const { status, stderr } = restore(bytes, 'open', '--discard-auth');
  assert.match(stderr, /warning: users and roles were not restored/);
  assert.equal(status, 0);
});

test('a restore warns of a wrong hash that it skips, and of a corruption alarm', () => {
  const withAlarm = (kind: string) =>
    withHash(boltBytes({ alarm: [[hex(`08 ffffffffffffffffff01 10 ${kind}`), '']], key: [] }));
  const corrupt = restore(withAlarm('02'), 'corrupt', '--skip-hash-check');
  assert.match(corrupt.stderr, /^warning: etcd had raised its CORRUPT alarm.*\n$/);
  const full = withAlarm('01');
  const damaged = restore(full.fill(0, full.length - 32), 'damaged', '--skip-hash-check');
  assert.match(damaged.stderr, /^warning: .* does not match its SHA-256.*\n$/);
  assert.deepEqual([corrupt.status, damaged.status], [0, 0]);
});

test("a database that is behind etcd's log is refused", () => {
  const directory = join(cluster.directory, 'member', 'wal');
  mkdirSync(directory);
  writeFileSync(join(directory, walName(0)), walBytes([[1, PUT]]));
  assertRefused(2, /holds 1 write that/, workedExample().subarray(0, -32), '--skip-hash-check');
});

/** What a node makes of its flags before anything starts. */
import assert from 'node:assert/strict';
import fs, { existsSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { writeClusterRecord } from '../../../server/options/cluster-record.js';
import { readConfiguration, warnOfConfiguration } from '../../../server/serve/configuration.js';
import { newAuthority } from '../../access/certificates.js';
import { silentLogger } from '../../actors/test-ports.js';
import { temporaryDirectory, temporaryFile } from '../../support/directories.js';

type Flags = Readonly<Record<string, string>>;

function read(more: Flags, isInsecureImplied = false) {
  const flags = { name: 'n1', 'log-level': 'error', 'data-dir': temporaryDirectory(), ...more };
  return readConfiguration({ flags, environment: {}, isInsecureImplied });
}

async function warningsOf(flags: Flags): Promise<string> {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
  warnOfConfiguration({ ...(await read(flags)), logger });
  return warnings.join();
}

test('once its record is written, a node creates no cluster, and warns if its data is missing', async () => {
  const file = join(temporaryDirectory(), 'record');
  const flags = { 'cluster-record': file };
  assert.deepEqual((await read(flags)).settings.initial_members, ['n1']);
  assert.doesNotMatch(await warningsOf(flags), /has been in a cluster/);
  assert.ok(!existsSync(file));

  await writeClusterRecord(file, silentLogger);
  assert.deepEqual((await read({ ...flags, 'initial-cluster-state': 'new' })).settings.initial_members, []);
  assert.match(await warningsOf(flags), /has been in a cluster/);
  const directory = temporaryDirectory();
  const id = '1'.repeat(16);
  const identity = { format: 1, member_id: id, cluster_id: id, name: 'n1', cluster_name: 'quorate', epoch: 1 };
  writeFileSync(join(directory, 'identity.json'), JSON.stringify(identity));
  assert.doesNotMatch(await warningsOf({ ...flags, 'data-dir': directory }), /has been in a cluster/);
});

test('a record that cannot be written is logged, and does not stop a running node', async () => {
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (text: string) => void errors.push(text) };
  await writeClusterRecord(join(temporaryFile('file', ''), 'record'), logger);
  assert.deepEqual(errors, ['cannot write --cluster-record']);
});

test('a directory that the node must write to is refused at the start if it is read-only', async (t) => {
  const directory = temporaryDirectory();
  const { accessSync } = fs;
  // A mode would not keep root out.
  t.mock.method(fs, 'accessSync', (path: string, mode = 0) => {
    if (path === directory && mode & fs.constants.W_OK) throw new Error('EROFS');
    accessSync(path, mode);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const record = join(directory, 'record');
  await assert.rejects(read({ 'data-dir': directory }), /--data-dir: .* not a writable directory/);
  await assert.rejects(read({ 'cluster-record': record }), /--cluster-record: .* can write to: EROFS/);
  await assert.rejects(read({ 'cluster-record': join(directory, 'none', 'record') }), /can write to: ENOENT/);
  writeFileSync(record, '');
  await read({ 'cluster-record': record });
});

test("etcd's data directory is refused", async () => {
  const directory = temporaryDirectory();
  fs.mkdirSync(join(directory, 'member', 'wal'), { recursive: true });
  await assert.rejects(read({ 'data-dir': directory }), /contains etcd's data/);
});

test('the end of the log is trusted only with its flag', async () => {
  assert.equal((await read({})).settings.trust_log_end, false);
  assert.equal((await read({ 'trust-log-end': 'true' })).settings.trust_log_end, true);
});

test('only an --insecure-listen that the operator has given opens the NATS port', async () => {
  const { certificate, key } = newAuthority('n1');
  const own = {
    'listen-peer-urls': 'http://127.0.0.1:2380',
    'peer-key-file': temporaryFile('peer.key', 'a key that only this test has'),
    'insecure-listen': 'true',
  };
  await assert.rejects(read({ ...own, 'listen-nats-urls': 'nats://0.0.0.0:4222' }, true), /would expose passwords/);
  await assert.rejects(read({ ...own, servers: '127.0.0.1:4222' }), /--servers is for external/);
  const files = { 'cert-file': temporaryFile('cert.pem', certificate), 'key-file': temporaryFile('key.pem', key) };
  for (const isImplied of [true, false]) {
    const { ownNatsPlan, peerKey } = await read(
      { ...own, ...files, 'listen-nats-urls': 'tls://0.0.0.0:4222' },
      isImplied,
    );
    assert.deepEqual([ownNatsPlan?.clients?.isTlsOptional, peerKey?.length], [!isImplied, 32]);
  }
});

test('a node warns of each way in that needs no credentials', async () => {
  assert.doesNotMatch(await warningsOf({}), /anyone/);
  const open = { 'listen-client-urls': 'http://10.0.0.1:2379', 'insecure-listen': 'true' };
  assert.match(await warningsOf({ servers: '10.0.0.1:4222' }), /require no credentials/);
  assert.match(await warningsOf({ drill: 'true' }), /--drill: anyone/);
  assert.notEqual(await warningsOf(open), await warningsOf({}));
});

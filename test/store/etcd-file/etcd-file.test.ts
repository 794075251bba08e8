/** Opening etcd's files: a known one to the byte, what etcd may leave in them, and what is refused. */
import assert from 'node:assert/strict';
import { rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BadFileError } from '../../../store/bolt/format.js';
import { type EtcdFile, openEtcdFile } from '../../../store/etcd-file/etcd-file.js';
import { encodeRevisionKey } from '../../../store/etcd-file/layout.js';
import { LiveKeys, statusOf } from '../../../store/etcd-file/status.js';
import { temporaryDirectory } from '../../support/directories.js';
import { boltBytes, type Buckets, changesOf, hex, readContents, withHash, workedExample } from './files.js';

const directory = temporaryDirectory();
const path = join(directory, 'snapshot.db');
const example = workedExample();

function open(bytes: Uint8Array | string, options?: Parameters<typeof openEtcdFile>[1]): Promise<EtcdFile> {
  rmSync(path, { force: true });
  writeFileSync(path, bytes);
  return openEtcdFile(path, options);
}

function flipped(at: number, bit = at % 8): Buffer {
  const bytes = Buffer.from(example);
  bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
  return bytes;
}

test('a file that etcd 3.4 to 3.7 serve is written to the byte, and has the status that they report', async () => {
  const file = await open(example);
  assert.equal(file.sha256, 'f43ed9a04680bdcea556817aef8af1cad626f1cbe101f8625690ee1fcd93d1ca');
  assert.deepEqual([file.kind, file.revision, file.compact_revision, file.auth_enabled], ['snapshot', 3, -1, false]);
  const status = { hash: 0x46bacad3, revision: 3, totalKey: 1, totalSize: 12_288, version: '', entries: 4 };
  assert.deepEqual(statusOf(file), status);
  assert.deepEqual(changesOf(file), ['2.0 a=1 c2 v1 l4660', '2.1 b=2 c2 v1 l0', '3.0 b deleted']);
  assert.deepEqual([...file.leases()], [{ id: 0x1234n, ttl_ms: 600_000, remaining_ms: 0 }]);
  truncateSync(path, 9000);
  assert.throws(() => statusOf(file), /became shorter/);
  await file.close();
});

test('a flipped bit or a cut is refused wherever it is', async () => {
  for (let at = 1; at < example.length; at += at % 4096 < 100 ? 7 : 100) {
    await assert.rejects(open(flipped(at)), BadFileError, `bit at ${at}`);
    await assert.rejects(open(example.subarray(0, at)), at < 20 ? /not an etcd snapshot/ : /truncated/);
  }
  for (const at of [32, 8224, 12_288]) await assert.rejects(open(example.subarray(0, at)), /truncated/);
  await assert.rejects(open(withHash(example.subarray(0, 8192))), /has 8192 bytes and needs at least 12288/);
});

test('a missing or wrong hash is accepted only on request', async () => {
  const padded = Buffer.concat([example.subarray(0, -32)], 32_768);
  await assert.rejects(open(padded), /--skip-hash-check/);
  const bare = await open(padded, { hash: 'optional' });
  assert.deepEqual([bare.kind, statusOf(bare).totalSize], ['database', 12_288]);
  await bare.close();
  await assert.rejects(open(flipped(12_300), { hash: 'optional' }), /but its content has f43ed9a0/);
  await (await open(flipped(12_300), { hash: 'ignored' })).close();
});

test('other things are refused by name', async () => {
  await assert.rejects(open(''), { message: `${path} is empty` });
  await assert.rejects(open('SQLite format 3'.repeat(1000)), /is not an etcd snapshot/);
  await assert.rejects(open(withHash(boltBytes({ logs: [] }))), /not one of etcd/);
  await assert.rejects(openEtcdFile(directory), /is not a regular file/);
  await assert.rejects(openEtcdFile(`${path}.gone`), /does not exist/);
  await assert.rejects(openEtcdFile(join(path, 'below')), /cannot be read: ENOTDIR/);
});

const at2 = encodeRevisionKey(2);
const deletionAt2 = Buffer.concat([at2, Buffer.from('t')]);
const record = hex('0a0161 1002 1802 2001');

test('bumped revisions, unfinished compactions, lone deletions and users are read', () => {
  const file = readContents(
    boltBytes({
      key: [
        [deletionAt2, hex('0a0161')],
        [encodeRevisionKey(1002), ''],
      ],
      meta: [
        ['consistent_index', hex('0000000000000107')],
        ['finishedCompactRev', at2],
        ['scheduledCompactRev', encodeRevisionKey(1001)],
        ['storageVersion', '3.6.0'],
      ],
      auth: [['authEnabled', hex('01')]],
      authUsers: [['root', hex('0a04726f6f74')]],
    }),
  );
  assert.deepEqual([file.revision, file.compact_revision, file.consistent_index], [1002, 1001, 263]);
  assert.deepEqual([file.auth_enabled, file.users(), changesOf(file)], [true, ['root'], ['2.0 a deleted']]);
  const { revision, totalKey, version } = statusOf(file);
  assert.deepEqual([revision, totalKey, version], [1002, 1, '3.6.0']);
});

test('records that etcd would misread are refused', () => {
  const one = (name: string, key: Buffer | string, value: string): Buckets => ({ [name]: [[key, hex(value)]] });
  const refused = (buckets: Buckets, message: RegExp): void =>
    assert.throws(() => statusOf(readContents(boltBytes({ key: [], ...buckets }))), { name: 'BadFileError', message });
  refused(one('key', hex('0000000000000002 2d 0000000000000000'), ''), /not the key of a revision/);
  refused(one('key', encodeRevisionKey(2 ** 53), ''), /below 2\^53/);
  refused(one('key', at2, '0a0161'), /version 0/);
  refused(one('key', at2, '0a0161 1002 1803 2001'), /mod_revision 3/);
  refused(one('key', at2, '0a0161 1002 1802 2001 2affffffff0f'), /not a KeyValue/);
  refused(one('key', at2, '1002 1802 2001'), /has no key/);
  refused({ key: [[deletionAt2, record]] }, /more than a key/);
  refused(
    {
      key: [
        [at2, record],
        [deletionAt2, hex('0a0161')],
      ],
    },
    /appears twice/,
  );
  refused(one('lease', hex('3412000000000000'), '08b424 10d804'), /has the id 1234/);
  refused(one('lease', hex('0000000000001234'), '08b424'), /TTL of 0 s/);
  refused(one('meta', 'finishedCompactRev', '02'), /finishedCompactRev cannot be 0x02/);
});

test('without a hash, a flipped bit in the data causes no error but a refusal', () => {
  for (let bit = 0x2000 * 8; bit < 0x2150 * 8; bit++) {
    try {
      statusOf(readContents(flipped(bit >> 3, bit % 8)));
    } catch (error) {
      assert.ok(error instanceof BadFileError, error as Error);
    }
  }
});

test('many similar keys are counted exactly', () => {
  const keys = new LiveKeys();
  const key = Buffer.alloc(8);
  for (let n = 0; n < 600_000; n++) {
    key.writeUInt32BE(n % 300_000, 4);
    keys.set(key, n < 300_000 || n % 3 > 0);
  }
  assert.equal(keys.count, 200_000);
});

test('alarms, lease times and users are read as etcd means them, and broken users are refused', () => {
  const read = (buckets: Buckets) => readContents(boltBytes({ key: [], ...buckets }));
  const hasCorrupt = (...kinds: string[]) =>
    read({ alarm: kinds.map((kind) => [hex(`0801 10${kind}`), '']) }).hasCorruptAlarm();
  assert.deepEqual([hasCorrupt('01'), hasCorrupt('01', '02')], [false, true]);
  const leases = read({ lease: [[hex('0000000000000007'), hex('0807 1005 1806')]] }).leases();
  assert.deepEqual([...leases], [{ id: 7n, ttl_ms: 5_000, remaining_ms: 5_000 }]);
  assert.deepEqual(
    [read({}).accounts(), read({ auth: [['authEnabled', hex('01')]] }).accounts()?.enabled],
    [null, true],
  );
  const { users } = read({ authUsers: [['u', hex('0a0175 120168 1a0162 1a0161 1a0162 22020801')]] }).allAccounts();
  assert.partialDeepStrictEqual(users, [{ name: 'u', hash: '', no_password: true }]);
  assert.deepEqual(users[0]?.roles, ['a', 'b']);
  const { roles } = read({ authRoles: [['r', hex('0a0172 1203120162 12050801120161')]] }).allAccounts();
  assert.deepEqual(
    roles[0]?.permissions.map(({ type }) => type),
    ['write', 'read'],
  );
  const broken: readonly Buckets[] = [
    { authUsers: [['v', hex('0a0175')]] },
    { authUsers: [[hex('ff'), hex('0a01ff')]] },
    { authRoles: [['r', hex('0a0172 12020803')]] },
    { auth: [['authRevision', hex('7f00000000000000')]] },
  ];
  for (const buckets of broken) assert.throws(() => read(buckets).accounts(), BadFileError);
});

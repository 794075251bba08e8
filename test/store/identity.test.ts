/** A data directory's identity: drawn once, its epoch raised at each start, and locked to one process. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, rename } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { fromText } from '../../common/base/bytes.js';
import { type ClusterId, memberId, bootCount } from '../../common/raft-types.js';
import { type DirectoryLock, SocketLock } from '../../store/engine/directory-lock.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { FileIdentity } from '../../store/identity.js';
import { DamagedError, DirectoryError, DiskError } from '../../store/errors.js';
import { temporaryDirectory } from '../support/directories.js';
import { Program } from '../support/programs.js';
import { memoryDisk, type MemoryDisk } from './engine/memory-disk.js';

const free: DirectoryLock = { acquire: async () => undefined, release: async () => undefined };

function identityOn(disk: MemoryDisk, ...ids: bigint[]): FileIdentity {
  return new FileIdentity(disk, free, () => memberId(ids.shift() ?? 0xfedc_ba98_7654_3210n));
}

test('[safety] an identity is drawn once, is never 0, and its epoch is raised and synced at each start', async () => {
  const disk = memoryDisk();
  const first = await identityOn(disk, 0n, 0x8000_0000_0000_0001n).open('n1', 'quorate');
  assert.equal(first.member_id, 0x8000_0000_0000_0001n);
  assert.equal(bootCount(first.epoch), 1);
  for (let starts = 2; starts < 6; starts++) {
    disk.journal.length = 0;
    const again = await identityOn(disk).open('n1', 'quorate');
    assert.deepEqual({ ...again, epoch: bootCount(again.epoch) }, { ...first, epoch: starts, terminates_log: true });
    assert.deepEqual(disk.journal.slice(-4), [
      'write identity.json.next',
      'sync identity.json.next',
      'rename identity.json.next',
      'syncDirectory .',
    ]);
  }
});

test('a start that was cut short leaves the identity as it was', async () => {
  const disk = memoryDisk();
  const first = await identityOn(disk).open('n1', 'quorate');
  disk.fail('sync', 'EIO');
  await assert.rejects(identityOn(disk).open('n1', 'quorate'), DiskError);
  const again = await identityOn(disk).open('n1', 'quorate');
  assert.deepEqual({ ...again, epoch: bootCount(again.epoch) }, { ...first, epoch: 2, terminates_log: true });
});

test('another name, another cluster and a newer format are refused with what would be right', async () => {
  const disk = memoryDisk();
  await identityOn(disk).open('n1', 'quorate');
  await assert.rejects(identityOn(disk).open('n2', 'quorate'), /belongs to node n1, not to n2.*--name n1/);
  await assert.rejects(identityOn(disk).open('n2', 'quorate'), DirectoryError);
  await assert.rejects(identityOn(disk).open('n1', 'other'), /belongs to cluster quorate, not to other/);
  const content = (disk.files.get('identity.json') as Buffer).toString();
  disk.files.set('identity.json', Buffer.from(content.replace('"format": 1', '"format": 5')));
  await assert.rejects(identityOn(disk).open('n1', 'quorate'), /format 5 is not known to this build/);
});

test('what is no identity is damage', async () => {
  for (const content of ['', '{', 'null', '{"format":1}', '{"format":1,"member_id":"xyz","name":"n1"}', '\xff\xfe']) {
    const disk = memoryDisk(new Map([['identity.json', Buffer.from(content, 'latin1')]]));
    await assert.rejects(identityOn(disk).open('n1', 'quorate'), DamagedError, content);
  }
});

test('[safety] a log without an identity draws no new one', async () => {
  const disk = memoryDisk(new Map([['log/0000000000000001', Buffer.from(fromText('x'))]]));
  await assert.rejects(identityOn(disk).open('n1', 'quorate'), /identity.json is missing, but log\/ holds 1 files/);
});

test('[safety] a member of a cluster does not start without its log, wherever its state lies', async () => {
  const disk = memoryDisk();
  const identity = identityOn(disk);
  assert.equal((await identity.open('n1', 'quorate')).cluster, null);
  const cluster = 0x1234n as ClusterId;
  await identity.join(cluster);
  await identity.close();
  disk.files.set('store/1/CURRENT', Buffer.from('x'));
  await assert.rejects(identityOn(disk).open('n1', 'quorate'), /log\/ is empty.*0000000000001234.*is mounted/);
  disk.files.set('log/0000000000000001', Buffer.from('x'));
  const again = identityOn(disk);
  assert.equal((await again.open('n1', 'quorate')).cluster, cluster);
  await assert.rejects(again.join(5n as ClusterId), /another data directory/);
});

test('[safety] a directory that is in use is refused, and free again when it is closed', async () => {
  const directory = temporaryDirectory();
  const open = () => new FileIdentity(new FileDisk(directory), new SocketLock(directory), () => memberId(7n));
  const holder = open();
  await holder.open('n1', 'quorate');
  // What a process leaves that is killed while it starts.
  const killed = createServer().listen(join(directory, 's'));
  await once(killed, 'listening');
  await rename(join(directory, 's'), join(directory, 'lock.killed'));
  killed.close();
  await assert.rejects(open().open('n1', 'quorate'), /in use by another process/);
  await assert.rejects(open().open('n1', 'quorate'), DirectoryError);
  await holder.close();
  const next = open();
  assert.equal(bootCount((await next.open('n1', 'quorate')).epoch), 2, 'a refused start counts for nothing');
  await next.close();
  assert.deepEqual(await readdir(directory), ['identity.json']);
});

test('[safety] a directory whose path is longer than a socket’s address is kept as well', async () => {
  const directory = temporaryDirectory();
  const long = join(directory, 'd'.repeat(150));
  const lock = new SocketLock(long);
  await lock.acquire();
  await assert.rejects(new SocketLock(long).acquire(), /in use/);
  await lock.release();
  assert.deepEqual(await readdir(long), []);
});

test('[safety] of many that start at once, at most one holds the directory', async () => {
  const directory = temporaryDirectory();
  const locks = Array.from({ length: 8 }, () => new SocketLock(directory));
  const outcomes = await Promise.allSettled(locks.map((lock) => lock.acquire()));
  assert.ok(outcomes.filter((outcome) => outcome.status === 'fulfilled').length <= 1);
  await Promise.all(locks.map((lock) => lock.release()));
  const last = new SocketLock(directory);
  await last.acquire();
  await last.release();
});

test('[safety] a process that is stopped still holds its directory; one that was killed does not', async () => {
  const directory = temporaryDirectory();
  const lockFile = new URL('../../store/engine/directory-lock.js', import.meta.url).href;
  const program = `import { SocketLock } from ${JSON.stringify(lockFile)};
      await new SocketLock(process.argv[1]).acquire(); console.log('held'); process.stdin.resume();`;
  const holder = new Program(process.execPath, ['--input-type=module', '-e', program, directory]);
  try {
    await holder.printed(/held/, 'stdout');
    holder.child.kill('SIGSTOP');
    await assert.rejects(new SocketLock(directory).acquire(), /in use/);
  } finally {
    await holder.stop('SIGKILL');
  }
  const lock = new SocketLock(directory);
  await lock.acquire();
  assert.equal((await readdir(directory)).length, 1, 'the dead one’s socket is removed');
  await lock.release();
});

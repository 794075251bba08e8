/** What a file system puts on a volume, and what a power cut leaves of a small file, is neither data nor damage. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClusterId, memberId } from '../../common/raft-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import type { Disk } from '../../store/engine/ports.js';
import { DamagedError, DiskError } from '../../store/errors.js';
import { FileIdentity } from '../../store/identity.js';
import { ReplicaFile } from '../../store/replica/replica-file.js';
import { requireEmpty, restoreDirectory } from '../../store/restore/restore-directory.js';
import { memoryDisk, type MemoryDisk } from './engine/memory-disk.js';

const NAMES = ['lost+found/#12', '.snapshot/hourly/log', '.DS_Store', '.Trash-1000/x', '.nfs00a1', 'aquota.user'];
const ON_VOLUMES = ['', 'log/', 'store/'].flatMap((mount) => NAMES.map((name) => mount + name));

function diskWith(...paths: readonly string[]): MemoryDisk {
  const disk = memoryDisk(new Map(paths.map((path) => [path, Buffer.alloc(0)])));
  const top = (): string[] => [...new Set([...disk.files.keys()].map((path) => path.split('/')[0] ?? ''))];
  return { ...disk, list: async (directory) => (directory === '.' ? top() : disk.list(directory)) };
}

const free = { acquire: async () => undefined, release: async () => undefined };
const identityOn = (disk: Disk) => new FileIdentity(disk, free, () => memberId(7n));

const IMPORTED = { digest: 'd', revision: 1, keys: 0, leases: 0, detached: 0 };
const restore = (disk: Disk, fill = async () => IMPORTED) =>
  restoreDirectory({ disk, engines: new MemoryEngineFactory(), name: 'n1', cluster_name: 'c', members: ['n1'] }, fill);

test('a member and a replica start on new volumes, but not on data that have lost their owner', async () => {
  for (const open of [(disk: Disk) => identityOn(disk).open('n1', 'c'), (disk: Disk) => ReplicaFile.open(disk, 'c')]) {
    await open(diskWith(...ON_VOLUMES));
    for (const data of ['log/0000000000000001', 'store/1/CURRENT', 'store/1.kept/CURRENT', 'store/damage.json']) {
      await assert.rejects(open(diskWith(...ON_VOLUMES, data)), /is missing|belongs to a member/);
    }
  }
});

test("[safety] a new volume in place of a member's log is a lost log", async () => {
  const disk = diskWith(...ON_VOLUMES);
  const identity = identityOn(disk);
  await identity.open('n1', 'c');
  await identity.join(5n as ClusterId);
  await assert.rejects(identityOn(disk).open('n1', 'c'), /log\/ is empty/);
});

test('[safety] a node that reopens a deleted directory creates nothing', async (t) => {
  const disk = diskWith();
  const identity = identityOn(disk);
  await identity.open('n1', 'c');
  await identity.close();
  disk.files.clear();
  const makeDirectory = t.mock.method(disk, 'makeDirectory');
  await assert.rejects(identity.open('n1', 'c'), DamagedError);
  assert.deepEqual([disk.files.size, makeDirectory.mock.callCount()], [0, 0]);
});

test("a restore leaves a volume's files alone, whether it succeeds or fails", async () => {
  const disk = diskWith(...ON_VOLUMES, 'RESTORING', 'store/1/CURRENT');
  const readOnly = Object.assign(new Error('read-only file system'), { code: 'EROFS' });
  await assert.rejects(
    restore(disk, () => Promise.reject(readOnly)),
    DiskError,
  );
  assert.deepEqual([...disk.files.keys()], ON_VOLUMES);
  await restore(disk);
  assert.deepEqual([...disk.files.keys()], [...ON_VOLUMES, 'identity.json']);
});

test('a restore accepts temporary files, and refuses all content', async () => {
  await requireEmpty(diskWith('RESTORING.next', 'identity.json.next', 'replica.json.next'));
  for (const path of ['notes.txt', 'log/0000000000000001', 'store/1/CURRENT', 'store/notes.txt']) {
    await assert.rejects(requireEmpty(diskWith(...ON_VOLUMES, path)), /it is not empty/);
  }
});

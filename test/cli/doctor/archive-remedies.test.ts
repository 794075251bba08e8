/** Each test causes a trouble in the archive of a member in memory, follows the advice, and sees it well again. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { hex16 } from '../../../common/base/bytes.js';
import { parseBackupName } from '../../../store/archive/names.js';
import type { BackupDirectory } from '../../../store/ports.js';
import type { MorePorts } from '../../../test-kit/testing/member.js';
import { MemoryCopyFiles } from '../../../test-kit/testing/simulated/memory-copy-files.js';
import { memoryDisk } from '../../store/engine/memory-disk.js';
import { patient, textOf } from './in-memory.js';

const DAY_MS = 86_400_000;
/** A member surveys its directory every ten seconds. In this time it also writes a backup, if it needs one. */
const SURVEYS_MS = 30_000;
const archive = { keep_ms: 7 * DAY_MS, bytes_max: 1e9 };
const settings = { backup_schedule: { directory: 'backups', interval_ms: 7 * DAY_MS, keep: 3, archive } };

/** The file system of `--backup-dir`, and the machine's calendar. Both outlive a cluster. */
function backupMachine() {
  const disk = memoryDisk();
  const machine = { free_bytes: Infinity, ahead_ms: 0 };
  const copyFiles = new MemoryCopyFiles();

  const write = async (path: string, bytes: Uint8Array, at = 0): Promise<void> => {
    const file = await disk.open(path);
    await file.write(bytes, at);
    await file.close();
  };
  const backupDirectory: BackupDirectory = {
    prepare: () => Promise.resolve('new'),
    publish: async (cluster, stamp_ms, revision) => {
      const time = new Date(stamp_ms).toISOString().replace(/:|\.\d+/g, '');
      const path = `backups/${time}-${hex16(cluster)}-n1-r${revision}.db`;
      await write(path, copyFiles.published.get('new') ?? assert.fail('no backup was written'));
      return { path, stamp_ms, revision };
    },
    list: async () => {
      const backups = (await disk.list('backups')).flatMap((name) => parseBackupName(name) ?? []);
      return backups.map((backup) => ({ ...backup, path: `backups/${backup.name}` }));
    },
    authStepOf: () => Promise.resolve(0),
    remove: ({ path }) => disk.remove(path),
  };
  const archiveDisk = Object.assign(disk, { free_bytes: () => Promise.resolve(machine.free_bytes) });
  const morePorts: MorePorts = ({ clock }) => ({
    archiveDisk,
    backupDirectory,
    copyFiles,
    clock: { ...clock, wall_ms: () => clock.wall_ms() + machine.ahead_ms },
  });
  return { disk, machine, write, morePorts };
}

/** A member with a backup of revision 1, and an archive file for each of the revisions 2, 3 and 4. */
async function archiving(t: TestContext) {
  const backups = backupMachine();
  const doctor = await patient(t, { settings, morePorts: backups.morePorts });
  const { cluster, client, run } = doctor;
  await cluster.advance(SURVEYS_MS);
  for (const key of ['a', 'b', 'c']) {
    cluster.member('n1').restart();
    await cluster.advance(3_000);
    await run(client.kv.put(key, 'archived'));
    await cluster.advance(SURVEYS_MS);
  }
  assert.deepEqual((await doctor.diagnosis()).findings, []);

  const pathOf = async (ending: string): Promise<string> => {
    const names = await backups.disk.list('backups');
    return `backups/${names.find((name) => name.endsWith(ending)) ?? assert.fail(names.join())}`;
  };
  const surveyed = () => cluster.advance(SURVEYS_MS);
  const reach = async () => (await doctor.diagnosis()).facts.find((fact) => fact.startsWith('archive')) ?? '';
  return { ...backups, ...doctor, pathOf, surveyed, reach };
}

test('archive-fails: space is freed, and the changes of the meantime are archived', async (t) => {
  const { machine, client, run, surveyed, finds, isWell, pathOf, reach } = await archiving(t);
  machine.free_bytes = 0;
  await run(client.kv.put('d', 'waits'));
  await surveyed();
  await finds('archive-fails', /n1: no space.*up to revision 4.*has free space/);
  machine.free_bytes = Infinity;
  await surveyed();
  await isWell();
  await pathOf('-r5.archive');
  assert.match(await reach(), /revision 1$/);
});

test('archive-gap: a file that was removed is put back', async (t) => {
  const { disk, surveyed, finds, isWell, pathOf, reach } = await archiving(t);
  const path = await pathOf('-r3.archive');
  await disk.rename(path, 'elsewhere/file');
  await surveyed();
  await finds('archive-gap', /^The archive has a gap: revision 3 cannot .*Put back any files/);
  await disk.rename('elsewhere/file', path);
  await surveyed();
  await isWell();
  assert.match(await reach(), /revision 1$/);
});

test('archive-gap: for a file that is lost, the warning ends a day after the next backup', async (t) => {
  const { disk, machine, surveyed, finds, isWell, pathOf, reach } = await archiving(t);
  await disk.remove(await pathOf('-r3.archive'));
  await surveyed();
  await finds('archive-gap', /the next backup is from .*a day after the next backup/);
  machine.ahead_ms = DAY_MS;
  await isWell();
  assert.match(await reach(), /but not to revision 3$/);
});

test('archive-damaged: a file is replaced with an intact copy', async (t) => {
  const { cluster, disk, write, surveyed, isWell, diagnosis, pathOf, reach } = await archiving(t);
  const path = await pathOf('-r3.archive');
  const intact = Uint8Array.from((await disk.read(path)) ?? []);
  await write(path, Buffer.from('rot'), intact.length - 8);
  await surveyed();
  const { findings } = await diagnosis();
  assert.deepEqual(
    findings.map(({ kind }) => kind),
    ['archive-gap', 'archive-damaged'],
  );
  assert.match(findings.map(textOf).join(), /-r3\.archive.*Replace each file with an intact copy and restart/);
  await write(path, intact);
  cluster.member('n1').restart();
  await surveyed();
  await isWell();
  assert.match(await reach(), /revision 1$/);
});

test('archive-damaged: a backup is moved out of the directory, and a new one takes its place', async (t) => {
  const { disk, write, surveyed, finds, isWell, pathOf, reach } = await archiving(t);
  await write(await pathOf('-r1.db'), Buffer.from('rot'), 100);
  await surveyed();
  const { evidence } = await finds('archive-damaged', /1 damaged file.*-r1\.db.*move it out of --backup-dir/);
  for (const path of evidence) await disk.rename(path, 'elsewhere/file');
  await surveyed();
  await isWell();
  assert.match(await reach(), /revision 4$/);
});

test('archive-abandoned: the directory of the old history is moved out', async (t) => {
  const { cluster: before, disk, machine, morePorts } = await archiving(t);
  await before.close();
  machine.ahead_ms = DAY_MS;
  // The same seed founds the same cluster again, as if its first data directory were put back.
  const { cluster, finds, isWell } = await patient(t, { settings, morePorts });
  await cluster.advance(SURVEYS_MS);
  const { evidence } = await finds('archive-abandoned', /backups\/abandoned-.*move that directory out of --backup-dir/);
  const [directory = ''] = evidence;
  for (const name of await disk.list(directory)) await disk.rename(`${directory}/${name}`, `elsewhere/${name}`);
  await cluster.advance(SURVEYS_MS);
  await isWell();
});

/** A restore that is killed or fails at any step, and the identity that a finished one leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId } from '../../../common/raft-types.js';
import { timeOfIds } from '../../../common/revision-clock.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import type { Disk, Engine } from '../../../store/engine/ports.js';
import { FileIdentity } from '../../../store/identity.js';
import { restoreDirectory } from '../../../store/restore/restore-directory.js';
import { replace } from '../../model/replace.js';
import { temporaryDirectory } from '../../support/directories.js';
import { bytesOf } from '../kv-steps.js';

const NAMES = { name: 'n1', cluster_name: 'c', members: ['n1', 'n2'] };
const RESTORED = { digest: 'd', revision: 103, clock_above: 3, keys: 1 };
const WALL_MS = Date.UTC(2027, 0, 1);
const lock = { acquire: async () => undefined, release: async () => undefined };

const start = (disk: Disk) => new FileIdentity(disk, lock, () => memberId(2n ** 60n)).open('n1', 'c', WALL_MS);
const fillWith = (key: string) => async (engine: Engine) => {
  await engine.write([{ type: 'put', key: bytesOf(key), value: bytesOf('v') }], true);
  return { ...RESTORED, leases: 0, detached: 0 };
};

test('a node finds what was restored, and puts the time of its first start into its id', async () => {
  const disk = new FileDisk(temporaryDirectory());
  const target = { ...NAMES, disk, engines: new MemoryEngineFactory() };
  await restoreDirectory(target, fillWith('k'));
  assert.match(Buffer.from((await disk.read('identity.json')) ?? []).toString(), /"format": ?4/);
  await assert.rejects(restoreDirectory(target, fillWith('k')), /not empty/);
  for (let starts = 0; starts < 2; starts++) {
    const { restored, member_id } = await start(disk);
    assert.deepEqual([restored, timeOfIds([member_id])], [{ ...RESTORED, members: NAMES.members }, WALL_MS]);
  }
});

for (const fate of ['fails', 'is killed']) {
  test(`[safety] a restore that ${fate} at any step leaves nothing that a node or the next restore uses`, async () => {
    for (let steps = 0; ; steps++) {
      const disk = new FileDisk(temporaryDirectory());
      const engines = new MemoryEngineFactory();
      let left = steps;
      const step = async (): Promise<void> => {
        left--;
        if (fate === 'fails' ? left === -1 : left < 0) throw new Error(fate);
      };
      const failing = replace<Disk>(disk, {
        rename: (from, to) => step().then(() => disk.rename(from, to)),
        remove: (path) => step().then(() => disk.remove(path)),
        syncDirectory: step,
      });
      const dying = replace(engines, { destroy: (path) => step().then(() => engines.destroy(path)) });
      const restoring = restoreDirectory({ ...NAMES, disk: failing, engines: dying }, fillWith('first'));
      const [{ status }] = await Promise.allSettled([restoring]);
      const names = await disk.list('.');
      if (status === 'fulfilled' || (fate === 'is killed' && names.includes('identity.json'))) break;
      if (fate === 'fails') assert.deepEqual(names, [], `step ${steps}`);
      if (names.includes('store')) await assert.rejects(start(disk), /restore/);
      await restoreDirectory(
        { ...NAMES, disk: replace<Disk>(disk, { syncDirectory: async () => undefined }), engines },
        async (engine) => {
          assert.deepEqual(await engine.getMany([bytesOf('first')]), [undefined]);
          return fillWith('second')(engine);
        },
      );
    }
  });
}

/** Downloads and backups overlap on a disk that is slow and fails, while their users give up or vanish. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { backupActor } from '../../../actors/backup/backup.js';
import { callBackup } from '../../../actors/shared/calls/backup.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { limits } from '../../../common/limits.js';
import type { ResultBody } from '../../../common/operations/registry.js';
import type { ExportResult } from '../../../store/ports.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { MemoryCopyFiles } from '../../../test-kit/testing/simulated/memory-copy-files.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import { advance } from '../../simulation/engine/advance.js';
import { withLimits } from '../../simulation/engine/small-limits.js';
import { Driver, put } from '../../store/kv-steps.js';
import { forSeeds } from '../../support/seeds.js';
import { testPorts } from '../test-ports.js';

function judgeFile(content: Uint8Array, file: { revision: number; sha256: string }, acknowledged: number): void {
  assert.equal(createHash('sha256').update(content.subarray(0, -32)).digest('hex'), file.sha256);
  assert.ok(file.revision >= acknowledged, 'a snapshot has the writes from before its request');
}

async function runSeed(seed: number): Promise<void> {
  const world = createWorld(seed);
  const { chance } = world;
  const { clock } = createIncarnation(world);
  const files = new MemoryCopyFiles();
  const ports = { ...testPorts({ clock, log: { last: 0 as never } }), random: chance.fork(), copyFiles: files };
  const { kv } = ports;
  const driver = new Driver(kv);
  const system = createActor(backupActor, { input: { ports }, systemId: 'backup' }).start().system as System;
  const rest = (ms: number) => new Promise<void>((resolve) => world.after(ms, resolve));
  // The store takes one call at a time.
  let storing: Promise<unknown> = kv.open('store/0');
  const store = (work: () => Promise<unknown>) => (storing = storing.then(work));
  const state = { send: () => void rest(5).then(() => store(() => kv.flush())) };
  const get = system.get.bind(system);
  system.get = (address) => (address === 'state' ? state : get(address)) as ReturnType<System['get']>;
  let faults = 0;

  const download = async (parts_max: number): Promise<void> => {
    const acknowledged = kv.applied.revision;
    const id = await callBackup<string>(system, (reply) => ({ type: 'begin', reply }));
    let content = Buffer.alloc(0);
    for (let parts = 0; parts < parts_max; parts++) {
      const request = { id, offset: content.length, limit: 20_000 };
      const part = await callBackup<ResultBody<'snapshot.read'>>(system, (reply) => ({ type: 'read', request, reply }));
      content = Buffer.concat([content, part.data]);
      if (part.file?.size_bytes !== content.length) continue;
      judgeFile(content, part.file, acknowledged);
      break;
    }
    if (chance.happens(0.8)) await callBackup<void>(system, (reply) => ({ type: 'end', id, reply }));
  };
  const backUp = async (path: string): Promise<void> => {
    const acknowledged = kv.applied.revision;
    const file = await callBackup<ExportResult>(system, (reply) => ({ type: 'write', path, reply }));
    judgeFile(files.published.get(path) ?? assert.fail('a backup is published'), file, acknowledged);
  };
  const use = async (n: number): Promise<void> => {
    await rest(3_000 * chance.fraction());
    await store(() => driver.apply(put('key', String(n))));
    const before = faults;
    const work = chance.happens(0.2) ? backUp(String(n)) : download(chance.pick([0, 1, 2, Infinity, Infinity]));
    await work.catch((error: Error) => {
      if (faults === before || !error.message.includes('the disk fails')) throw error;
      assert.ok(!files.published.has(String(n)), 'a backup that has failed is not published');
    });
  };
  const finish = async (work: Promise<unknown>): Promise<void> => {
    const unfinished = advance({ world, failure: null }, world.now_ms() + 2 * limits.backup_idle_ms);
    await Promise.race([work, unfinished.then(() => assert.fail('every request ends'))]);
    await unfinished;
    assert.equal(files.open, 0, 'no file stays open');
  };

  await storing;
  const delays_ms = chance.pick([
    [1, 20],
    [1, 20, 250],
  ]);
  files.before = async () => {
    await rest(chance.pick(delays_ms));
    if (!chance.happens(0.05)) return;
    faults++;
    throw new Error('the disk fails');
  };
  await withLimits({ backup_files_max: 20 }, () => finish(Promise.all(Array.from({ length: 12 }, (_, n) => use(n)))));
  files.before = () => rest(1);
  // With these limits, anything that is still counted refuses the download.
  const one = { backup_downloads_max: 1, backup_files_max: 1, backup_reads_max: 1 };
  await withLimits(one, () => finish(rest(1).then(() => download(Infinity))));
}

test('a snapshot is whole and current, fails only with the disk, and leaves nothing open', () => forSeeds(12, runSeed));

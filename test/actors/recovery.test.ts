/** What becomes of a damaged state: nothing that holds data is removed before a whole state has taken its place. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recover } from '../../actors/node/recovery.js';
import type { NodePorts } from '../../actors/shared/ports.js';
import { index } from '../../common/raft-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { numberKey } from '../../store/rows/keys.js';
import { DamagedStateError } from '../../store/errors.js';
import { eagerClock, entryOf, memberOf, put } from '../store/kv-steps.js';
import { hardState, mark } from '../store/log/log-support.js';
import { memoryDisk } from '../store/engine/memory-disk.js';
import { testPorts, testSettings } from './test-ports.js';

const settings = testSettings();
const members = [1n, 2n, 3n].map((id) => memberOf(id, `n${id}`));
const HOUR_MS = 3_600_000;

function machine() {
  const disk = memoryDisk();
  const engines = new MemoryEngineFactory();
  // Repairing a copy of what lies in memory would always succeed.
  engines.repair = () => Promise.resolve(false);
  const time = { wall_ms: 0 };
  const logged: string[] = [];
  const record = (what: string): void => void logged.push(what);
  const clock = { ...eagerClock, wall_ms: () => time.wall_ms };
  const start = (): NodePorts =>
    testPorts({ clock, logger: { info: record, warn: record, error: record } }, { disk, engines });
  const stop = async ({ kv, log }: NodePorts): Promise<void> => {
    await kv.close();
    await log.close();
  };
  /** A lost batch breaks the journal's chain. */
  const damage = async (directory: string): Promise<void> => {
    const engine = await engines.open(directory);
    await engine.write([{ type: 'delete', key: numberKey('j', 2) }], true);
    await engine.close();
  };
  return { engines, time, said: logged, start, stop, damage };
}

/** A member with four entries applied, each written alone; `trimmed`: its log begins after the third. */
async function livedIn(voters: typeof members, trimmed: boolean) {
  const made = machine();
  const ports = made.start();
  await recover(ports, settings, null);
  await ports.log.bootstrap({ cluster_name: 'quorate', members: voters });
  const entries = [2, 3, 4].map((at) => entryOf(at, put(`k${at}`, 'v')));
  await ports.log.write({ hardState: hardState(1, 4), entries });
  for (const entry of ports.log.slice(index(1), index(4), 1e9)) {
    await ports.kv.apply([entry]);
    await ports.kv.flush();
  }
  if (trimmed) await ports.log.trim({ ...mark(3, 1), configuration: { voters, learners: [] } });
  await made.stop(ports);
  await made.damage('store/0');
  return made;
}

test('[safety] a state that the log holds is built anew from it, whatever the number of members', async () => {
  const { engines, start, stop } = await livedIn(members.slice(0, 1), false);
  const ports = start();
  const { applied, state } = await recover(ports, settings, null);
  assert.deepEqual([applied, state.stateDirectory], [0, 'store/1']);
  assert.deepEqual(await engines.list('store'), ['0', '1']);
  await ports.kv.apply(ports.log.slice(index(1), index(4), 1e9));
  await ports.kv.flush();
  await stop(ports);
  const again = start();
  assert.deepEqual((await recover(again, settings, null)).applied, 4);
  assert.deepEqual(await engines.list('store'), ['1']);
  await stop(again);
});

test('[safety] where others may have it, the damaged one stays until theirs is here, over all starts', async () => {
  const { engines, start, stop } = await livedIn(members, true);
  for (let starts = 0; starts < 3; starts++) {
    const ports = start();
    const { applied, state } = await recover(ports, settings, null);
    assert.deepEqual([applied, state.stateDirectory], [0, 'store/0']);
    assert.ok((await engines.list('store')).includes('0'));
    await stop(ports);
  }
});

test('[safety] a lone member without the beginning of its log changes nothing and ends', async () => {
  const { engines, start, stop } = await livedIn(members.slice(0, 1), true);
  for (let starts = 0; starts < 2; starts++) {
    const ports = start();
    await assert.rejects(recover(ports, settings, null), /this is the only voter.*store\/0/);
    assert.deepEqual(await engines.list('store'), ['0']);
    await stop(ports);
  }
});

test('a second damage within a day is for hands, a later one is mended', async () => {
  const { time, start, stop } = await livedIn(members.slice(0, 1), false);
  const first = start();
  await recover(first, settings, null);
  await stop(first);
  const found = new DamagedStateError('a row is not what its checksum says');
  time.wall_ms = 23 * HOUR_MS;
  const second = start();
  await assert.rejects(recover(second, settings, found), /damaged again.*remove store\/damage\.json/);
  await stop(second);
  time.wall_ms = 25 * HOUR_MS;
  const third = start();
  assert.equal((await recover(third, settings, found)).state.stateDirectory, 'store/2');
  await stop(third);
});

test('[safety] a damaged state of a member in no cluster yet starts over in its place', async () => {
  const { engines, start, stop } = machine();
  const first = start();
  await recover(first, settings, null);
  await stop(first);
  const again = start();
  const { state } = await recover(again, settings, new DamagedStateError('its list of files'));
  assert.deepEqual([state.stateDirectory, await engines.list('store')], ['store/0', ['0']]);
  await stop(again);
});

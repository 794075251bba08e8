/** What becomes of a damaged state: nothing that holds data is removed before a whole state has taken its place. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recover } from '../../../actors/node/recovery.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { type ClusterId, index } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { numberKey } from '../../../store/rows/keys.js';
import { DamagedStateError, UnreadableStateError } from '../../../store/errors.js';
import { eagerClock, entryOf, memberOf, put } from '../../store/kv-steps.js';
import { hardState, mark } from '../../store/log/log-support.js';
import { memoryDisk } from '../../store/engine/memory-disk.js';
import { testPorts, testSettings } from '../test-ports.js';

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
  const damage = async (directory: string): Promise<Uint8Array> => {
    const engine = await engines.open(directory);
    const [batch] = await engine.getMany([numberKey('j', 2)]);
    await engine.write([{ type: 'delete', key: numberKey('j', 2) }], true);
    await engine.close();
    return batch ?? assert.fail('the batch was written');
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
  return { ...made, lostBatch: await made.damage('store/0') };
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

/** Writes the batch that `damage` has deleted again. */
async function mend({ engines }: ReturnType<typeof machine>, batch: Uint8Array): Promise<void> {
  const engine = await engines.open('store/0');
  await engine.write([{ type: 'put', key: numberKey('j', 2), value: batch }], true);
  await engine.close();
}

test('[safety] a state that a start found damaged is used again once its files are put back', async () => {
  const made = await livedIn(members, true);
  const first = made.start();
  assert.equal((await recover(first, settings, null)).applied, 0);
  await made.stop(first);
  await mend(made, made.lostBatch);
  const second = made.start();
  assert.equal((await recover(second, settings, null)).applied, 4);
  await made.stop(second);
});

test('[safety] a state that was found damaged in use is not used again, although it opens', async () => {
  const made = await livedIn(members, true);
  const atStart = made.start();
  await recover(atStart, settings, null);
  await made.stop(atStart);
  await mend(made, made.lostBatch);
  for (const damage of [new DamagedStateError('its hash differs'), null]) {
    const ports = made.start();
    assert.equal((await recover(ports, settings, damage)).applied, 0);
    await made.stop(ports);
  }
});

test('an unreadable file ends the start, and counts as damage if the next start cannot read it either', async () => {
  const made = await livedIn(members, true);
  const open = made.engines.open.bind(made.engines);
  const unreadable = new UnreadableStateError('the file 000007.sst cannot be read');
  made.engines.open = (directory, accept) =>
    directory === 'store/0' ? Promise.reject(unreadable) : open(directory, accept);
  const first = made.start();
  await assert.rejects(recover(first, settings, null), unreadable);
  await made.stop(first);
  const second = made.start();
  assert.equal((await recover(second, settings, null)).applied, 0);
  await made.stop(second);
});

test('a state that was deleted is fetched again, however often, and a snapshot never gets its name', async () => {
  const { engines, start, stop } = await livedIn(members, true);
  const first = start();
  await recover(first, settings, null);
  await first.log.install(first.log.start, 'store/2', 1n as ClusterId);
  await stop(first);
  for (const name of await engines.list('store')) await engines.destroy(`store/${name}`);
  const second = start();
  assert.equal((await recover(second, settings, null)).applied, 0);
  assert.equal(await second.snapshots.unused(), 'store/4');
  await stop(second);
});

test('[safety] a state that is ahead of the log opens only for --force-new-cluster', async () => {
  const made = await livedIn(members.slice(0, 1), true);
  await mend(made, made.lostBatch);
  const ahead = made.start();
  await recover(ahead, settings, null);
  await ahead.kv.apply([entryOf(5, put('k5', 'v'))]);
  await ahead.kv.flush();
  await made.stop(ahead);
  const plain = made.start();
  await assert.rejects(
    recover(plain, settings, null),
    /applied entry 5, but the log ends at 4.*--force-new-cluster \w{16}/,
  );
  await made.stop(plain);
  const forced = made.start();
  assert.equal((await recover(forced, { ...settings, force_new_cluster: '1' }, null)).applied, 5);
  await made.stop(forced);
});

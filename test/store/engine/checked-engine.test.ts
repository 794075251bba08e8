/** Row checksums: a flipped bit is found however the row is read, and rows of format 1 are migrated. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CheckedEngineFactory } from '../../../store/engine/checked-engine.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { DamagedStateError, DirectoryError } from '../../../store/errors.js';
import type { Engine, EngineWrite } from '../../../store/engine/ports.js';
import { describeEngine } from '../../compliance/engine.suite.js';

const FIRST = Buffer.from([0]);
const PAST_LAST = Buffer.from([0xff]);
const put = (key: string, value: string): EngineWrite => ({
  type: 'put',
  key: Buffer.from(key),
  value: Buffer.from(value),
});

describeEngine('checked', () => new CheckedEngineFactory(new MemoryEngineFactory()));

async function rowsOf(engine: Engine): Promise<string[]> {
  const rows: string[] = [];
  for await (const page of engine.iterate(FIRST, PAST_LAST, 30)) {
    for (const [key, value] of page) rows.push(`${Buffer.from(key).toString()}=${Buffer.from(value).toString()}`);
  }
  return rows;
}

/** Works on what lies on the disk, below the checksums. */
async function below<T>(disk: MemoryEngineFactory, work: (engine: Engine) => Promise<T>): Promise<T> {
  const engine = await disk.open('d');
  try {
    return await work(engine);
  } finally {
    await engine.close();
  }
}

test('a flipped bit in a stored value, or another row in its place, is damage and never an answer', async () => {
  const disk = new MemoryEngineFactory();
  const factory = new CheckedEngineFactory(disk);
  const engine = await factory.open('d');
  await engine.write([put('a', 'one'), put('b', 'two')], true);
  await engine.close();
  const whole = await below(disk, async (bare) => (await bare.getMany([Buffer.from('a')]))[0] ?? Buffer.alloc(0));
  const damaged = Array.from({ length: whole.length * 8 }, (_, bit) => {
    const value = Buffer.from(whole);
    value[bit >> 3] = (value[bit >> 3] as number) ^ (1 << (bit & 7));
    return value;
  });
  const other = await below(disk, async (bare) => (await bare.getMany([Buffer.from('b')]))[0] ?? Buffer.alloc(0));
  for (const value of [...damaged, other, Buffer.alloc(0), whole.subarray(1)]) {
    await below(disk, (bare) => bare.write([{ type: 'put', key: Buffer.from('a'), value }], true));
    const again = await factory.open('d');
    await assert.rejects(again.getMany([Buffer.from('a')]), DamagedStateError);
    await assert.rejects(rowsOf(again), DamagedStateError);
    await again.close();
  }
});

test('rows of format 1 get their checksums at the first opening, also after a crash at any write of it', async () => {
  const rows = Array.from({ length: 40 }, (_, n) => put(`r${String(n).padStart(2, '0')}`, 'v'.repeat(n * 2000)));
  const old = [put('mbase', '{"format":1,"pages":0}'), put('ma', 'x'), ...rows];
  const expected = old.map(({ key, ...row }) => `${String(key)}=${row.type === 'put' ? String(row.value) : ''}`).sort();
  for (let fatal = 1; fatal <= 4; fatal++) {
    const disk = new MemoryEngineFactory();
    await below(disk, (bare) => bare.write(old, true));
    let writes = 0;
    disk.beforeWrite = async () => {
      if (++writes === fatal) disk.crash((unsynced) => unsynced >> 1);
    };
    const factory = new CheckedEngineFactory(disk);
    const first = await factory.open('d').catch(() => null);
    await first?.close();
    disk.beforeWrite = null;
    const engine = await factory.open('d');
    assert.deepEqual(await rowsOf(engine), expected, `crash at write ${fatal}`);
    await engine.write([put('mbase', 'new')], true);
    assert.deepEqual((await engine.getMany([Buffer.from('mbase')])).map(String), ['new']);
    await engine.close();
  }
});

test('a build that knows only an earlier format finds a newer number where it looks, and refuses', async () => {
  const disk = new MemoryEngineFactory();
  const factory = new CheckedEngineFactory(disk);
  await (await factory.open('d')).close();
  const [row] = await below(disk, (bare) => bare.getMany([Buffer.from('mbase')]));
  assert.deepEqual(JSON.parse(String(row)), { format: 2 });
  await below(disk, (bare) => bare.write([put('mbase', '{"format":3}')], true));
  await assert.rejects(
    factory.open('d'),
    (error) => error instanceof DirectoryError && /format 3.*format 2/.test(error.message),
  );
});

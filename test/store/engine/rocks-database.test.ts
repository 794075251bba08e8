/** What the engine relies on in the binding of RocksDB that a node loads. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { loadRocksdb } from '../../../server/serve/rocksdb-package.js';
import type { EngineWrite } from '../../../store/engine/ports.js';
import type { RocksPages } from '../../../store/engine/rocks-engine.js';
import { DirectoryError } from '../../../store/errors.js';
import { temporaryDirectory } from '../../support/directories.js';

const rocksdb = await loadRocksdb(undefined);
const bytes = (text: string) => new TextEncoder().encode(text);
const put = (key: string, value: Uint8Array = bytes(key.toUpperCase())): EngineWrite => ({
  type: 'put',
  key: bytes(key),
  value,
});
const remove = (key: string): EngineWrite => ({ type: 'delete', key: bytes(key) });

async function textOf(pages: RocksPages): Promise<string> {
  const parts: Uint8Array[] = [];
  for (let page = await pages.next(); page !== null; page = await pages.next()) parts.push(...page.flat());
  await pages.end();
  return Buffer.concat(parts).toString();
}

async function opened(t: TestContext) {
  const db = await rocksdb.open(temporaryDirectory());
  t.after(() => db.close());
  const iterate = (from = 'a', to = 'z', page_bytes = 1024) =>
    db.iterate(Buffer.from(from), Buffer.from(to), page_bytes);
  return { db, iterate };
}

test('[safety] a batch is written whole or not at all, whatever is written between its pages', async (t) => {
  const { db, iterate } = await opened(t);
  await db.write([[put('a')]], false);
  async function* interrupted(): AsyncGenerator<readonly EngineWrite[]> {
    yield [put('b')];
    await db.write([[put('c')]], false);
    assert.equal(await textOf(iterate()), 'aAcC');
    yield [put('d'), remove('a')];
  }
  await db.write(interrupted(), false);
  function* failing(): Generator<readonly EngineWrite[]> {
    yield [put('e')];
    throw new Error('no more pages');
  }
  await assert.rejects(db.write(failing(), false), /no more pages/);
  await db.write([[put('f')]], true);
  assert.equal(await textOf(iterate()), 'bBcCdDfF');
});

test('a range has its first key and not its last, and no batch is written twice', async (t) => {
  const { db, iterate } = await opened(t);
  await db.write([['a', 'b', 'c', 'd', 'e'].map((key) => put(key))], false);
  for (const page_bytes of [1, 3, 1024]) assert.equal(await textOf(iterate('b', 'e', page_bytes)), 'bBcCdD');
  const earlier = iterate();
  await db.clear(Buffer.from('b'), Buffer.from('d'));
  await db.write([[put('f')]], false);
  assert.deepEqual([await textOf(earlier), await textOf(iterate())], ['aAbBcCdDeE', 'aAdDeEfF']);
});

test('the size counts the rows in memory and in live files, and a rewrite frees the deleted rows', async (t) => {
  const SIZE = 500_000;
  for (const hasFiles of [false, true]) {
    const { db, iterate } = await opened(t);
    await db.write([[put('a'), put('m', randomBytes(SIZE))]], false);
    assert.ok(db.size_bytes() > SIZE);
    if (hasFiles) await db.compact();
    assert.ok(db.size_bytes() > SIZE);
    await db.write([[remove('m')]], false);
    await db.compact();
    assert.ok(db.size_bytes() < SIZE, `${db.size_bytes()} bytes`);
    assert.equal(await textOf(iterate('\0', '\x7f')), 'aA');
  }
});

test('an iteration can be ended after the close', { timeout: 30_000 }, async () => {
  const db = await rocksdb.open(temporaryDirectory());
  await db.write([[put('a'), put('b')]], false);
  const pages = db.iterate(Buffer.from('a'), Buffer.from('z'), 1);
  await pages.next();
  await db.close();
  await pages.end();
});

test('a package that cannot read a newer RocksDB goes by the last options file', async () => {
  if (rocksdb.requireReadable === undefined) return;
  const path = temporaryDirectory();
  await rocksdb.requireReadable(path);
  const write = (name: string, version: string) =>
    writeFileSync(join(path, name), `[Version]\n  rocksdb_version=${version}\n`);
  write('OPTIONS-000005', '6.17.3');
  write('OPTIONS-000007.dbtmp', '10.0.0');
  await rocksdb.requireReadable(path);
  write('OPTIONS-000009', '10.0.0');
  await assert.rejects(rocksdb.requireReadable(path), DirectoryError);
});

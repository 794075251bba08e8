/** Small databases of the real RocksDB, as a kill leaves them, and ways to read and to break them. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { ignoreMissing } from '../../../store/engine/ignore-missing.js';
import { intactRecords } from '../../../store/engine/opening/record-file.js';
import type { Engine, EngineFactory, EngineWrite } from '../../../store/engine/ports.js';
import { temporaryDirectory } from '../../support/directories.js';

export const keyOf = (number: number): Buffer => Buffer.from(`key-${String(number).padStart(3, '0')}`);
export const put = (number: number, bytes: number): EngineWrite => ({
  type: 'put',
  key: keyOf(number),
  value: Buffer.alloc(bytes, 'v'),
});
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

/** Copies an open database, in which RocksDB may still be deleting obsolete files. */
export function copyRunning(from: string, to: string): void {
  fs.mkdirSync(to);
  for (const name of fs.readdirSync(from).filter((each) => !each.startsWith('CHECKSUMS'))) {
    try {
      fs.copyFileSync(join(from, name), join(to, name));
    } catch (error) {
      ignoreMissing(error as NodeJS.ErrnoException);
    }
  }
}

export const filesIn = (path: string): Map<string, Buffer> =>
  new Map(fs.readdirSync(path).map((name) => [name, fs.readFileSync(join(path, name))]));

export async function numbersIn(engine: Engine): Promise<number[]> {
  const values = await engine.getMany(upTo(20).map(keyOf));
  return upTo(20).filter((number) => values[number] !== undefined);
}

export function change(file: string, edit: (bytes: Buffer) => Buffer): void {
  fs.writeFileSync(file, edit(fs.readFileSync(file)));
}

/** Moves the last five batches to a second write-ahead log, as during a flush. Returns the first. */
export function splitLog(log: string): string {
  const bytes = fs.readFileSync(log);
  const end = [...intactRecords(bytes)].at(-6)?.end;
  fs.writeFileSync(log, bytes.subarray(0, end));
  fs.writeFileSync(join(log, '..', '000900.log'), bytes.subarray(end));
  return log;
}

export function databases(factoryIn: (root: string) => EngineFactory) {
  const root = temporaryDirectory();
  const factory = factoryIn(root);
  let copies = 0;

  /** A database as a kill leaves it: the keys 0 to 9 are in a data file, and 10 to 19 in the write-ahead log. */
  async function killed(value_bytes = 100) {
    copies++;
    const name = `db-${copies}`;
    const engine = await factory.open(`${name}-running`);
    for (const number of upTo(20)) {
      await engine.write([put(number, value_bytes)], true);
      if (number === 9) await engine.reclaim();
    }
    const path = join(root, name);
    copyRunning(join(root, `${name}-running`), path);
    await engine.close();
    const fileOf = (pattern: RegExp): string =>
      join(path, fs.readdirSync(path).findLast((each) => pattern.test(each)) ?? assert.fail(`no file is ${pattern}`));
    return { name, path, fileOf };
  }

  async function opened(name: string): Promise<{ numbers: number[]; findings: string }> {
    let findings = '';
    const engine = await factory.open(name, async (_, found) => void (findings = found.join()));
    const numbers = await numbersIn(engine);
    await engine.close();
    return { numbers, findings };
  }

  return { root, factory, killed, opened };
}

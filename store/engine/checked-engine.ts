/**
 * An engine wrapper that appends a checksum of key and value to each row, and verifies it on every read. The engine
 * below does not verify rows when it iterates or compacts, so it could pass on damage silently. Callers never see the
 * checksums, so snapshots and hashes are the same with and without them.
 *
 *     m base            the format of the rows, as plain JSON: builds that know only format 1 look here and refuse
 *     m base 0          what the rest of the store calls `m base`
 *     any other key     value | crc32c of key and value:4
 */
import { crc32c } from '@node-rs/crc32';
import { putUint32 } from '../../common/base/bytes.js';
import { asBuffer } from '../rows/bytes.js';
import { nameKey } from '../rows/keys.js';
import { DamagedStateError, DirectoryError } from '../errors.js';
import type { Acceptance, Engine, EngineBatch, EngineFactory, EnginePair, EngineWrite } from './ports.js';

const FORMAT = 2;
const CHECKSUM_BYTES = 4;
const MiB = 1024 * 1024;

const formatKey = nameKey('base');
const movedKey = Buffer.concat([formatKey, Buffer.of(0)]);
const BEFORE_ALL = Buffer.alloc(0);
const AFTER_ALL = Buffer.alloc(32, 0xff);

/** The row at `m base`. */
interface Format {
  readonly format: number;
  /** Set during the migration from format 1. The rows up to this key, in hex, already have checksums. */
  readonly checked_to?: string;
}

export class CheckedEngineFactory implements EngineFactory {
  constructor(private readonly bare: EngineFactory) {}

  async open(directory: string, accept?: Acceptance): Promise<Engine> {
    const opened = await this.bare.open(directory, async (engine, findings) => {
      await prepare(engine);
      await accept?.(new CheckedEngine(engine), findings);
    });
    return new CheckedEngine(opened);
  }

  destroy(directory: string): Promise<void> {
    return this.bare.destroy(directory);
  }

  list(parent: string): Promise<readonly string[]> {
    return this.bare.list(parent);
  }

  repair(damaged: string, into: string): Promise<boolean> {
    return this.bare.repair(damaged, into);
  }
}

class CheckedEngine implements Engine {
  constructor(private readonly bare: Engine) {}

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const rows = await this.bare.getMany(keys.map(storedKeyOf));
    return rows.map((row, n) => (row === undefined ? undefined : withoutChecksum(keys[n] as Uint8Array, row)));
  }

  write(batch: EngineBatch, sync: boolean): Promise<void> {
    return this.bare.write(Symbol.asyncIterator in batch ? checkedPages(batch) : batch.map(checkedWrite), sync);
  }

  iterate(from: Uint8Array, to: Uint8Array, page_bytes?: number): AsyncIterable<readonly EnginePair[]> {
    const pages = this.bare.iterate(storedKeyOf(from), storedKeyOf(to), page_bytes)[Symbol.asyncIterator]();
    const iterator: AsyncIterableIterator<readonly EnginePair[]> = {
      [Symbol.asyncIterator]: () => iterator,
      next: async () => {
        const page: IteratorResult<readonly EnginePair[], unknown> = await pages.next();
        return page.done === true ? { done: true, value: undefined } : { done: false, value: pairsOf(page.value) };
      },
      return: async () => {
        await pages.return?.();
        return { done: true, value: undefined };
      },
    };
    return iterator;
  }

  deleteRange(from: Uint8Array, to: Uint8Array): Promise<void> {
    return this.bare.deleteRange(storedKeyOf(from), storedKeyOf(to));
  }

  size_bytes(): Promise<number> {
    return this.bare.size_bytes();
  }

  reclaim(kept_bytes?: number): Promise<void> {
    return this.bare.reclaim(kept_bytes);
  }

  close(): Promise<void> {
    return this.bare.close();
  }
}

const isFormatKey = (key: Uint8Array): boolean => key.length === formatKey.length && formatKey.equals(key);
const storedKeyOf = (key: Uint8Array): Uint8Array => (isFormatKey(key) ? movedKey : key);
const keyAt = (storedKey: Uint8Array): Uint8Array =>
  storedKey.length === movedKey.length && movedKey.equals(storedKey) ? formatKey : storedKey;

const checksumOf = (key: Uint8Array, value: Uint8Array): number => crc32c(value, crc32c(key));

function checkedWrite(write: EngineWrite): EngineWrite {
  const key = storedKeyOf(write.key);
  if (write.type === 'delete') return { type: 'delete', key };
  const value = Buffer.allocUnsafe(write.value.length + CHECKSUM_BYTES);
  value.set(write.value);
  putUint32(value, write.value.length, checksumOf(write.key, write.value));
  return { type: 'put', key, value };
}

async function* checkedPages(pages: AsyncIterable<readonly EngineWrite[]>): AsyncGenerator<readonly EngineWrite[]> {
  for await (const page of pages) yield page.map(checkedWrite);
}

function withoutChecksum(key: Uint8Array, row: Uint8Array): Uint8Array {
  const end = row.length - CHECKSUM_BYTES;
  const value = row.subarray(0, Math.max(0, end));
  if (end >= 0 && asBuffer(row).readUInt32BE(end) === checksumOf(key, value)) return value;
  throw new DamagedStateError(`store: the row at ${asBuffer(key).toString('hex')} does not match its checksum`);
}

function pairsOf(rows: readonly EnginePair[]): readonly EnginePair[] {
  const pairs: EnginePair[] = [];
  for (const [storedKey, row] of rows) {
    if (isFormatKey(storedKey)) continue;
    const key = keyAt(storedKey);
    pairs.push([key, withoutChecksum(key, row)]);
  }
  return pairs;
}

/* ---- the format ----------------------------------------------------------------------------------------------- */

const formatWrite = (format: Format): EngineWrite => ({
  type: 'put',
  key: formatKey,
  value: Buffer.from(JSON.stringify(format)),
});

/** Migrates the rows to this format, from an empty store, from format 1, or from a mix of both after a crash. */
async function prepare(engine: Engine): Promise<void> {
  const [row] = await engine.getMany([formatKey]);
  const found = row === undefined ? null : readFormat(row);
  if (found !== null && found.format > FORMAT) {
    throw new DirectoryError(
      `the store has format ${String(found.format)}; this build knows format ${FORMAT}: start a newer build`,
    );
  }
  if (found?.format === FORMAT && found.checked_to === undefined) return;
  if (found?.format !== FORMAT) {
    // [safety] Write the format first, so that a build that knows only format 1 never reads rows with checksums.
    const moved: readonly EngineWrite[] =
      row === undefined ? [] : [checkedWrite({ type: 'put', key: formatKey, value: row })];
    await engine.write([formatWrite({ format: FORMAT, checked_to: '' }), ...moved], true);
  }
  await addChecksums(engine, Buffer.from(found?.checked_to ?? '', 'hex'));
  await engine.write([formatWrite({ format: FORMAT })], true);
}

/** Adds checksums to the rows after `checked_to`. Each batch records its progress, so a crash can resume from it. */
async function addChecksums(engine: Engine, checked_to: Uint8Array): Promise<void> {
  const from = checked_to.length === 0 ? BEFORE_ALL : Buffer.concat([checked_to, Buffer.of(0)]);
  for await (const rows of engine.iterate(from, AFTER_ALL, MiB)) {
    const keys = rows.map(([key]) => key).filter((key) => !isFormatKey(key) && keyAt(key) === key);
    // [safety] Read again, because only point reads verify the engine's own block checksums.
    const values = await engine.getMany(keys);
    const writes = keys.map((key, n): EngineWrite => {
      const value = values[n];
      if (value !== undefined) return checkedWrite({ type: 'put', key, value });
      throw new DamagedStateError(`store: the row at ${asBuffer(key).toString('hex')} cannot be read again`);
    });
    const last = rows.at(-1)?.[0] ?? BEFORE_ALL;
    await engine.write([...writes, formatWrite({ format: FORMAT, checked_to: asBuffer(last).toString('hex') })], false);
  }
}

function readFormat(row: Uint8Array): Format {
  try {
    const found = Object(JSON.parse(asBuffer(row).toString())) as Partial<Format>;
    if (Number.isSafeInteger(found.format)) return found as Format;
  } catch {
    // Reported below, with the row's content.
  }
  throw new DamagedStateError(`store: the format record is unreadable: ${JSON.stringify(asBuffer(row).toString())}`);
}

/**
 * The blob files of a store (*.blob), in which rocksdb-js keeps values of 2 KiB or more.
 *
 *     reference in a data file    1 | file number | offset of the value | length of the value | compression
 *     record in a blob file       length of the key:8 | length of the value:8 | expiry and checksums:16 | key | value
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { keyLayout, revisionPrefix } from '../rows/keys.js';
import type { BlobReader } from './data-file.js';
import { checkedPut, type FoundRow, Varints } from './found-row.js';
import { readSurviving } from './read-file.js';

const HEAD_BYTES = 32;
const VALUE_BYTES_MAX = 256 * 1024 * 1024;
const REVISION_HEAD = Buffer.of(keyLayout.bytesWithPart, 0, 0, 0, 0, 0, 0, 0);

export class BlobFiles {
  /** The files that lack a value which a data file refers to. */
  readonly damaged = new Set<string>();
  readonly #referenced = new Set<string>();

  constructor(
    private readonly path: string,
    private readonly names: readonly string[],
  ) {}

  readonly read: BlobReader = (sequence, key, reference) => {
    const reader = new Varints(reference, 1);
    const name = `${String(reader.next()).padStart(6, '0')}.blob`;
    const offset = reader.next();
    const length = reader.next();
    if (reference[0] !== 1 || reader.at + 1 !== reference.length || length > VALUE_BYTES_MAX) return undefined;
    const row = checkedPut(sequence, key, this.#readPart(name, offset, length));
    if (row === undefined) this.damaged.add(name);
    else this.#referenced.add(`${name} ${offset}`);
    return row;
  };

  /** The revision records that no reference points to. Each is either obsolete, or its entry in a data file is lost. */
  async *orphans(): AsyncGenerator<FoundRow> {
    for (const name of this.names.filter((each) => each.endsWith('.blob'))) {
      const file = await readSurviving(join(this.path, name));
      for (let at = file.indexOf(REVISION_HEAD); at !== -1; at = file.indexOf(REVISION_HEAD, at + 1)) {
        const offset = at + HEAD_BYTES + keyLayout.bytesWithPart;
        const key = file.subarray(at + HEAD_BYTES, offset);
        if (key.toString('latin1', 0, 1) !== revisionPrefix || this.#referenced.has(`${name} ${offset}`)) continue;
        const row = checkedPut(0, key, file.subarray(offset, offset + file.readUInt32LE(at + REVISION_HEAD.length)));
        if (row !== undefined) yield row;
      }
    }
  }

  #readPart(name: string, offset: number, length: number): Buffer {
    if (!this.names.includes(name)) return Buffer.alloc(0);
    const bytes = Buffer.allocUnsafe(length);
    const file = openSync(join(this.path, name), 'r');
    try {
      return bytes.subarray(0, readSync(file, bytes, 0, length, offset));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
      return Buffer.alloc(0);
    } finally {
      closeSync(file);
    }
  }
}

/** A row as it is found in RocksDB's files, and the checks that distinguish it from damaged bytes. */
import { crc32c } from '@node-rs/crc32';
import { keyLayout } from '../rows/keys.js';
import { baseKey } from '../state/store-state.js';

export interface FoundRow {
  /** RocksDB numbers all writes. Of two rows with one key, the higher number counts. */
  readonly sequence: number;
  readonly key: Buffer;
  /** Null for a deletion. */
  readonly value: Buffer | null;
}

/** A scanner yields null for damage. */
export type Scan = Iterable<FoundRow | null>;

/** RocksDB's types of writes. With `blob`, the value is in a blob file. */
export const writeTypes = { deletion: 0, put: 1, blob: 0x11 } as const;

const CHECKSUM_BYTES = 4;
const storedBaseKey = Buffer.concat([baseKey, Buffer.of(0)]);

/** Undefined unless the row matches its checksum (checked-engine.ts). */
export function checkedPut(sequence: number, storedKey: Buffer, stored: Buffer): FoundRow | undefined {
  const end = stored.length - CHECKSUM_BYTES;
  if (end < 0 || storedKey.length === 0) return undefined;
  // The format row has no checksum. It is returned with an empty key, so that it is skipped.
  if (storedKey.equals(baseKey)) return { sequence, key: Buffer.alloc(0), value: stored };
  const key = storedKey.equals(storedBaseKey) ? baseKey : storedKey;
  const value = stored.subarray(0, end);
  return stored.readUInt32BE(end) === crc32c(value, crc32c(key)) ? { sequence, key, value } : undefined;
}

/** A deletion has no checksum, so only the shape of its key can be checked. */
export function checkedDeletion(sequence: number, key: Buffer): FoundRow | undefined {
  const kind = key.toString('latin1', 0, 1);
  const isPlausible =
    (key.length === keyLayout.bytesWithPart && /[jkr]/.test(kind)) ||
    (key.length === keyLayout.bytes && /[jlqt]/.test(kind)) ||
    (key.length > keyLayout.bytes && kind === 'a') ||
    /^(ng|ur|uu|.unused$)/.test(key.toString('latin1', 0, 8));
  return isPlausible && sequence > 0 ? { sequence, key, value: null } : undefined;
}

/** Reads varints from bytes that may be garbage. It is much faster than a reader that throws. */
export class Varints {
  constructor(
    private readonly bytes: Buffer,
    public at: number,
  ) {}

  /** Infinity if there is no number. */
  next(): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 49 && this.at < this.bytes.length; scale *= 0x80) {
      const byte = this.bytes[this.at] as number;
      this.at++;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return Infinity;
  }

  /** A view of the next bytes, or undefined if there are too few. */
  take(length: number): Buffer | undefined {
    this.at += length;
    return this.at > this.bytes.length ? undefined : this.bytes.subarray(this.at - length, this.at);
  }
}

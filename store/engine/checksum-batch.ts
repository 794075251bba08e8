/**
 * Verifies the checksums of many small rows with one native call, since a call costs far more than hashing a row.
 * Bytes followed by their own CRC-32C, masked with RESET, return the CRC to its initial state. So a series of intact
 * rows has the CRC of no bytes, 0, and a damaged row shows as surely as it does alone.
 */
import { crc32c } from '@node-rs/crc32';

/** The four bytes, little-endian, whose CRC-32C is 0. */
const RESET = 0x9be09bab;
const CHECKSUM_BYTES = 4;
/** Copying a larger row costs more than the call that it saves. */
const ROW_BYTES_MAX = 4096;

export class ChecksumBatch {
  readonly #bytes = new Uint8Array(16 * ROW_BYTES_MAX);
  readonly #view = new DataView(this.#bytes.buffer);
  #length = 0;
  #isIntact = true;

  /** Adds a row that ends in the big-endian checksum of its key and value. False if it must be checked separately. */
  add(key: Uint8Array, row: Uint8Array): boolean {
    const size = key.length + row.length;
    if (row.length < CHECKSUM_BYTES || size > ROW_BYTES_MAX) return false;
    if (this.#length + size > this.#bytes.length) this.#isIntact = this.verify();
    this.#bytes.set(key, this.#length);
    this.#bytes.set(row, this.#length + key.length);
    this.#length += size;
    const at = this.#length - CHECKSUM_BYTES;
    this.#view.setInt32(at, this.#view.getInt32(at) ^ RESET, true);
    return true;
  }

  /** Whether all rows since the last call are intact. */
  verify(): boolean {
    const isIntact = this.#isIntact && crc32c(this.#bytes.subarray(0, this.#length)) === 0;
    this.#length = 0;
    this.#isIntact = true;
    return isIntact;
  }
}

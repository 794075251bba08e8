/**
 * Small byte arrays, carved from one buffer: an ArrayBuffer each would cost more than filling it. Any one of them keeps
 * its whole buffer alive, so arrays that are kept must not share a slab with those that are not.
 */

const BUFFER_BYTES = 32 * 1024;
const CARVED_BYTES_MAX = BUFFER_BYTES / 8;

export class Slab {
  #buffer = new ArrayBuffer(0);
  #used = 0;

  carve(length: number): Uint8Array {
    if (length > CARVED_BYTES_MAX) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(BUFFER_BYTES);
      this.#used = 0;
    }
    const carved = new Uint8Array(this.#buffer, this.#used, length);
    this.#used += length;
    return carved;
  }

  copy(bytes: Uint8Array): Uint8Array {
    // Unlike `carve`, the copying constructor does not clear the memory first.
    if (bytes.length > CARVED_BYTES_MAX) return new Uint8Array(bytes);
    const copy = this.carve(bytes.length);
    copy.set(bytes);
    return copy;
  }
}

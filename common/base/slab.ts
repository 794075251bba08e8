/**
 * Small byte arrays that are kept for long, carved from one buffer: an ArrayBuffer of its own adds about 190 bytes to
 * each. Any one of them keeps its whole buffer alive, so only arrays of about the same lifetime may share a slab.
 */

const BUFFER_BYTES = 32 * 1024;
const CARVED_BYTES_MAX = BUFFER_BYTES / 8;

export class Slab {
  #buffer = new ArrayBuffer(0);
  #used = 0;

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > CARVED_BYTES_MAX) return new Uint8Array(bytes);
    if (this.#used + bytes.length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(BUFFER_BYTES);
      this.#used = 0;
    }
    const copy = new Uint8Array(this.#buffer, this.#used, bytes.length);
    this.#used += bytes.length;
    copy.set(bytes);
    return copy;
  }
}

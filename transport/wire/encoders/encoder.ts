/** What the encoders of JSON and MessagePack share: each writes values into one growing buffer. */
import type { Value } from '../../../common/decoding/msgpack-decode.js';

const KEPT_BYTES = 64 * 1024;
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** Lists and maps can be written whole, or step by step. All users share the buffer, so each begins with `clear`. */
export abstract class Encoder {
  protected bytes = new Uint8Array(KEPT_BYTES);
  protected view = new DataView(this.bytes.buffer);
  protected end = 0;

  abstract write(value: Value): void;
  /** What was last written is a map that ends with an empty list. This opens both again, for `length` items. */
  abstract reopenList(length: number): void;
  abstract beginList(length: number): void;
  abstract beginMap(length: number): void;
  abstract beginField(position: number, name: string): void;
  /** Only JSON needs the next three methods, because MessagePack has no separators or closing brackets. */
  beginItem?(position: number): void;
  endList?(): void;
  endMap?(): void;

  encode(value: Value): Uint8Array {
    this.clear();
    this.write(value);
    return this.take().slice();
  }

  get length(): number {
    return this.end;
  }

  clear(): void {
    this.end = 0;
  }

  /** What was written. The next user of the encoder overwrites it. */
  take(): Uint8Array {
    const written = this.bytes.subarray(0, this.end);
    if (this.bytes.length > KEPT_BYTES_MAX) this.#replaceBuffer(KEPT_BYTES, 0);
    return written;
  }

  /** Adds bytes that need no encoding. */
  append(bytes: Uint8Array): void {
    const start = this.reserve(bytes.length);
    this.bytes.set(bytes, start);
  }

  /** Adds `count` bytes, and returns where they begin. It may replace `bytes` and `view`. */
  protected reserve(count: number): number {
    const start = this.end;
    if (start + count > this.bytes.length) this.#replaceBuffer(Math.max(start + count, 2 * this.bytes.length), start);
    this.end = start + count;
    return start;
  }

  protected appendByte(byte: number): void {
    const start = this.reserve(1);
    this.bytes[start] = byte;
  }

  #replaceBuffer(size: number, kept: number): void {
    const bytes = new Uint8Array(size);
    bytes.set(this.bytes.subarray(0, kept));
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}

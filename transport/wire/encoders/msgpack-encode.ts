/**
 * The MessagePack encoder: the counterpart of msgpack-decode.ts.
 *
 * Each value begins with a byte that gives its type, and for a small value also its length or the value itself. The
 * hexadecimal numbers below are those bytes, from the MessagePack specification.
 */
import { isBytes } from '../../../common/base/realms.js';
import type { Fields, Value } from '../../../common/decoding/msgpack-decode.js';
import { Encoder } from './encoder.js';

const TWO_32 = 2 ** 32;
const toUtf8 = new TextEncoder();

/** `bigint` always takes 8 bytes, a `number` as few as it can. */
class MessagePackEncoder extends Encoder {
  write(value: Value): void {
    if (typeof value === 'string') this.#writeText(value);
    else if (typeof value === 'number') this.#writeNumber(value);
    else if (typeof value === 'boolean') this.appendByte(value ? 0xc3 : 0xc2);
    else if (typeof value === 'bigint') this.#writeBig(value);
    else if (value === null) this.appendByte(0xc0);
    else if (isBytes(value)) this.#writeBytes(value);
    else if (Array.isArray(value)) this.#writeList(value);
    else this.#writeMap(value as Fields);
  }

  reopenList(length: number): void {
    // An empty list is one byte, and nothing closes a map.
    this.end -= 1;
    this.beginList(length);
  }

  beginList(length: number): void {
    if (length < 16) this.appendByte(0x90 | length);
    else this.#writeSized(length, null, 0xdc);
  }

  beginMap(length: number): void {
    if (length < 16) this.appendByte(0x80 | length);
    else this.#writeSized(length, null, 0xde);
  }

  beginField(_position: number, name: string): void {
    this.#writeText(name);
  }

  #writeList(list: readonly Value[]): void {
    this.beginList(list.length);
    for (const value of list) this.write(value);
  }

  #writeMap(map: Fields): void {
    this.beginMap(Object.keys(map).length);
    // `for in` reads the fields by position, where a loop over the keys would look each up by name.
    for (const name in map) {
      if (!Object.prototype.hasOwnProperty.call(map, name)) continue;
      this.#writeText(name);
      this.write(map[name] as Value);
    }
  }

  /** Writes a type byte and a number of 8 (if possible), 16 or 32 bits. The type for 32 follows the type for 16. */
  #writeSized(number: number, type8: number | null, type16: number): void {
    if (number < 0x100 && type8 !== null) {
      const start = this.reserve(2);
      this.bytes[start] = type8;
      this.bytes[start + 1] = number;
    } else if (number < 0x10000) {
      const start = this.reserve(3);
      this.bytes[start] = type16;
      this.view.setUint16(start + 1, number);
    } else {
      const start = this.reserve(5);
      this.bytes[start] = type16 + 1;
      this.view.setUint32(start + 1, number);
    }
  }

  #writeText(text: string): void {
    const { length } = text;
    if (length < 32) {
      const start = this.reserve(1 + length);
      const { bytes } = this;
      let i = 0;
      for (; i < length; i++) {
        const code = text.charCodeAt(i);
        if (code > 0x7f) break;
        bytes[start + 1 + i] = code;
      }
      if (i === length) {
        bytes[start] = 0xa0 | length;
        return;
      }
      this.end = start;
    }
    const encoded = toUtf8.encode(text);
    if (encoded.length < 32) this.appendByte(0xa0 | encoded.length);
    else this.#writeSized(encoded.length, 0xd9, 0xda);
    this.append(encoded);
  }

  #writeBytes(value: Uint8Array): void {
    this.#writeSized(value.length, 0xc4, 0xc5);
    this.append(value);
  }

  #writeNumber(value: number): void {
    if (!Number.isSafeInteger(value)) {
      const start = this.reserve(9);
      this.bytes[start] = 0xcb;
      this.view.setFloat64(start + 1, value);
    } else if (value >= TWO_32 || value < -0x80000000) this.#writeBig(BigInt(value));
    else if (value >= 0x80) this.#writeSized(value, 0xcc, 0xcd);
    else if (value >= -32) this.appendByte(value & 0xff);
    else {
      const start = this.reserve(5);
      this.bytes[start] = 0xd2;
      this.view.setInt32(start + 1, value);
    }
  }

  #writeBig(value: bigint): void {
    const start = this.reserve(9);
    this.bytes[start] = value < 0n ? 0xd3 : 0xcf;
    // Most leases are 0, and the same eight zero bytes cost less to write as a float.
    if (value === 0n) this.view.setFloat64(start + 1, 0);
    else if (value < 0n) this.view.setBigInt64(start + 1, value);
    else this.view.setBigUint64(start + 1, value);
  }
}

export const messagePackEncoder: Encoder = new MessagePackEncoder();

export const pack = (value: Value): Uint8Array => messagePackEncoder.encode(value);

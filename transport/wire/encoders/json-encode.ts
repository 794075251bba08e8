/**
 * Writes values as JSON, through `JSON.stringify`. Bytes are text where they are UTF-8, and `{"base64":"…"}` where not.
 * 64-bit ids are decimal strings.
 */
import { bytesAsJson } from '../../../common/base/bytes.js';
import { isBytes } from '../../../common/base/realms.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import { Encoder } from './encoder.js';

const COMMA = 0x2c;
const toUtf8 = new TextEncoder();

/** A copy without bytes and bigints. A replacer could do the same, but it takes `JSON.stringify` off its fast path. */
function asJson(value: Value): Value {
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return bytesAsJson(value);
  if (Array.isArray(value)) return value.map(asJson);
  const copy = { ...value } as Record<string, Value>;
  for (const name of Object.keys(copy)) copy[name] = asJson(copy[name] as Value);
  return copy;
}

class JsonEncoder extends Encoder {
  write(value: Value): void {
    this.#appendText(JSON.stringify(asJson(value)));
  }

  reopenList(): void {
    this.end -= ']}'.length;
  }

  beginList(): void {
    this.#appendText('[');
  }

  override beginItem(position: number): void {
    if (position > 0) this.appendByte(COMMA);
  }

  override endList(): void {
    this.#appendText(']');
  }

  beginMap(): void {
    this.#appendText('{');
  }

  beginField(position: number, name: string): void {
    this.beginItem(position);
    this.#appendText(`${JSON.stringify(name)}:`);
  }

  override endMap(): void {
    this.#appendText('}');
  }

  #appendText(text: string): void {
    // In UTF-8, a character of a string takes three bytes at most.
    const start = this.reserve(3 * text.length);
    const { written } = toUtf8.encodeInto(text, this.bytes.subarray(start));
    this.end = start + written;
  }
}

export const jsonEncoder: Encoder = new JsonEncoder();

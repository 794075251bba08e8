/** The protobuf fields of etcd's records, read and written in place. A field that is zero or empty is left out. */

const VARINT_BYTES_MAX = 10;
/** The wire types that etcd's records use. A tag is eight times the field's number, plus its wire type. */
const VARINT = 0;
const BYTES = 2;

export type Fields = ReadonlyMap<number, bigint | Buffer>;

/** Writes a 64-bit field from its unsigned halves, and returns where it ends. */
export function writeField(bytes: Buffer, start: number, tag: number, high: number, low: number): number {
  if (high === 0 && low === 0) return start;
  bytes[start] = tag;
  let at = start + 1;
  let upper = high;
  let lower = low;
  while (upper !== 0 || lower > 0x7f) {
    bytes[at] = (lower & 0x7f) | 0x80;
    at++;
    lower = ((lower >>> 7) | (upper << 25)) >>> 0;
    upper >>>= 7;
  }
  bytes[at] = lower;
  return at + 1;
}

/** Reads the fields of a message in the order of their numbers, as etcd writes them. Check `isWhole` afterwards. */
export class FieldReader {
  at = 0;
  #end = 0;
  #isBroken = false;
  #bytes: Buffer = Buffer.alloc(0);

  begin(bytes: Buffer, start: number, end: number): void {
    this.#bytes = bytes;
    this.at = start;
    this.#end = end;
    this.#isBroken = false;
  }

  /** Every field was well-formed, and nothing is left. */
  get isWhole(): boolean {
    return !this.#isBroken && this.at === this.#end;
  }

  /** A field from 0 to 2^53 - 1. */
  number(tag: number): number {
    const value = this.#takeTag(tag) ? this.#varint() : 0;
    if (value > Number.MAX_SAFE_INTEGER) this.#isBroken = true;
    return value;
  }

  int64(tag: number): bigint {
    return this.#takeTag(tag) ? this.#int64() : 0n;
  }

  /** Skips a field of bytes and returns where they start. They end at `at`. */
  span(tag: number): number {
    return this.#takeTag(tag) ? this.#span() : this.at;
  }

  /** All remaining fields by their numbers, for a message whose fields are not all known. */
  rest(): Fields {
    const fields = new Map<number, bigint | Buffer>();
    while (this.at < this.#end && !this.#isBroken) {
      const tag = this.#varint();
      const wireType = tag % 8;
      const field = tag >>> 3;
      if (tag < 8) this.#isBroken = true;
      else if (wireType === VARINT) fields.set(field, this.#int64());
      else if (wireType === BYTES) fields.set(field, this.#content());
      else this.#isBroken = true;
    }
    return fields;
  }

  #takeTag(tag: number): boolean {
    if (this.at >= this.#end || this.#bytes[this.at] !== tag) return false;
    this.at++;
    return true;
  }

  #int64(): bigint {
    const start = this.at;
    if (this.#varint() === 0) return 0n;
    // Two parts of 35 bits, each exact as a number.
    let high = 0;
    let low = 0;
    for (let at = this.at - 1; at >= start; at--) {
      const bits = (this.#bytes[at] as number) & 0x7f;
      if (at >= start + 5) high = high * 0x80 + bits;
      else low = low * 0x80 + bits;
    }
    return BigInt.asIntN(64, (BigInt(high) << 35n) | BigInt(low));
  }

  #span(): number {
    const length = this.#varint();
    const start = this.at;
    if (length > this.#end - start) this.#isBroken = true;
    else this.at += length;
    return start;
  }

  #content(): Buffer {
    const start = this.#span();
    return this.#bytes.subarray(start, this.at);
  }

  #varint(): number {
    const bytes = this.#bytes;
    const end = Math.min(this.#end, this.at + VARINT_BYTES_MAX);
    let value = 0;
    for (let scale = 1; this.at < end; scale *= 0x80) {
      const byte = bytes[this.at] as number;
      this.at++;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    this.#isBroken = true;
    return 0;
  }
}

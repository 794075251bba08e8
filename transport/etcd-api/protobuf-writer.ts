/**
 * Encodes messages straight into one buffer. The encoders are those that protobufjs generates from the schema; only its
 * writer is replaced, which allocates a list node for every tag and every value.
 */
import type protobuf from 'protobufjs';
import type { Int64 } from './int64.js';
import type { Message } from './schema.js';

/** Holds any message that is not encoded in slices, unless one value is larger. */
const SCRATCH_BYTES = 512 * 1024;
const VARINT_BYTES_MAX = 10;
const HIGH = 0x1_0000_0000;

const varintBytes = (value: number): number => Math.ceil((32 - Math.clz32(value | 1)) / 7);

/** The methods of protobufjs's Writer for the field types that the .proto files use. */
class BufferWriter {
  private readonly scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  private buffer = this.scratch;
  private at = 0;
  private depth = 0;
  /** By depth: where the content of the open nested message begins. */
  private readonly starts: number[] = [];
  /** By depth: how many bytes the last length took. List items are alike, so the next length gets the same gap. */
  private readonly gaps: number[] = [];

  encode(type: protobuf.Type, message: Message, tail: Uint8Array | undefined): Buffer {
    try {
      type.encode(message, this as unknown as protobuf.Writer);
      const bytes = Buffer.allocUnsafe(this.at + (tail?.length ?? 0));
      this.buffer.copy(bytes, 0, 0, this.at);
      if (tail !== undefined) bytes.set(tail, this.at);
      return bytes;
    } finally {
      this.buffer = this.scratch;
      this.at = 0;
      this.depth = 0;
    }
  }

  uint32(value: number): this {
    return this.varint(value | 0, 0);
  }

  int32(value: number): this {
    return this.varint(value | 0, value >> 31);
  }

  /** A packed list of enums. */
  int32s(values: readonly number[]): this {
    this.fork();
    for (const value of values) this.int32(value);
    return this.ldelim();
  }

  int64(value: Int64 | number): this {
    if (typeof value === 'number') return this.varint(value | 0, Math.floor(value / HIGH) | 0);
    return this.varint(value.low | 0, value.high | 0);
  }

  uint64(value: Int64 | number): this {
    return this.int64(value);
  }

  bool(value: boolean): this {
    return this.varint(value ? 1 : 0, 0);
  }

  bytes(value: Uint8Array): this {
    this.uint32(value.length).reserve(value.length);
    this.buffer.set(value, this.at);
    this.at += value.length;
    return this;
  }

  string(value: string): this {
    return this.bytes(Buffer.from(value));
  }

  /** Begins a nested message, behind a gap for its length. */
  fork(): this {
    const gap = this.gaps[this.depth] ?? 1;
    this.gaps[this.depth] = gap;
    this.at += gap;
    this.starts[this.depth] = this.at;
    this.depth++;
    return this;
  }

  /** Ends a nested message, and moves it if its length does not fill the gap exactly. */
  ldelim(): this {
    this.depth--;
    const start = this.starts[this.depth] as number;
    const gap = this.gaps[this.depth] as number;
    const length = this.at - start;
    const needed = varintBytes(length);
    this.gaps[this.depth] = needed;
    this.reserve(VARINT_BYTES_MAX);
    if (needed !== gap) this.buffer.copyWithin(start - gap + needed, start, this.at);
    this.at = start - gap;
    this.uint32(length);
    this.at += length;
    return this;
  }

  /** Takes the halves of 64 bits as signed integers of 32. */
  private varint(low: number, high: number): this {
    this.reserve(VARINT_BYTES_MAX);
    const { buffer } = this;
    let { at } = this;
    while (high !== 0 || (low & ~0x7f) !== 0) {
      buffer[at] = low | 0x80;
      at++;
      low = (low >>> 7) | (high << 25);
      high >>>= 7;
    }
    buffer[at] = low;
    this.at = at + 1;
    return this;
  }

  private reserve(bytes: number): void {
    if (this.at + bytes > this.buffer.length) this.grow(bytes);
  }

  private grow(bytes: number): void {
    const larger = Buffer.allocUnsafeSlow(2 * (this.at + bytes));
    larger.set(this.buffer);
    this.buffer = larger;
  }
}

const writer = new BufferWriter();

/** `tail`: further fields of the message, encoded already. */
export const encodeMessage = (type: protobuf.Type, message: Message, tail?: Uint8Array): Buffer =>
  writer.encode(type, message, tail);

/** Parses a received snapshot stream piece by piece, and verifies its checksums and final digest. */
import { createHash, type Hash } from 'node:crypto';
import { crc32c } from '@node-rs/crc32';
import { limits } from '../../common/limits.js';
import { DecodeError } from '../../common/decoding/decode-checks.js';
import { DamagedError } from '../errors.js';
import type { EnginePair } from '../engine/ports.js';
import {
  CHUNK_HEAD,
  decodeSnapshotHead,
  DIGEST_BYTES,
  PAIR_HEAD,
  type SnapshotHead,
  STREAM_MAGIC,
} from './snapshot-stream.js';

/** The part of the stream that the parser expects next. */
type Awaiting = 'head' | 'chunk' | 'digest' | 'nothing';

const HEAD_MAX = 1024 * 1024;

export class StreamReader {
  head: SnapshotHead | null = null;
  #awaiting: Awaiting = 'head';
  #received = Buffer.alloc(0);
  /** Bytes of pairs that are not whole yet. */
  #content: Buffer[] = [];
  #contentBytes = 0;
  /** The number of bytes needed before parsing can continue. */
  #wanted = PAIR_HEAD;
  #chunks = 0;
  readonly #digest: Hash = createHash('sha256');

  get finished(): boolean {
    return this.#awaiting === 'nothing';
  }

  /** Returns the pairs that this piece completes. Throws DamagedError, after which the reader cannot be used. */
  add(piece: Uint8Array): EnginePair[] {
    this.#received = Buffer.concat([this.#received, piece]);
    const pairs: EnginePair[] = [];
    while (this.#takeNext(pairs));
    return pairs;
  }

  /** Returns true if it consumed input, so that the caller should call it again. */
  #takeNext(pairs: EnginePair[]): boolean {
    switch (this.#awaiting) {
      case 'head':
        return this.#takeHead();
      case 'chunk':
        return this.#takeChunk(pairs);
      case 'digest':
        return this.#takeDigest();
      case 'nothing':
        if (this.#received.length > 0)
          throw new DamagedError(`snapshot: ${this.#received.length} unexpected bytes after the end mark`);
        return false;
    }
  }

  #takeHead(): boolean {
    const begin = this.#received.subarray(0, STREAM_MAGIC.length);
    if (!STREAM_MAGIC.subarray(0, begin.length).equals(begin)) {
      throw new DamagedError('snapshot: it does not begin with QUORATE1');
    }
    const bodyAt = STREAM_MAGIC.length + 4;
    if (this.#received.length < bodyAt) return false;
    const length = this.#received.readUInt32BE(STREAM_MAGIC.length);
    if (length > HEAD_MAX) throw new DamagedError(`snapshot: invalid header length of ${length} bytes`);
    if (this.#received.length < bodyAt + length) return false;
    this.head = readHead(this.#received.subarray(bodyAt, bodyAt + length));
    this.#take(bodyAt + length);
    this.#awaiting = 'chunk';
    return true;
  }

  #takeChunk(pairs: EnginePair[]): boolean {
    if (this.#received.length < 4) return false;
    const length = this.#received.readUInt32BE(0);
    if (length === 0) {
      if (this.#contentBytes > 0) throw new DamagedError('snapshot: it ends in the middle of a key-value pair');
      this.#take(4);
      this.#awaiting = 'digest';
      return true;
    }
    if (length > limits.snapshot_chunk_bytes)
      throw new DamagedError(`snapshot: invalid chunk length of ${length} bytes`);
    if (this.#received.length < CHUNK_HEAD + length) return false;
    this.#chunks++;
    const content = this.#received.subarray(CHUNK_HEAD, CHUNK_HEAD + length);
    if (crc32c(content) !== this.#received.readUInt32BE(4)) {
      throw new DamagedError(`snapshot: chunk ${this.#chunks} does not match its checksum`);
    }
    this.#content.push(content);
    this.#contentBytes += length;
    this.#take(CHUNK_HEAD + length);
    this.#takePairs(pairs);
    return true;
  }

  #takePairs(pairs: EnginePair[]): void {
    if (this.#contentBytes < this.#wanted) return;
    const content = Buffer.concat(this.#content);
    const { buffer, byteOffset } = content;
    const view = (from: number, length: number): Uint8Array => new Uint8Array(buffer, byteOffset + from, length);
    let at = 0;
    this.#wanted = PAIR_HEAD;
    while (at + PAIR_HEAD <= content.length) {
      const key_length = content.readUInt32BE(at);
      const value_length = content.readUInt32BE(at + 4);
      const key_start = at + PAIR_HEAD;
      const value_start = key_start + key_length;
      const end = value_start + value_length;
      this.#wanted = end - at;
      if (end > content.length) break;
      pairs.push([view(key_start, key_length), view(value_start, value_length)]);
      this.#wanted = PAIR_HEAD;
      at = end;
    }
    this.#content = [content.subarray(at)];
    this.#contentBytes = content.length - at;
  }

  #takeDigest(): boolean {
    if (this.#received.length < DIGEST_BYTES) return false;
    const given = this.#received.subarray(0, DIGEST_BYTES);
    if (!this.#digest.digest().equals(given)) throw new DamagedError('snapshot: the data does not match its SHA-256');
    this.#received = this.#received.subarray(DIGEST_BYTES);
    this.#awaiting = 'nothing';
    return true;
  }

  #take(length: number): void {
    this.#digest.update(this.#received.subarray(0, length));
    this.#received = this.#received.subarray(length);
  }
}

function readHead(bytes: Uint8Array): SnapshotHead {
  try {
    return decodeSnapshotHead(bytes);
  } catch (error) {
    if (error instanceof DecodeError) throw new DamagedError(`snapshot: ${error.message}`, { cause: error });
    throw error;
  }
}

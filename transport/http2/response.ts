/** The unsent part of one stream's response. */
import { type Budget, CHUNK_OVERHEAD, type ChunkBudget } from './budget.js';
import type { FrameWriter } from './frame-writer.js';
import { EMPTY } from './frames.js';

export class PendingResponse {
  headers: Uint8Array | null = null;
  trailers: Uint8Array | null = null;
  isEnded = false;
  /** The stream's send window minus the client's initial window, which may change. */
  credit = 0;
  body_bytes = 0;
  /** When it last made progress, in the server's coarse time. */
  moved_ms = 0;
  /** The handler waits for `drained`. */
  needsDrain = false;
  private chunks: Uint8Array[] = [];
  private first = 0;
  /** The bytes of the first chunk that are sent. */
  private offset = 0;

  /** `unsent` is the connection's, `memory` the server's. */
  constructor(
    private readonly unsent: Budget,
    private readonly memory: ChunkBudget,
  ) {}

  get held_bytes(): number {
    return this.body_bytes + (this.chunks.length - this.first) * CHUNK_OVERHEAD;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.chunks.push(chunk);
    this.memory.hold(chunk);
    this.body_bytes += chunk.length;
    this.unsent.add(chunk.length + CHUNK_OVERHEAD);
  }

  /** Moves the next `bytes` of the body into the writer. */
  moveTo(writer: FrameWriter, bytes: number): void {
    const before = this.held_bytes;
    for (let left = bytes; left > 0 && this.first < this.chunks.length;) {
      const chunk = this.chunks[this.first] ?? EMPTY;
      const length = Math.min(left, chunk.length - this.offset);
      writer.append(length === chunk.length ? chunk : chunk.subarray(this.offset, this.offset + length));
      left -= length;
      this.offset += length;
      if (this.offset < chunk.length) break;
      this.memory.release(chunk);
      this.chunks[this.first] = EMPTY;
      this.first++;
      this.offset = 0;
    }
    if (this.first > 16 && 2 * this.first > this.chunks.length) {
      this.chunks = this.chunks.slice(this.first);
      this.first = 0;
    }
    this.body_bytes -= bytes;
    this.credit -= bytes;
    this.unsent.add(this.held_bytes - before);
  }

  discard(): void {
    if (this.body_bytes === 0) return;
    this.unsent.add(-this.held_bytes);
    for (const chunk of this.chunks.slice(this.first)) this.memory.release(chunk);
    this.chunks = [];
    this.first = 0;
    this.offset = 0;
    this.body_bytes = 0;
  }
}

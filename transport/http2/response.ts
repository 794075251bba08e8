/** The unsent part of one stream's response. */
import type { Budget } from './budget.js';
import type { FrameWriter } from './frame-writer.js';
import { EMPTY } from './frames.js';

/** About what a chunk costs beyond its bytes. Uncounted, tiny messages would take many times the bound. */
const CHUNK_OVERHEAD = 128;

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

  constructor(private readonly unsent: Budget) {}

  get held_bytes(): number {
    return this.body_bytes + (this.chunks.length - this.first) * CHUNK_OVERHEAD;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.chunks.push(chunk);
    this.body_bytes += chunk.length;
    this.unsent.add(chunk.length + CHUNK_OVERHEAD);
  }

  /** Moves the next `bytes` of the body into the writer. */
  moveTo(writer: FrameWriter, bytes: number): void {
    const before = this.held_bytes;
    for (let left = bytes; left > 0 && this.first < this.chunks.length;) {
      const chunk = this.chunks[this.first] ?? EMPTY;
      if (chunk.length <= left) {
        writer.append(chunk);
        this.chunks[this.first++] = EMPTY;
      } else {
        writer.append(chunk.subarray(0, left));
        this.chunks[this.first] = chunk.subarray(left);
      }
      left -= chunk.length;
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
    this.chunks = [];
    this.first = this.body_bytes = 0;
  }
}

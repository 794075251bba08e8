/** Gathers pieces by copying them: a view of one byte would keep its whole read buffer alive. */
import { EMPTY } from './frames.js';

export class GrowingBuffer {
  length = 0;
  private buffer = EMPTY;

  /** `final_bytes`: the length that it will reach, if that is known. */
  constructor(private readonly final_bytes = Infinity) {}

  get capacity(): number {
    return this.buffer.length;
  }

  get bytes(): Buffer {
    return this.buffer.subarray(0, this.length);
  }

  append(source: Buffer, from = 0, to = source.length): void {
    const needed = this.length + to - from;
    if (needed > this.capacity) {
      const grown = Buffer.allocUnsafeSlow(Math.min(this.final_bytes, 2 ** Math.ceil(Math.log2(needed))));
      this.buffer.copy(grown, 0, 0, this.length);
      this.buffer = grown;
    }
    this.length += source.copy(this.buffer, this.length, from, to);
  }
}

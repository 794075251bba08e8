/** Joins HEADERS and CONTINUATION frames into header blocks, and decodes every one of them. */
import type { Budget } from './budget.js';
import { nameOf, stripPadding, stripPriority } from './frame-checks.js';
import { Code, ConnectionError, Flag, type Frame, protocolError, Type } from './frames.js';
import { GrowingBuffer } from './growing-buffer.js';
import { type HeaderList, HpackDecoder } from './hpack/decoder.js';
import type { Http2Limits } from './limits.js';

interface OpenBlock {
  readonly id: number;
  readonly gathered: GrowingBuffer;
  frames: number;
  held_bytes: number;
}

export class HeaderBlocks {
  /** Whether the newest block's HEADERS frame had END_STREAM. */
  endsStream = false;
  private open: OpenBlock | null = null;
  private readonly decoder: HpackDecoder;

  constructor(
    private readonly limits: Http2Limits,
    private readonly unfinished: Budget,
  ) {
    this.decoder = new HpackDecoder(limits.header_list_bytes_max);
  }

  get isOpen(): boolean {
    return this.open !== null;
  }

  /** While a block is open, every frame must come here. Null until the block is complete. */
  add(frame: Frame): HeaderList | null {
    const isComplete = (frame.flags & Flag.END_HEADERS) !== 0;
    if (this.open === null) {
      if (frame.type !== Type.HEADERS) throw protocolError('CONTINUATION must follow an unfinished header block');
      stripPadding(frame);
      if (frame.flags & Flag.PRIORITY) stripPriority(frame);
      this.endsStream = (frame.flags & Flag.END_STREAM) !== 0;
      if (isComplete) return this.decoder.decode(frame.bytes, frame.from, frame.to);
      this.open = { id: frame.id, gathered: new GrowingBuffer(), frames: 0, held_bytes: 0 };
    } else if (frame.type !== Type.CONTINUATION || frame.id !== this.open.id) {
      throw protocolError(`${nameOf(frame)} on stream ${frame.id} interrupts the headers of stream ${this.open.id}`);
    }
    const { gathered } = this.open;
    this.gather(this.open, frame);
    if (!isComplete) return null;
    this.discard();
    return this.decoder.decode(gathered.bytes);
  }

  discard(): void {
    if (this.open !== null) this.unfinished.add(-this.open.held_bytes);
    this.open = null;
  }

  /** A block cannot be skipped, so one that exceeds a bound ends the connection. */
  private gather(block: OpenBlock, { bytes, from, to }: Frame): void {
    const { header_frames_max } = this.limits;
    block.frames++;
    if (block.frames > header_frames_max) {
      throw new ConnectionError(Code.ENHANCE_YOUR_CALM, `header block has more than ${header_frames_max} frames`);
    }
    block.gathered.append(bytes, from, to);
    const fits = this.unfinished.take(block.gathered.capacity - block.held_bytes);
    if (!fits) throw new ConnectionError(Code.ENHANCE_YOUR_CALM, 'too many partly received requests are buffered');
    block.held_bytes = block.gathered.capacity;
  }
}

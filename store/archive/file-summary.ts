/** What one archive file holds, found without inflating it. An update reads only what was appended. */
import { FRAME_HEAD, frameAt } from '../log/log-frames.js';
import { asBuffer } from '../rows/bytes.js';
import { PartJoiner } from './blocks.js';
import { type ArchiveDisk, readBlocks } from './file-reader.js';
import type { AuthChange, FoundFile, Span, Stamp } from './types.js';

/** A span with its earliest and latest time. They differ from its first and last time if the clock has jumped. */
export interface TimedSpan extends Span {
  last: number;
  last_ms: number;
  min_ms: number;
  max_ms: number;
}

/** Limits the number of revisions that a search for a time must read. */
const SPAN_REVISIONS = 65_536;

export class FileSummary {
  bytes = 0;
  readonly spans: TimedSpan[] = [];
  readonly auth: AuthChange[] = [];
  /** The offsets at which damage begins, each with the last revision before it. */
  readonly damaged = new Map<number, number>();
  /** The revision that was probably lost to the last damage, or 0. */
  lost = 0;
  readonly #joiner = new PartJoiner(false);
  /** The offset after the last block that was read. */
  #end = 0;

  constructor(readonly file: FoundFile) {}

  async update(disk: ArchiveDisk, bytes: number): Promise<void> {
    if (bytes === this.#end) return;
    for await (const { at, end, block } of readBlocks(disk, this.file, this.#end)) {
      // A concurrent update has counted this block.
      if (at < this.#end) continue;
      if (at > this.#end || block === undefined) this.#noteDamage();
      this.#end = end;
      if (block === undefined) continue;
      for (const change of block.auth) this.auth.push(change);
      for (const stamp of this.#joiner.add(block)) this.#add(stamp);
    }
    this.bytes = Math.max(bytes, this.#end);
    const end = this.#end;
    if (bytes - end < FRAME_HEAD) return;
    // An unfinished write leaves a valid frame head. Zeros count as damage, since lost blocks look the same.
    const rest = asBuffer(await disk.readPart(this.file.path, end, FRAME_HEAD));
    if (end === this.#end && frameAt(rest, 0)?.sequence !== end) this.#noteDamage();
  }

  #noteDamage(): void {
    const last = this.spans.at(-1)?.last ?? this.file.revision - 1;
    this.damaged.set(this.#end, last);
    this.lost = last + 1;
  }

  #add({ revision, time_ms }: Stamp): void {
    const span = this.spans.at(-1);
    if (span?.last === revision - 1 && revision - span.first < SPAN_REVISIONS) {
      span.last = revision;
      span.last_ms = time_ms;
      span.min_ms = Math.min(span.min_ms, time_ms);
      span.max_ms = Math.max(span.max_ms, time_ms);
    } else {
      const times = { first_ms: time_ms, last_ms: time_ms, min_ms: time_ms, max_ms: time_ms };
      this.spans.push({ first: revision, last: revision, ...times });
    }
  }
}

/** The playground's Raft log, in memory. It stands for the disk, so it holds only entries that were written. */
import type {
  Configuration,
  ConfigurationAt,
  Entry,
  HardState,
  Index,
  LogView,
  SnapshotMark,
  Term,
} from '../../common/raft-types.js';
import { index, term } from '../../common/raft-types.js';

const entrySize = (entry: Entry): number => (entry.kind === 'command' ? entry.data.length + 32 : 128);

export class MemoryLog implements LogView {
  start: SnapshotMark;
  hardState: HardState;
  private entries: Entry[];

  constructor(start: SnapshotMark, entries: readonly Entry[], hardState: HardState) {
    this.start = start;
    this.entries = [...entries];
    this.hardState = hardState;
  }

  /** Later writes do not change the copy. */
  copy(): MemoryLog {
    return new MemoryLog(this.start, this.entries, this.hardState);
  }

  get last(): Index {
    return index(this.start.index + this.entries.length);
  }

  get bytes(): number {
    return this.entries.reduce((sum, entry) => sum + entrySize(entry), 0);
  }

  termAt(at: Index): Term | undefined {
    if (at === this.start.index) return this.start.term;
    return this.entries[at - this.start.index - 1]?.term;
  }

  slice(from: Index, to: Index, bytes_max: number): readonly Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    for (let at = from; at <= to; at = index(at + 1)) {
      const entry = this.entries[at - this.start.index - 1];
      if (entry === undefined) break;
      found.push(entry);
      bytes += entrySize(entry);
      if (bytes >= bytes_max) break;
    }
    return found;
  }

  get all(): readonly Entry[] {
    return this.entries;
  }

  write(batch: { readonly hardState: HardState; readonly entries: readonly Entry[] }): void {
    this.hardState = batch.hardState;
    const from = batch.entries[0]?.index;
    if (from === undefined) return;
    if (from > this.last + 1 || from <= this.start.index) {
      throw new Error(`entries from ${from} do not follow a log of ${this.start.index}..${this.last}`);
    }
    this.entries.length = from - this.start.index - 1;
    for (const entry of batch.entries) this.entries.push(entry);
  }

  /** The disk zeroes the last entry. The term and the vote have a second copy. */
  loseLast(): void {
    this.entries.pop();
    const commitIndex = index(Math.min(this.hardState.commitIndex, this.last));
    this.hardState = { ...this.hardState, commitIndex, mayLackEntries: true };
  }

  trim(mark: SnapshotMark): void {
    this.entries = this.entries.slice(mark.index - this.start.index);
    this.start = mark;
  }

  install(mark: SnapshotMark): void {
    if (this.termAt(mark.index) === mark.term) {
      this.trim(mark);
      return;
    }
    this.start = mark;
    this.entries = [];
  }

  /** The membership at the start, and every configuration entry after it. */
  get configurations(): readonly ConfigurationAt[] {
    const found: ConfigurationAt[] = [{ index: this.start.index, configuration: this.start.configuration }];
    for (const entry of this.entries) {
      if (entry.kind === 'configuration') found.push({ index: entry.index, configuration: entry.configuration });
    }
    return found;
  }
}

/** The start of a log that nothing was trimmed from. */
export const atBootstrap = (configuration: Configuration): SnapshotMark => ({
  index: index(0),
  term: term(0),
  configuration,
});

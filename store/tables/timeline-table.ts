/**
 * The timelines of the history, oldest first. Each ends at the revision at which the next begins.
 *
 *     t <number:8>              the timeline's id and its first revision, as JSON. Numbers count from 0
 */
import { limits } from '../../common/limits.js';
import type { Position, Verdict } from '../../common/operations/timeline.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import { numberKey, numberOfKey, prefixRange, timelinePrefix } from '../rows/keys.js';
import { PAGE_BYTES, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';

interface Timeline {
  readonly number: number;
  readonly id: number;
  /** The store's revision when it began. */
  readonly from: number;
}

const VALUE_BYTES = 24;

export class TimelineTable implements ReplicatedTable {
  /** Whether a flush has taken a row. */
  hasRows = false;
  readonly #timelines: Timeline[] = [];
  readonly #changed: EngineWrite[] = [];
  readonly #unflushed: { readonly index: number; readonly writes: readonly EngineWrite[] }[] = [];

  /** The id of the last timeline, or 0. */
  get current(): number {
    return this.#timelines.at(-1)?.id ?? 0;
  }

  get bytes(): number {
    return this.#timelines.length * (ROW_BYTES + VALUE_BYTES);
  }

  begin(id: number, from: number): void {
    const number = (this.#timelines.at(-1)?.number ?? -1) + 1;
    this.#timelines.push({ number, id, from });
    const value = Buffer.from(JSON.stringify([id, from]));
    this.#changed.push({ type: 'put', key: numberKey(timelinePrefix, number), value });
    if (this.#timelines.length > limits.timelines_max) this.#dropOldest();
  }

  /** Drops the timelines from which no watcher can resume any more, except for the newest. */
  compact(compact_revision: number): void {
    const endOfOldest = (): number => this.#timelines[1]?.from ?? Infinity;
    while (this.#timelines.length > limits.timelines_kept && endOfOldest() + 1 < compact_revision) this.#dropOldest();
  }

  /** Whether the history that has reached `revision` passes through this position. */
  judge(position: Position, revision: number): Verdict {
    if (position.timeline === 0) return position.revision <= revision ? 'valid' : 'lost';
    const at = this.#timelines.findLastIndex(({ id }) => id === position.timeline);
    if (at >= 0) return position.revision <= (this.#timelines[at + 1]?.from ?? revision) ? 'valid' : 'lost';
    const [oldest] = this.#timelines;
    const mayBeDropped = oldest !== undefined && oldest.number > 0 && position.revision <= oldest.from;
    return mayBeDropped ? 'compacted' : 'lost';
  }

  async load(engine: Engine): Promise<void> {
    for await (const rows of engine.iterate(...prefixRange(timelinePrefix), PAGE_BYTES)) {
      for (const [key, value] of rows) {
        const [id, from] = JSON.parse(Buffer.from(value).toString()) as [number, number];
        this.#timelines.push({ number: numberOfKey(key), id, from });
      }
    }
    this.hasRows = this.#timelines.length > 0;
  }

  commit(index: number): void {
    if (this.#changed.length > 0) this.#unflushed.push({ index, writes: this.#changed.splice(0) });
  }

  flush(index: number): TableFlush {
    const entries = this.#unflushed.splice(0, this.#unflushed.findLastIndex((each) => each.index <= index) + 1);
    this.hasRows ||= entries.length > 0;
    return { writes: entries.flatMap(({ writes }) => writes), done: () => undefined };
  }

  readonly hashed: ReplicatedTable['hashed'] = (engine) => [engine.iterate(...prefixRange(timelinePrefix))];

  #dropOldest(): void {
    const { number } = this.#timelines.shift() as Timeline;
    this.#changed.push({ type: 'delete', key: numberKey(timelinePrefix, number) });
  }
}

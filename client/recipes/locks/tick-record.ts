/**
 * Records which ticks of a periodic job have begun, in two keys that only the holder of its lock writes:
 *
 * - `NAME/last` has the latest tick. [safety] It never goes back, because clients of 0.11.0 run any tick after it.
 * - `NAME/begun` has all ticks, as JSON spans. So the ticks before one that a fast clock has recorded can still run.
 */
import { compare, op } from '../../txn.js';
import type { Comparison, KeyValue } from '../../types.js';
import { decodeJson } from '../../values/codec.js';
import { textOf } from '../reads.js';
import type { Scope } from '../../scope/scope.js';

/** The starts of a first and a last tick. All ticks from one to the other count as begun. */
type Span = readonly [first_ms: number, last_ms: number];

interface TickRecord {
  readonly name: string;
  readonly every_ms: number;
  /** Undefined if the key is missing, or holds no time. */
  readonly last_ms: number | undefined;
  readonly spans: readonly Span[];
  /** The mod revisions of the two keys. */
  readonly revisions: { readonly last: number; readonly begun: number };
}

/** Each outage begins a new span. Beyond this number, the oldest gaps count as begun. */
const SPANS_MAX = 32;
const HISTORY_MAX = 1_000;

const includes = (spans: readonly Span[], tick_ms: number | undefined): boolean =>
  tick_ms !== undefined && spans.some(([first_ms, last_ms]) => first_ms <= tick_ms && tick_ms <= last_ms);

export const hasBegun = ({ spans }: TickRecord, tick_ms: number): boolean => includes(spans, tick_ms);

function timeIn({ value }: KeyValue): number | undefined {
  const time_ms = value.length === 0 ? NaN : Number(textOf(value));
  return Math.abs(time_ms) <= Number.MAX_SAFE_INTEGER ? time_ms : undefined;
}

function spansIn(kv: KeyValue | undefined): readonly Span[] {
  const json = kv && decodeJson(kv.value);
  const list: unknown[] = json && 'value' in json && Array.isArray(json.value) ? json.value : [];
  return list.filter((span): span is Span => Array.isArray(span) && span.length === 2 && span.every(Number.isFinite));
}

export async function readRecord(scope: Scope, name: string, every_ms: number): Promise<TickRecord> {
  const read = async (key: string) => (await scope.get(`${name}/${key}`)).kvs[0];
  const [last, begun] = await Promise.all([read('last'), read('begun')]);
  const revisions = { last: last?.modRevision ?? 0, begun: begun?.modRevision ?? 0 };
  // An operator deletes `NAME/last` to start the record anew.
  const known = last === undefined ? [] : spansIn(begun);
  const record = { name, every_ms, last_ms: last && timeIn(last), spans: known, revisions };
  if (last === undefined || includes(record.spans, record.last_ms)) return record;

  // A client of 0.11.0 has recorded ticks.
  const { events } = await scope.send(({ kv }, call) => kv.history(`${name}/last`, { limit: HISTORY_MAX, ...call }));
  const ticks = [last, ...events.map(({ kv }) => kv)].flatMap((kv) => timeIn(kv) ?? []);
  const spans = [...record.spans, ...ticks.map((tick_ms): Span => [tick_ms, tick_ms])];
  const oldest = events.at(-1)?.kv ?? last;
  const oldest_ms = timeIn(oldest);
  if (oldest_ms === undefined || oldest.version <= 1 || includes(record.spans, oldest_ms)) return { ...record, spans };
  // [safety] The history of the ticks before is compacted, so any of them may have begun.
  return { ...record, spans: [...spans, [0, oldest_ms]] };
}

/** The same ticks in order, in at most SPANS_MAX spans. */
function joined(spans: readonly Span[], every_ms: number): readonly Span[] {
  const result: [number, number][] = [];
  for (const [first_ms, last_ms] of spans.toSorted((a, b) => a[0] - b[0])) {
    const previous = result.at(-1);
    if (previous === undefined || first_ms > previous[1] + every_ms) result.push([first_ms, last_ms]);
    else previous[1] = Math.max(previous[1], last_ms);
  }
  if (result.length <= SPANS_MAX) return result;
  const oldest = result.splice(0, result.length - SPANS_MAX + 1).flat();
  return [[Math.min(...oldest), Math.max(...oldest)], ...result];
}

/**
 * Records the tick as begun. Returns `claimed`, `taken` if it was recorded before, or `deposed` if the lock is lost.
 * [safety] The lock guards the record, because a process that was paused may still believe that it leads.
 */
export async function claimTick(scope: Scope, record: TickRecord, start_ms: number, isOwner: Comparison) {
  const { name, last_ms = -Infinity, revisions } = record;
  if (hasBegun(record, start_ms)) return 'taken';
  const spans = joined([...record.spans, [start_ms, start_ms]], record.every_ms);
  // An attempt that timed out must not overwrite the record of a later tick.
  const putIfUnchanged = (key: 'last' | 'begun', value: string) =>
    op.txn([compare.modRevision(`${name}/${key}`).equals(revisions[key])], [op.put(`${name}/${key}`, value)]);
  const puts = [putIfUnchanged('begun', JSON.stringify(spans))];
  if (start_ms > last_ms) puts.push(putIfUnchanged('last', String(start_ms)));
  const { succeeded } = await scope.commit([isOwner], puts);
  return succeeded ? 'claimed' : 'deposed';
}

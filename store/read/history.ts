/**
 * Reads past events and pages of the state, for watchers that are catching up.
 *
 * A change is addressed by its revision, `main`, and its position within that revision, `sub`. Flushed changes are
 * found in one of two ways. If the watched ranges (*spans*) have few keys, the key index names their changes. Otherwise
 * a *scan* reads the changes of all keys in revision order, and skips those of other keys. The changes that are not
 * flushed yet follow from memory.
 */
import type { KeyValue, StoreEvent } from '../../common/api/store-types.js';
import { errorOf, revisionTooLarge } from '../../common/api/errors.js';
import type { KeyRange, RevisionEvents, WatchEvent } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import { eventsBytes, pairBytes } from '../../common/api/sizes.js';
import { countLeading } from '../../common/base/binary-search.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { countFrom, type KeyHistory, type RevisionLocation, visitFrom } from '../state/key-history.js';
import { keyRange, type KeyRange as Span } from '../state/key-index.js';
import { numberOfKey, partOfKey } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import type { History, HistoryRequest, Page, PageRequest } from '../ports.js';
import { DamagedStateError } from '../errors.js';
import { readPrevious } from './previous.js';
import { keyBytesOf, scanKeys } from './locate.js';
import { resolveRevision } from './reads.js';
import { holdLaterSweeps } from '../state/compaction.js';
import { UNCOUNTED } from '../state/read-budget.js';
import { fetchLocations } from './records.js';
import { type Change, eventOf, eventOfRecord, keyOfRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';
import { KEY_COST_BYTES, newTally, pairCost, skippedRecordCost, type Tally } from '../../common/api/cost.js';
import { sliceSizes } from '../../common/slice-sizes.js';

const PAGE_BYTES = 64 * 1024;
/** A range with more keys is scanned, because using the index sorts their changes again on each call. */
const FEW_KEYS = 2_000;
/** The index takes over from a scan that has skipped much, for ranges up to this size. */
const LARGE = { keys: 20_000, changes: 10_000 };

export async function readHistory(state: StoreState, request: HistoryRequest): Promise<History> {
  const history = await readPart(state, request);
  return request.in_parts === true || history.next_sub === 0 ? history : readRest(state, request, history);
}

/** Reads the rest of the revision that begins in `first`. */
async function readRest(state: StoreState, request: HistoryRequest, first: History): Promise<History> {
  const from = first.upTo + 1;
  const events: WatchEvent[] = [];
  const share = state.budget.enter();
  try {
    let part = first;
    let bytes = 0;
    for (;;) {
      const some = part.revisions[0]?.events ?? [];
      const more = eventsBytes(some);
      bytes += more;
      if (bytes > limits.read_bytes_max) throw revisionTooLarge(from, limits.read_bytes_max, ADVICE);
      share.takeKeys(some.length * (request.prev_kv ? 2 : 1), 0);
      share.takeValues(more);
      for (const event of some) events.push(event);
      if (part.next_sub === 0) return { ...part, revisions: [{ revision: from, events }] };
      await state.budget.pace(some.length * RECORD_WORK);
      while (share.isBlocked) await share.released();
      part = await readPart(state, { ...request, from, sub: part.next_sub, before: { main: from + 1, sub: 0 } });
    }
  } finally {
    share.leave();
  }
}

const ADVICE = 'watch it with the fragment option, or resume from the next revision';

/** Reads whole revisions, or one part of a revision that is larger than a fragment. */
async function readPart(state: StoreState, request: HistoryRequest): Promise<History> {
  const { revision } = state.applied;
  // [safety] Both are taken in one step, so a flush during this read cannot hide a change or show it twice.
  const firstUnflushed = { main: state.flushed.revision + 1, sub: 0 };
  const { unflushed } = state.overlay;
  const { from, sub = 0, before } = request;
  refuseCompacted(state, from);
  const spans = request.ranges.map(({ key, range_end }) => keyRange(key, range_end));
  const end = before !== undefined && before.main <= revision ? before : { main: revision + 1, sub: 0 };
  const found = new Found(request, { main: from, sub }, compare(end, firstUnflushed) < 0 ? end : firstUnflushed);
  if (from < firstUnflushed.main) {
    const small = { keys: FEW_KEYS, changes: sliceSizes.history_sorted_changes };
    const histories = historiesOf(state, spans, from, small);
    if (histories === null) await scan(state, spans, found);
    else await collectFromIndex(state, histories, found.start, found);
  }
  if (found.stop === null) await scanUnflushed(state, unflushed, spans, end, found);
  // A concurrent compaction may have removed some of the events.
  refuseCompacted(state, from);
  const events = request.prev_kv
    ? await readPrevious(state, found.events, state.applied.compact_revision)
    : found.events.map((event) => ({ event, prev_kv: null }));
  const revisions = byRevision(events);
  const stop = found.locations[events.length] ?? found.stop;
  // A request for a future revision has missed nothing before it.
  const upTo = Math.max(from - 1, stop === null ? end.main - Number(end.sub === 0) : stop.main - 1);
  if (revisions.at(-1)?.revision !== stop?.main || stop === null) return { revisions, upTo, revision, next_sub: 0 };
  // [safety] Part of a revision is never returned together with whole revisions.
  if (revisions.length > 1) return { revisions: revisions.slice(0, -1), upTo, revision, next_sub: 0 };
  return { revisions, upTo, revision, next_sub: stop.sub };
}

function byRevision(events: readonly WatchEvent[]): readonly RevisionEvents[] {
  const revisions: { revision: number; events: WatchEvent[] }[] = [];
  for (const each of events) {
    const last = revisions.at(-1);
    if (last?.revision === each.event.kv.mod_revision) last.events.push(each);
    else revisions.push({ revision: each.event.kv.mod_revision, events: [each] });
  }
  return revisions;
}

function refuseCompacted(state: StoreState, from: number): void {
  if (from < state.applied.compact_revision) throw errorOf('Compacted');
  // [safety] A replica does not know the deletes of the revision that it was copied at.
  if (from <= (state.base.copied_revision ?? -Infinity)) throw errorOf('Compacted');
}

/** The events that a call has found from `start` on. The engine is read up to `flushedEnd`. */
class Found {
  readonly events: StoreEvent[] = [];
  readonly locations: RevisionLocation[] = [];
  /** The first change that was left out, if a limit ended the call. */
  stop: RevisionLocation | null = null;
  readonly tally: Tally;
  private bytes = 0;
  private spaceTaken = 0;
  private revisions = 0;

  constructor(
    readonly request: HistoryRequest,
    readonly start: RevisionLocation,
    readonly flushedEnd: RevisionLocation,
  ) {
    this.tally = request.tally ?? newTally();
  }

  /** Adds the event, unless a limit is reached. */
  take(event: StoreEvent, location: RevisionLocation): boolean {
    const { bytes, revisions, request, events } = this;
    const begins = this.locations.at(-1)?.main !== location.main;
    const isEnough = revisions > 0 && (bytes >= request.bytes_max || revisions >= request.revisions_max);
    const isFull = bytes >= limits.watch_fragment_bytes || events.length >= limits.watch_slice_events;
    this.spaceTaken += request.space?.sizeOf(event) ?? 0;
    const lacksSpace = events.length > 0 && this.spaceTaken > (request.space?.bytes ?? Infinity);
    if ((begins && isEnough) || isFull || lacksSpace) {
      this.stop = location;
      return false;
    }
    events.push(event);
    this.locations.push(location);
    this.bytes += pairBytes(event.kv);
    this.tally.examined_bytes += pairCost(event.kv);
    this.revisions += Number(begins);
    return true;
  }
}

const compare = (a: RevisionLocation, b: RevisionLocation): number => a.main - b.main || a.sub - b.sub;

const contain = (spans: readonly Span[], key: string): boolean => spans.some(({ from, to }) => key >= from && key < to);

/** The histories of the keys in `spans`. Null if the keys, or their changes since `from`, exceed `most`. */
function historiesOf(
  { index }: StoreState,
  spans: readonly Span[],
  from: number,
  most: typeof LARGE,
): readonly KeyHistory[] | null {
  const histories: KeyHistory[] = [];
  if (spans.every((span) => span.single)) {
    for (const span of spans) {
      const history = index.get(span.from);
      if (history !== undefined) histories.push(history);
    }
    return histories;
  }
  const keys = spans.reduce((sum, span) => sum + index.measure(span.from, span.to).keys, 0);
  if (keys > most.keys) return null;
  for (const span of spans) index.visit(span.from, span.to, Infinity, (_key, each) => histories.push(each), from - 1);
  const changes = histories.reduce<number>((sum, history) => sum + countFrom(history, from), 0);
  return changes > most.changes ? null : histories;
}

/** Looks the changes up in the index, so no changes of other keys are read. */
async function collectFromIndex(
  state: StoreState,
  histories: readonly KeyHistory[],
  start: RevisionLocation,
  found: Found,
): Promise<void> {
  const end = found.flushedEnd;
  const from = start.main;
  const all: RevisionLocation[] = [];
  for (const history of histories) visitFrom(history, from, (location) => all.push(location));
  const locations = all.filter((each) => compare(each, start) >= 0 && compare(each, end) < 0).sort(compare);
  for (let at = 0; at < locations.length; at += sliceSizes.history_fetched_records) {
    const some = locations.slice(at, at + sliceSizes.history_fetched_records);
    const records = await state.engine.getMany(some.map(({ main, sub }) => revisionKey(main, sub)));
    for (const [n, location] of some.entries()) {
      const record = records[n];
      if (record === undefined) {
        refuseCompacted(state, from);
        // The compacted revision lacks a record if a later change in that revision overwrote the key.
        if (location.main <= state.flushed.compact_revision) continue;
        throw new DamagedStateError(`store: the record of revision ${location.main}.${location.sub} is missing`);
      }
      const wantsMore = found.take(eventOfRecord(record, location.main), location);
      if (!wantsMore) return;
    }
  }
}

/** Scans the flushed changes of all keys, in revision order. */
async function scan(state: StoreState, spans: readonly Span[], found: Found): Promise<void> {
  const { start, flushedEnd: end } = found;
  let scanned = 0;
  let skipped = 0;
  let skipped_bytes = 0;
  let mayUseIndex = true;
  let last = start.main;
  const inOrder = makeOrderCheck(state, start);
  const from = revisionKey(start.main, start.sub);
  const to = revisionKey(end.main, end.sub);
  for await (const page of state.engine.iterate(from, to, PAGE_BYTES)) {
    for (const [stored, record] of page) {
      const main = numberOfKey(stored);
      const sub = partOfKey(stored);
      if (main !== last && scanned >= sliceSizes.history_scanned_bytes) {
        found.stop = { main, sub };
        return;
      }
      last = main;
      inOrder(main, sub);
      const isSparse = skipped >= sliceSizes.history_sparse_changes * found.events.length;
      if (mayUseIndex && isSparse && skipped_bytes >= sliceSizes.history_skipped_bytes) {
        mayUseIndex = false;
        const histories = historiesOf(state, spans, main, LARGE);
        if (histories !== null) return collectFromIndex(state, histories, { main, sub }, found);
      }
      scanned += record.length;
      const { key } = keyOfRecord(record);
      if (!contain(spans, key)) {
        const cost = skippedRecordCost(record);
        skipped++;
        skipped_bytes += cost;
        found.tally.skipped_bytes += cost;
        continue;
      }
      const wantsMore = found.take(eventOfRecord(record, main), { main, sub });
      if (!wantsMore) return;
    }
  }
  // Check for missing revisions at the end, since no later row can reveal them.
  if (end.sub === 0 && start.main < end.main) inOrder(end.main, 0);
}

/** Scans the changes that were unflushed when the read began, up to `end`. They are in revision order. */
async function scanUnflushed(
  { budget, overlay }: StoreState,
  changes: readonly Change[],
  spans: readonly Span[],
  end: RevisionLocation,
  found: Found,
): Promise<void> {
  const first = countLeading(changes, (change) => compare(change, found.start) < 0);
  const last = countLeading(changes, (change) => compare(change, end) < 0);
  // After a reconnect, thousands of watchers of unchanged keys share one sort. A part of a revision is just scanned.
  if (last - first > sliceSizes.history_sorted_changes && found.request.before === undefined) {
    const keys = await overlay.sortedKeys(end.main - 1, budget.pace);
    const isChanged = ({ from, to }: Span): boolean => keys.getRange(from, to, false, 1).length > 0;
    // [safety] After a flush, the sorted keys no longer cover `changes`.
    if (overlay.unflushed === changes && !spans.some(isChanged)) return;
  }
  for (let n = first; n < last; n++) {
    const turn = budget.pace(spans.length);
    if (turn !== undefined) await turn;
    const change = changes[n] as Change;
    if (!contain(spans, change.key)) continue;
    const wantsMore = found.take(eventOf(change), change);
    if (!wantsMore) return;
  }
}

/**
 * [safety] Detects missing rows, each of which would be an event that a watcher never sees. A revision has at least one
 * record, and its records are numbered from 0. Only a replica has revisions without records. The number of a revision's
 * records is not stored, so the loss of its last records is found only when the store is verified.
 */
function makeOrderCheck(state: StoreState, start: RevisionLocation): (main: number, sub: number) => void {
  const { compact_revision } = state.flushed;
  const hasGaps = state.base.copied_revision !== undefined;
  // Revision 1 is the empty store; the compacted revision may have lost some records.
  let main = Math.max(start.main - Number(start.sub === 0), compact_revision, 1);
  let sub = start.sub - 1;
  return (nextMain, nextSub) => {
    if (nextMain <= compact_revision) return;
    const follows = nextSub === 0 ? hasGaps || nextMain === main + 1 : nextMain === main && nextSub === sub + 1;
    if (!follows)
      throw new DamagedStateError(`store: records between ${main}.${sub} and ${nextMain}.${nextSub} are missing`);
    main = nextMain;
    sub = nextSub;
  };
}

/** Reads a page of the state at a revision, in key order, across all ranges. */
export async function readPage(state: StoreState, request: PageRequest): Promise<Page> {
  const { tally = newTally() } = request;
  const reading = { state, pace: state.budget.pace, share: UNCOUNTED, tally };
  const options = {
    revision: resolveRevision(state.applied, request.revision),
    step_max: sliceSizes.history_fetched_records,
  };
  const after = request.after.length === 0 ? '' : `${toLatin1(request.after)}\0`;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  const release = holdLaterSweeps(state);
  try {
    for (const span of spansAfter(request.ranges, after)) {
      for await (const some of scanKeys(reading, span, options)) {
        // Only the keys that fit the page count towards the caller's rate limit.
        tally.examined_bytes -= KEY_COST_BYTES * some.length + keyBytesOf(some);
        const flushed = some.filter(({ record }) => record === undefined).map(({ location }) => location);
        const fetched = [...(await fetchLocations(state, flushed))];
        for (const { record } of some) {
          if (bytes >= request.bytes_max || kvs.length === request.keys_max) return { kvs, more: true };
          const kv = (record ?? fetched.shift()) as KeyValue;
          kvs.push(kv);
          bytes += pairBytes(kv);
          tally.examined_bytes += pairCost(kv);
        }
      }
    }
    return { kvs, more: false };
  } finally {
    release();
  }
}

const spansAfter = (ranges: readonly KeyRange[], after: string): readonly { from: string; to: string }[] =>
  ranges
    .map(({ key, range_end }) => keyRange(key, range_end))
    .filter(({ to }) => after < to)
    .map(({ from, to }) => ({ from: from > after ? from : after, to }));

/** Reads past events and pages of the state, for watchers that are catching up. */
import type { KeyValue, StoreEvent } from '../../common/api/store-types.js';
import { errorOf, revisionTooLarge } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import type { KeyRange, RevisionEvents, WatchEvent } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import { eventsBytes, pairBytes } from '../../common/api/sizes.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { countFrom, type KeyHistory, type RevisionLocation, locationAt, visitFrom } from '../state/key-history.js';
import { keyRange, type KeyRange as Span } from '../state/key-index.js';
import { numberOfKey, partOfKey } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import type { History, HistoryRequest, Page, PageRequest } from '../ports.js';
import { DamagedStateError } from '../errors.js';
import { readPrevious } from './previous.js';
import { resolveRevision } from './reads.js';
import { fetchLocations } from './records.js';
import { eventOfRecord, keyOfRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';
import { DELETED_KEY_COST_BYTES, newTally, pairCost, skippedRecordCost, type Tally } from '../../common/api/cost.js';

/** Bytes scanned in one call, whether they match or not. */
const SCANNED_BYTES_MAX = 4 * 1024 * 1024;
const PAGE_BYTES = 64 * 1024;
/** Records may be as large as requests. */
const RECORDS_PER_FETCH = 16;
/** Ranges of more keys, or with more changes to read, are scanned: each call would visit and sort them all again. */
const SMALL = { keys: 2_000, changes: 256 };
/** No limit counts what a scan passes over. After this much, the index takes over for ranges up to `LARGE`. */
const SKIPPED_BYTES_MAX = 64 * 1024;
const LARGE = { keys: 20_000, changes: 10_000 };
/** Where more than one in this many changes is of the ranges, scanning is cheaper than fetching each. */
const SPARSE = 16;

export async function readHistory(state: StoreState, request: HistoryRequest): Promise<History> {
  const history = await readPart(state, request);
  return request.in_parts === true || history.next_sub === 0 ? history : readRest(state, request, history);
}

/** Completes the revision that `first` has the beginning of. */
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

const ADVICE = 'watch it with fragment, or go on from the next revision';

/** Whole revisions, or else a part of one that has more than a fragment holds. */
async function readPart(state: StoreState, request: HistoryRequest): Promise<History> {
  const { revision } = state.flushed;
  const { from, sub = 0, before } = request;
  refuseCompacted(state, from);
  const spans = request.ranges.map(({ key, range_end }) => keyRange(key, range_end));
  const end = before !== undefined && before.main <= revision ? before : { main: revision + 1, sub: 0 };
  const found = new Found(request, { main: from, sub }, end);
  if (from <= revision) {
    const histories = historiesOf(state, spans, from, SMALL);
    if (histories === null) await scan(state, spans, found);
    else await collectFromIndex(state, histories, found.start, found);
  }
  // A concurrent compaction may have removed some of the events.
  refuseCompacted(state, from);
  const events = request.prev_kv
    ? await readPrevious(state, found.events)
    : found.events.map((event) => ({ event, prev_kv: null }));
  const revisions = byRevision(events);
  const stop = found.locations[events.length] ?? found.stop;
  // A request for a future revision has missed nothing before it.
  const upTo = Math.max(from - 1, stop === null ? end.main - Number(end.sub === 0) : stop.main - 1);
  if (revisions.at(-1)?.revision !== stop?.main || stop === null) return { revisions, upTo, revision, next_sub: 0 };
  // [safety] A revision that is cut is never returned beside whole ones.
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
  if (from < state.flushed.compact_revision) throw errorOf('Compacted');
  // [safety] A copy lacks the deletes of its own revision.
  if (from <= (state.base.copied_revision ?? -Infinity)) throw errorOf('Compacted');
}

/** The events that a call has found from `start` on, and before `end`. */
class Found {
  readonly events: StoreEvent[] = [];
  readonly locations: RevisionLocation[] = [];
  /** The first change that was passed over, if a limit ended the call. */
  stop: RevisionLocation | null = null;
  readonly tally: Tally;
  private bytes = 0;
  private revisions = 0;

  constructor(
    private readonly request: HistoryRequest,
    readonly start: RevisionLocation,
    readonly end: RevisionLocation,
  ) {
    this.tally = request.tally ?? newTally();
  }

  /** Adds the event, unless a limit is reached. */
  take(record: Uint8Array, location: RevisionLocation): boolean {
    const { bytes, revisions, request, events } = this;
    const begins = this.locations.at(-1)?.main !== location.main;
    const isEnough = revisions > 0 && (bytes >= request.bytes_max || revisions >= request.revisions_max);
    if ((begins && isEnough) || bytes >= limits.watch_fragment_bytes || events.length >= limits.watch_slice_events) {
      this.stop = location;
      return false;
    }
    const event = eventOfRecord(record, location.main);
    events.push(event);
    this.locations.push(location);
    this.bytes += pairBytes(event.kv);
    this.tally.examined_bytes += pairCost(event.kv);
    this.revisions += Number(begins);
    return true;
  }
}

const compare = (a: RevisionLocation, b: RevisionLocation): number => a.main - b.main || a.sub - b.sub;

/** The histories of single keys, or of ranges within `most`, with changes counted from `from` on. Otherwise null. */
function historiesOf(
  { index }: StoreState,
  spans: readonly Span[],
  from: number,
  most: typeof SMALL,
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

/** The index knows where the changes stand, so those of other keys are not read. */
async function collectFromIndex(
  state: StoreState,
  histories: readonly KeyHistory[],
  start: RevisionLocation,
  found: Found,
): Promise<void> {
  const { end } = found;
  const from = start.main;
  const all: RevisionLocation[] = [];
  for (const history of histories) visitFrom(history, from, (location) => all.push(location));
  const locations = all.filter((each) => compare(each, start) >= 0 && compare(each, end) < 0).sort(compare);
  for (let at = 0; at < locations.length; at += RECORDS_PER_FETCH) {
    const some = locations.slice(at, at + RECORDS_PER_FETCH);
    const records = await state.engine.getMany(some.map(({ main, sub }) => revisionKey(main, sub)));
    for (const [n, location] of some.entries()) {
      const record = records[n];
      if (record === undefined) {
        refuseCompacted(state, from);
        // At the compacted revision itself: it was overwritten later in the same revision.
        if (location.main <= state.flushed.compact_revision) continue;
        throw new DamagedStateError(`store: the record of revision ${location.main}.${location.sub} is missing`);
      }
      const wantsMore = found.take(record, location);
      if (!wantsMore) return;
    }
  }
}

/** Every change from the revision on is looked at, in the order in which they were made. */
async function scan(state: StoreState, spans: readonly Span[], found: Found): Promise<void> {
  const { start, end } = found;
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
      if (main !== last && scanned >= SCANNED_BYTES_MAX) {
        found.stop = { main, sub };
        return;
      }
      last = main;
      inOrder(main, sub);
      if (mayUseIndex && skipped_bytes >= SKIPPED_BYTES_MAX && skipped >= SPARSE * found.events.length) {
        mayUseIndex = false;
        const histories = historiesOf(state, spans, main, LARGE);
        if (histories !== null) return collectFromIndex(state, histories, { main, sub }, found);
      }
      scanned += record.length;
      const { key } = keyOfRecord(record);
      if (!spans.some((span) => key >= span.from && key < span.to)) {
        const cost = skippedRecordCost(record);
        skipped++;
        skipped_bytes += cost;
        found.tally.skipped_bytes += cost;
        continue;
      }
      const wantsMore = found.take(record, { main, sub });
      if (!wantsMore) return;
    }
  }
}

/**
 * [safety] A revision has at least one record, and its records are numbered from 0: a row that iterating passes over
 * would be an event that a watcher never sees. Only a replica has revisions without records.
 */
function makeOrderCheck(state: StoreState, start: RevisionLocation): (main: number, sub: number) => void {
  const { compact_revision } = state.flushed;
  const hasGaps = state.base.copied_revision !== undefined;
  // Revision 1 is the empty store; of the compacted revision itself some records may be gone.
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

/** Part of the state at a revision, in key order, over all ranges. */
export async function readPage(state: StoreState, clock: Clock, request: PageRequest): Promise<Page> {
  const at = resolveRevision(state, request.revision);
  const after = request.after.length === 0 ? '' : `${toLatin1(request.after)}\0`;
  const { tally = newTally() } = request;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  for (const span of spansAfter(request.ranges, after)) {
    for (let next: string | undefined = span.from; next !== undefined;) {
      const locations: RevisionLocation[] = [];
      next = state.index.visit(next, span.to, RECORDS_PER_FETCH, (_key, history) => {
        const location = locationAt(history, at);
        if (location === undefined) tally.examined_bytes += DELETED_KEY_COST_BYTES;
        else locations.push(location);
      });
      const rows = await fetchLocations(state, locations).catch((error: unknown) => {
        resolveRevision(state, at);
        throw error;
      });
      for (const kv of rows) {
        if (bytes >= request.bytes_max) return { kvs, more: true };
        kvs.push(kv);
        bytes += pairBytes(kv);
        tally.examined_bytes += pairCost(kv);
      }
      if (locations.length === 0) await new Promise<void>((resolve) => clock.soon(resolve));
    }
  }
  resolveRevision(state, at);
  return { kvs, more: false };
}

const spansAfter = (ranges: readonly KeyRange[], after: string): readonly { from: string; to: string }[] =>
  ranges
    .map(({ key, range_end }) => keyRange(key, range_end))
    .filter(({ to }) => after < to)
    .map(({ from, to }) => ({ from: from > after ? from : after, to }));

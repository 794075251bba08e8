/** Reads past events, previous values and pages of the state, for watchers that are catching up. */
import type { KeyValue, StoreEvent } from '../../machines/common/commands.js';
import { errorOf } from '../../machines/common/errors.js';
import type { Clock } from '../../machines/common/clock.js';
import type { KeyRange, RevisionEvents, WatchEvent } from '../../machines/common/watch-types.js';
import { pairBytes } from '../../machines/common/sizes.js';
import { type RevisionLocation, locationAt, visitFrom } from '../state/key-history.js';
import { keyRange, type KeyRange as Span } from '../state/key-index.js';
import { numberOfKey, partOfKey, toLatin1 } from '../state/keys.js';
import { DamagedStateError, type History, type HistoryRequest, type Page, type PageRequest } from '../ports.js';
import { resolveRevision } from './reads.js';
import { fetchLocations } from './records.js';
import { decodeRecord, eventOfRecord, keyOfRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';

/** Bytes scanned in one call, whether they match or not. */
const SCANNED_BYTES_MAX = 4 * 1024 * 1024;
const PAGE_BYTES = 256 * 1024;
/** Records may be as large as requests. */
const RECORDS_PER_FETCH = 16;

export async function readHistory(state: StoreState, request: HistoryRequest): Promise<History> {
  const { revision } = state.written;
  refuseCompacted(state, request.from);
  const spans = request.ranges.map(({ key, range_end }) => keyRange(key, range_end));
  const found = makeFound(request, revision);
  if (request.from <= revision) {
    if (spans.every((span) => span.single)) await collectFromIndex(state, spans, request.from, found);
    else await scan(state, spans, request.from, found);
  }
  // A concurrent compaction may have removed some of the events.
  refuseCompacted(state, request.from);
  if (!request.prev_kv) return found.history();
  const history = found.history();
  const revisions: RevisionEvents[] = [];
  for (const each of history.revisions) {
    const events = each.events.map(({ event }) => event);
    revisions.push({ revision: each.revision, events: await readPrevious(state, events) });
  }
  return { ...history, revisions };
}

function refuseCompacted(state: StoreState, from: number): void {
  if (from < state.written.compact_revision) throw errorOf('Compacted');
}

interface Found {
  readonly revision: number;
  /** Adds the event. False if a limit is reached and the event begins another revision. */
  take(event: StoreEvent): boolean;
  /** Everything before `main` was looked at, and that is as far as this call goes. */
  stopBefore(main: number): void;
  history(): History;
}

function makeFound({ from, bytes_max, revisions_max }: HistoryRequest, revision: number): Found {
  const revisions: { revision: number; events: WatchEvent[] }[] = [];
  let bytes = 0;
  // A request for a future revision has missed nothing before it.
  let upTo = Math.max(revision, from - 1);
  return {
    revision,
    take: (event) => {
      const main = event.kv.mod_revision;
      let last = revisions.at(-1);
      if (last?.revision !== main) {
        // [safety] Only between revisions: one is never cut in half.
        if (last !== undefined && (bytes >= bytes_max || revisions.length >= revisions_max)) {
          upTo = main - 1;
          return false;
        }
        last = { revision: main, events: [] };
        revisions.push(last);
      }
      bytes += pairBytes(event.kv);
      last.events.push({ event, prev_kv: null });
      return true;
    },
    stopBefore: (main) => void (upTo = main - 1),
    history: () => ({ revisions, upTo, revision }),
  };
}

/** Single keys: the index knows where their changes stand. */
async function collectFromIndex(state: StoreState, spans: readonly Span[], from: number, found: Found): Promise<void> {
  const locations: RevisionLocation[] = [];
  for (const { from: key } of spans) {
    const history = state.index.get(key);
    if (history !== undefined) visitFrom(history, from, (location) => locations.push(location));
  }
  locations.sort((a, b) => a.main - b.main || a.sub - b.sub);
  for (let at = 0; at < locations.length; at += RECORDS_PER_FETCH) {
    const some = locations.slice(at, at + RECORDS_PER_FETCH).filter(({ main }) => main <= found.revision);
    const records = await state.engine.getMany(some.map(({ main, sub }) => revisionKey(main, sub)));
    for (const [n, location] of some.entries()) {
      const record = records[n];
      if (record === undefined) {
        refuseCompacted(state, from);
        // At the compacted revision itself: it was overwritten later in the same revision.
        if (location.main <= state.written.compact_revision) continue;
        throw new DamagedStateError(`store: the record of revision ${location.main}.${location.sub} is missing`);
      }
      if (!found.take(eventOfRecord(record, location.main))) return;
    }
  }
}

/** Ranges: every change from the revision on is looked at, in the order in which they were made. */
async function scan(state: StoreState, spans: readonly Span[], from: number, found: Found): Promise<void> {
  let scanned = 0;
  let last = from;
  const inOrder = makeOrderCheck(state.written.compact_revision, from);
  const to = revisionKey(found.revision + 1, 0);
  for await (const page of state.engine.iterate(revisionKey(from, 0), to, PAGE_BYTES)) {
    for (const [stored, record] of page) {
      const main = numberOfKey(stored);
      if (main !== last && scanned >= SCANNED_BYTES_MAX) return found.stopBefore(main);
      last = main;
      inOrder(main, partOfKey(stored));
      scanned += record.length;
      const { key } = keyOfRecord(record);
      if (!spans.some((span) => key >= span.from && key < span.to)) continue;
      if (!found.take(eventOfRecord(record, main))) return;
    }
  }
}

/**
 * [safety] A revision has at least one record, and its records are numbered from 0: a row that iterating passes over
 * would be an event that a watcher never sees.
 */
function makeOrderCheck(compact_revision: number, from: number): (main: number, sub: number) => void {
  // Revision 1 is the empty store; of the compacted revision itself some records may be gone.
  let [main, sub] = [Math.max(from - 1, compact_revision, 1), 0];
  return (nextMain, nextSub) => {
    if (nextMain <= compact_revision) return;
    const follows = nextSub === 0 ? nextMain === main + 1 : nextMain === main && nextSub === sub + 1;
    if (!follows)
      throw new DamagedStateError(`store: records between ${main}.${sub} and ${nextMain}.${nextSub} are missing`);
    [main, sub] = [nextMain, nextSub];
  };
}

/** The pairs just before the events, where they are still kept; a key that was created had none. */
export async function readPrevious(state: StoreState, events: readonly StoreEvent[]): Promise<readonly WatchEvent[]> {
  const prev: (KeyValue | null)[] = events.map(() => null);
  const absent: { readonly n: number; readonly location: RevisionLocation }[] = [];
  for (const [n, { type, kv }] of events.entries()) {
    const before = kv.mod_revision - 1;
    if ((type === 'put' && kv.version === 1) || before < state.written.compact_revision) continue;
    const key = toLatin1(kv.key);
    const history = state.index.get(key);
    const location = history === undefined ? undefined : locationAt(history, before);
    if (location === undefined) continue;
    const cached = state.cache.get(key, location);
    if (cached === undefined) absent.push({ n, location });
    else prev[n] = cached;
  }
  const records = await state.engine.getMany(absent.map(({ location }) => revisionKey(location.main, location.sub)));
  for (const [i, { n, location }] of absent.entries()) {
    const record = records[i];
    if (record !== undefined) prev[n] = decodeRecord(record, location.main);
  }
  return events.map((event, n) => ({ event, prev_kv: prev[n] ?? null }));
}

/** Part of the state at a revision, in key order, over all ranges. */
export async function readPage(state: StoreState, clock: Clock, request: PageRequest): Promise<Page> {
  const at = resolveRevision(state, request.revision);
  const after = request.after.length === 0 ? '' : `${toLatin1(request.after)}\0`;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  for (const span of spansAfter(request.ranges, after)) {
    for (let next: string | undefined = span.from; next !== undefined;) {
      const locations: RevisionLocation[] = [];
      next = state.index.visit(next, span.to, RECORDS_PER_FETCH, (_key, history) => {
        const location = locationAt(history, at);
        if (location !== undefined) locations.push(location);
      });
      const rows = await fetchLocations(state, locations).catch((error: unknown) => {
        resolveRevision(state, at);
        throw error;
      });
      for (const kv of rows) {
        if (bytes >= request.bytes_max) return { kvs, more: true };
        kvs.push(kv);
        bytes += pairBytes(kv);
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

/** Derives the state at one sequence number from the found rows, and checks it against the store's own counts. */
import { DamagedError } from '../errors.js';
import { journalPrefix, keyLayout, numberOfKey, revisionPrefix } from '../rows/keys.js';
import { BytesReader } from '../rows/varint.js';
import { type Mark, readLink } from '../state/index-journal.js';
import { decodeRecord } from '../state/revision-record.js';
import {
  type Base,
  baseKey,
  compactionKey,
  decodeJson,
  EMPTY_BASE,
  FORMAT_WITH_TIMELINES,
} from '../state/store-state.js';
import { readCompactionRow } from '../state/usage.js';
import type { RowVersions } from './row-versions.js';

export interface FoundState {
  readonly sequence: number;
  /** The mark of the last flush whose link was found. */
  readonly mark: Mark;
  /** No flush and no record up to the mark is missing, and no deleted record has reappeared. */
  readonly isWhole: boolean;
  readonly missing_records: number;
  /** The number of revisions after the mark that have records: parts of a flush without its link. */
  readonly later_revisions: number;
  readonly last_revision: number;
  /** The leases that any record names, including old records. */
  readonly leases: ReadonlySet<bigint>;
}

export async function findState(rows: RowVersions, sequence: number): Promise<FoundState> {
  const singles = new Map<string, Buffer>();
  for await (const page of rows.asOf(sequence, 'm')) for (const [key, row] of page) singles.set(String(key), row);
  const base = readBase(singles.get(String(baseKey)));
  const { last, isUnbroken } = await followLinks(rows, sequence, base);
  const { flushed: mark, is_counted } = readCompactionRow(singles.get(String(compactionKey)), last);
  const leases = new Set<bigint>();
  const found = { records: 0, record_bytes: 0, later_revisions: 0, last_revision: mark.revision };
  for await (const page of rows.asOf(sequence, revisionPrefix)) {
    for (const [key, record] of page) {
      const revision = numberOfKey(key);
      leases.add(decodeRecord(record, revision).lease);
      if (revision > found.last_revision) found.later_revisions++;
      found.last_revision = Math.max(found.last_revision, revision);
      if (revision > mark.revision) continue;
      found.records++;
      found.record_bytes += record.length;
    }
  }
  leases.delete(0n);
  const hasAllRecords = !is_counted || (found.records === mark.records && found.record_bytes === mark.record_bytes);
  const missing_records = is_counted ? Math.max(0, mark.records - found.records) : 0;
  return { ...found, sequence, mark, isWhole: isUnbroken && hasAllRecords, missing_records, leases };
}

function readBase(row: Buffer | undefined): Base {
  const base = row === undefined ? EMPTY_BASE : (decodeJson(row) as Base);
  if (base.format > FORMAT_WITH_TIMELINES) {
    throw new DamagedError(`the store has format ${base.format}, which this build does not know: use a newer build`);
  }
  if (base.copied_revision !== undefined) {
    throw new DamagedError("the store is a replica's: only the data directory of a member can be salvaged");
  }
  return base;
}

async function followLinks(rows: RowVersions, sequence: number, base: Base) {
  let last = base.mark;
  let isUnbroken = true;
  for await (const page of rows.asOf(sequence, journalPrefix)) {
    for (const [key, row] of page) {
      if (key.length !== keyLayout.bytes || numberOfKey(key) <= base.mark.index) continue;
      const link = readLink(new BytesReader(row));
      isUnbroken &&= link.from === last.index;
      last = link.mark;
    }
  }
  return { last, isUnbroken: isUnbroken && last.index >= base.pages_to };
}

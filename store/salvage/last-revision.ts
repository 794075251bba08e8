/** Finds out how far the revisions in a data directory go. It only reads, and the directory may be damaged. */
import { journalPrefix, keyLayout, numberOfKey, revisionPrefix } from '../rows/keys.js';
import { BytesReader } from '../rows/varint.js';
import { EMPTY_MARK, type Mark, readLink } from '../state/index-journal.js';
import { type Base, baseKey, decodeJson } from '../state/store-state.js';
import { findLog } from './found-log.js';
import type { FoundRow } from './found-row.js';
import { listStores, scanStore } from './store-files.js';

export interface LastRevision {
  /** The highest revision in the store. */
  readonly stored: number;
  /** The highest that the later entries of the Raft log can have made. */
  readonly possible: number;
}

/** `step` is called for each row, and may throw to cancel. */
export async function findLastRevision(root: string, step: () => void): Promise<LastRevision> {
  let latest = EMPTY_MARK;
  let recorded = 0;
  const add = async ({ key, value }: FoundRow): Promise<void> => {
    step();
    // A deletion has no checksum.
    if (value === null) return;
    if (kindOf(key) === revisionPrefix) recorded = Math.max(recorded, numberOfKey(key));
    const mark = markIn(key, value);
    if (mark !== undefined && isLater(mark, latest)) latest = mark;
  };
  for (const store of await listStores(root)) await scanStore(root, store, { add });

  const stored = Math.max(latest.revision, recorded);
  // An entry makes at most one revision.
  const entries = (await findLog(root)).last - latest.index;
  return { stored, possible: Math.max(stored, latest.revision + entries) };
}

const kindOf = (key: Buffer): string => key.toString('latin1', 0, 1);

const isLater = (one: Mark, other: Mark): boolean =>
  one.revision === other.revision ? one.index > other.index : one.revision > other.revision;

function markIn(key: Buffer, value: Buffer): Mark | undefined {
  if (key.equals(baseKey)) return (decodeJson(value) as Base).mark;
  const isLink = kindOf(key) === journalPrefix && key.length === keyLayout.bytes;
  return isLink ? readLink(new BytesReader(value)).mark : undefined;
}

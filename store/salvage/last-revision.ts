/** Finds out how far the revisions in a data directory go. It only reads, and the directory may be damaged. */
import { isKeyOperation } from '../../common/api/transactions.js';
import { decodeCommand } from '../../common/formats/codec.js';
import type { Entry } from '../../common/raft-types.js';
import { journalPrefix, keyLayout, numberOfKey, revisionPrefix } from '../rows/keys.js';
import { BytesReader } from '../rows/varint.js';
import { EMPTY_MARK, type Mark, readLink } from '../state/index-journal.js';
import { type Base, baseKey, decodeJson } from '../state/store-state.js';
import { findLog } from './found-log.js';
import type { FoundRow } from './found-row.js';
import { listStores, scanStore } from './store-files.js';

export interface LastRevision {
  /** The store's revision, plus one for each later write of keys in the Raft log. */
  readonly likely: number;
  /** The highest that the later entries of the Raft log can have made. */
  readonly possible: number;
  /** Nothing is left of the store's revision, so both may be far too low. */
  readonly isStoreLost: boolean;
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
  const stores = await listStores(root);
  for (const store of stores) await scanStore(root, store, { add });

  const stored = Math.max(latest.revision, recorded);
  const log = await findLog(root);
  const writes = log.entries.filter((entry) => entry.index > latest.index && writesKeys(entry));
  return {
    likely: Math.max(stored, latest.revision + writes.length),
    // An entry makes at most one revision.
    possible: Math.max(stored, latest.revision + log.last - latest.index),
    isStoreLost: latest === EMPTY_MARK && (stores.length > 0 || log.last > 0),
  };
}

const writesKeys = (entry: Entry): boolean =>
  entry.kind === 'command' && isKeyOperation(decodeCommand(entry.data).operation);

const kindOf = (key: Buffer): string => key.toString('latin1', 0, 1);

const isLater = (one: Mark, other: Mark): boolean =>
  one.revision === other.revision ? one.index > other.index : one.revision > other.revision;

function markIn(key: Buffer, value: Buffer): Mark | undefined {
  if (key.equals(baseKey)) return (decodeJson(value) as Base).mark;
  const isLink = kindOf(key) === journalPrefix && key.length === keyLayout.bytes;
  return isLink ? readLink(new BytesReader(value)).mark : undefined;
}

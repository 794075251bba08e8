/**
 * Compares the end of an archive with a store, to detect that the cluster's history went back. Archives and backups
 * record no timeline, so only their content can show this.
 */
import { defaultRange } from '../../common/api/default-requests.js';
import { isError } from '../../common/api/errors.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { compareBytes } from '../../common/base/bytes.js';
import type { KvStore } from '../ports.js';

/** A deletion has version 0. */
export type KnownChange = Pick<KeyValue, 'key' | 'mod_revision' | 'version' | 'value'>;

export interface KnownState {
  readonly revision: number;
  /** The last change up to `revision` of some recently changed keys. */
  readonly newest?: readonly KnownChange[];
}

/** Describes how the store contradicts the known state. Null if it does not, or if a compaction hides it. */
export async function findDivergence(kv: KvStore, { revision, newest = [] }: KnownState): Promise<string | null> {
  const reached = kv.status.revision;
  if (reached < revision) return `the cluster's revision went back from ${revision} to ${reached}`;
  try {
    for (const change of newest) {
      const { kvs } = await kv.range({ ...defaultRange(change.key), revision });
      if (!isResultOf(change, kvs[0]))
        return `the cluster's history went back: it now has other keys at revision ${revision}`;
    }
  } catch (error) {
    if (!isError(error, 'Compacted')) throw error;
  }
  return null;
}

export function isResultOf(change: KnownChange, found: KeyValue | undefined): boolean {
  if (found === undefined) return change.version === 0;
  const isSameVersion = found.mod_revision === change.mod_revision && found.version === change.version;
  return isSameVersion && compareBytes(found.value, change.value) === 0;
}

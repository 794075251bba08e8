/** Makes a key what it was at an earlier revision, by a transaction that fails if the key has changed meanwhile. */
import { detailedError, futureRevision, isError, QuorateError } from '../../common/api/errors.js';
import { CALL_OPTIONS } from '../arguments/option-names.js';
import { checkOptions, type OptionNames } from '../arguments/options.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, GetResponse, Kv } from '../types.js';
import { atLeast, pairAt } from './reads.js';
import type { UndoOptions, UndoResponse } from '../history-types.js';
import { toRevision } from './times.js';

const OPTIONS: OptionNames<UndoOptions & CallOptions> = { to: true, seen: true, lease: true, ...CALL_OPTIONS };

export async function undo(kv: Kv, key: Bytes, given: UndoOptions & CallOptions): Promise<UndoResponse> {
  checkOptions('kv.undo', given, OPTIONS);
  const { to: target, seen, lease: chosenLease, ...options } = { ...given };
  const to = atLeast(1, 'to', await toRevision(kv, target, options));
  if (seen !== undefined) atLeast(1, 'seen', seen);
  const present = await kv.get(key, { ...options, keysOnly: true });
  const { pair } = await pairAt(kv, key, to, options);
  if (seen !== undefined) await checkUnchanged(kv, key, present, seen, options);
  const modRevision = present.kvs[0]?.modRevision ?? 0;
  if (pair === null && modRevision === 0) return { header: present.header, action: 'none', lease: 0n };

  const lease = pair === null ? 0n : (chosenLease ?? pair.lease);
  const { header, succeeded } = await kv
    .txn()
    .if(compare.modRevision(key).equals(modRevision))
    .then(pair === null ? op.delete(key) : op.put(key, pair.value, { lease }))
    .commit(options)
    .catch((error: unknown) => {
      if (chosenLease !== undefined || !isError(error, 'LeaseNotFound')) throw error;
      // Without its lease, a lock or a registration would come back for ever.
      const advice = 'give another lease, or lease 0 for none';
      throw detailedError('LeaseNotFound', `the lease that the key had at revision ${to} has ended; ${advice}`);
    });
  if (!succeeded) throw changedError(seen ?? present.header.revision);
  return { header, action: pair === null ? 'delete' : 'put', lease };
}

/**
 * A transaction cannot compare the revision of a deletion, so for an absent key the history is checked first. A key
 * that is both created and deleted between this check and the transaction goes unnoticed; no value is overwritten then.
 */
async function checkUnchanged(
  kv: Kv,
  key: Bytes,
  present: GetResponse,
  seen: number,
  options: CallOptions,
): Promise<void> {
  if (seen > present.header.revision) throw futureRevision(seen, present.header.revision);
  let newest = present.kvs[0];
  if (newest === undefined) {
    const { events, compactRevision } = await kv.history(key, { ...options, limit: 1 });
    newest = events[0]?.kv;
    if (newest === undefined && seen < compactRevision) {
      const detail = `the key may have changed between revision ${seen} and the compaction at ${compactRevision}`;
      throw detailedError('Compacted', detail);
    }
  }
  if (newest !== undefined && newest.modRevision > seen) throw changedError(seen);
}

const CHANGED = 'quorate: the key has changed since revision';

const changedError = (seen: number): QuorateError =>
  new QuorateError('Aborted', `${CHANGED} ${seen}; nothing was written, read its history again`);

/** The code does not suffice: a request that expired is `Aborted` too, and may have been written. */
export const isChangedError = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(CHANGED);

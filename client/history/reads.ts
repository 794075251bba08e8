/** Reads a key's past: a page of its changes, its pair at a revision, and the difference between two revisions. */
import { detailedError, futureRevision, isError } from '../../common/api/errors.js';
import { atLeast } from '../arguments/numbers.js';
import { CALL_OPTIONS, checkCallOptions } from '../arguments/option-names.js';
import { checkOptions, type OptionKinds } from '../arguments/options.js';
import type { Connection } from '../connection/connection.js';
import { toBytes } from '../convert/requests.js';
import type { Bytes, CallOptions, KeyValue, Kv, ResponseHeader } from '../types.js';
import { diffValues } from './diff-values.js';
import type { DiffOptions, DiffResponse, HistoryOptions, HistoryResponse } from '../history-types.js';
import { completeStamps, isMoment, readPage, revisionAt, toRevision } from './times.js';

export async function readHistory(
  connection: Connection,
  key: Bytes,
  options?: HistoryOptions & CallOptions,
): Promise<HistoryResponse> {
  checkCallOptions('kv.history', options);
  const bytes = toBytes('the key', key);
  const { revision, limit, ...callOptions } = { ...options };
  const upTo = isMoment(revision) ? (await revisionAt(connection, revision, callOptions)).revision : revision;
  const body = {
    key: bytes,
    revision: atLeast(0, 'revision', upTo ?? 0),
    limit: atLeast(0, 'limit', limit ?? 0),
  };
  const page = await readPage(connection, body, callOptions);
  const events = await completeStamps(connection, body.key, page, callOptions);
  const { header, more, nextRevision, compactRevision } = page;
  return { header, events, more, nextRevision, compactRevision };
}

/**
 * The key's pair at a revision, or null if it did not exist. Unlike `get`, it also finds a put from before the last
 * compaction, if the key's history still lists that.
 */
export async function pairAt(
  kv: Kv,
  key: Bytes,
  revision: number,
  options: CallOptions,
): Promise<{ readonly header: ResponseHeader; readonly pair: KeyValue | null }> {
  try {
    const { header, kvs } = await kv.get(key, { ...options, revision });
    return { header, pair: kvs[0] ?? null };
  } catch (error) {
    if (isError(error, 'FutureRev')) {
      const { header } = await kv.get(key, { ...options, countOnly: true });
      throw futureRevision(revision, header.revision);
    }
    if (!isError(error, 'Compacted')) throw error;
    const page = await kv.history(key, { ...options, revision, limit: 1 });
    const [kept] = page.events;
    if (kept !== undefined) return { header: page.header, pair: kept.kv };
    throw detailedError('Compacted', `revision ${revision} is before the compaction at ${page.compactRevision}`);
  }
}

const DIFF_OPTIONS: OptionKinds<DiffOptions & CallOptions> = { from: 'any', to: 'any', ...CALL_OPTIONS };

export async function readDiff(kv: Kv, givenKey: Bytes, given: DiffOptions & CallOptions): Promise<DiffResponse> {
  checkOptions('kv.diff', given, DIFF_OPTIONS);
  const key = toBytes('the key', givenKey);
  const { from, to = 0, ...options } = { ...given };
  const first = atLeast(1, 'from', await toRevision(kv, from, options));
  const last = atLeast(0, 'to', await toRevision(kv, to, options));
  const { pair: before } = await pairAt(kv, key, first, options);
  const { pair: after, header } = await pairAt(kv, key, last, options);
  return { header, before, after, difference: diffValues(before?.value ?? null, after?.value ?? null) };
}

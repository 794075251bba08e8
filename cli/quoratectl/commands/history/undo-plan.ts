/** Compares the keys of a range with their past, and lists the writes that put them back. */
import type { Client, KeyValue, Kv } from '../../../../client/types.js';
import { futureRevision, QuorateError } from '../../../../common/api/errors.js';
import { compareBytes, concatBytes, EMPTY, NUL } from '../../../../common/base/bytes.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { keysText, type Pace } from './undo-pace.js';

export interface Scope {
  readonly client: Pick<Client, 'kv' | 'lease'>;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly pace: Pace;
}

export type OldPair = Pick<KeyValue, 'key' | 'value' | 'lease'>;

export interface Step extends OldPair {
  /** The last two leave the key as it is. */
  action: 'put_back' | 'change' | 'delete' | 'lease_ended' | 'conflict';
  /** The key's mod revision when it was compared; 0 for a missing key. */
  readonly seen: number;
}

const PAGE_KEYS_MIN = 16;
const PAGE_KEYS_MAX = 4_096;
const PAGE_BYTES = 4 << 20;

export const sizeOf = ({ key, value }: OldPair): number => key.length + value.length;

/** With revision 0, each page is the latest, so a compaction does no harm. */
export async function* pairsAt(
  { client, key, rangeEnd, pace }: Scope,
  revision: number,
): AsyncGenerator<KeyValue, undefined> {
  for (let limit = PAGE_KEYS_MIN; ;) {
    const page = await pace
      .send(() => client.kv.get(key, { rangeEnd, revision, limit }))
      .catch((error: unknown) => {
        if (limit === 1 || !(error instanceof QuorateError) || error.code !== 'ResourceExhausted') throw error;
      });
    if (page === undefined) {
      limit = Math.ceil(limit / 16);
      continue;
    }
    yield* page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    key = concatBytes([last.key, NUL]);
    const bytes = page.kvs.reduce((sum, pair) => sum + sizeOf(pair), 0);
    limit = Math.min(PAGE_KEYS_MAX, limit * 4, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}

/** `past` is sorted by key. `spareLease` replaces the leases that have ended. */
export async function planUndo(
  scope: Scope,
  past: AsyncIterable<OldPair> | Iterable<OldPair>,
  spareLease: bigint | undefined,
): Promise<Step[]> {
  const steps: Step[] = [];
  const alive = new Map([[0n, true]]);
  let compared = 0;
  for await (const [old, now] of sideBySide(past, pairsAt(scope, 0))) {
    if (++compared % PAGE_KEYS_MIN === 0) scope.pace.report(`compared ${keysText(compared)}`);
    // The copies let go of the page that the pair came in.
    const add = (action: Step['action'], key: Uint8Array, value: Uint8Array, lease: bigint): number =>
      steps.push({
        action,
        key: new Uint8Array(key),
        value: new Uint8Array(value),
        lease,
        seen: now?.modRevision ?? 0,
      });
    if (old === undefined) {
      add('delete', now.key, EMPTY, now.lease);
      continue;
    }
    const sameValue = now !== undefined && Buffer.compare(old.value, now.value) === 0;
    if (sameValue && old.lease === now.lease) continue;
    if (!alive.has(old.lease)) alive.set(old.lease, await isAlive(scope, old.lease));
    const lease = alive.get(old.lease) ? old.lease : spareLease;
    if (lease === undefined) add('lease_ended', old.key, EMPTY, old.lease);
    else if (!sameValue || lease !== now.lease)
      add(now === undefined ? 'put_back' : 'change', old.key, old.value, lease);
  }
  return steps;
}

export const isAlive = async ({ client, pace }: Scope, lease: bigint): Promise<boolean> =>
  (await pace.send(() => client.lease.timeToLive(lease))).ttlMs >= 0;

async function* sideBySide(
  past: AsyncIterable<OldPair> | Iterable<OldPair>,
  present: AsyncGenerator<KeyValue, undefined>,
): AsyncGenerator<[OldPair, KeyValue | undefined] | [undefined, KeyValue]> {
  const next = async (): Promise<KeyValue | undefined> => (await present.next()).value;
  let now = await next();
  for await (const old of past) {
    for (; now !== undefined && compareBytes(now.key, old.key) < 0; now = await next()) yield [undefined, now];
    const exists = now !== undefined && compareBytes(now.key, old.key) === 0;
    yield [old, exists ? now : undefined];
    if (exists) now = await next();
  }
  for (; now !== undefined; now = await next()) yield [undefined, now];
}

/** A put shows in a key's revision, and a deletion in the number of keys. */
export async function refuseChangesSince({ client, key, rangeEnd, pace }: Scope, seen: number): Promise<void> {
  const get = (options: Parameters<Kv['get']>[1]) => pace.send(() => client.kv.get(key, { rangeEnd, ...options }));
  const { header, kvs, count } = await get({ minModRevision: seen + 1, keysOnly: true, limit: 1 });
  if (seen > header.revision) throw futureRevision(seen, header.revision);
  if (kvs.length === 0 && count === (await get({ revision: seen, countOnly: true })).count) return;
  const advice = 'nothing was written, run --dry-run again without --seen';
  throw new CommandFailure(exitCodes.error, `a key has changed since revision ${seen}; ${advice}`);
}

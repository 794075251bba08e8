/** Compares a key or a prefix with its past, and lists the writes that put it back. */
import { errors, QuorateError } from '../../common/api/errors.js';
import { pairBytes } from '../../common/api/sizes.js';
import { compareBytes, concatBytes, EMPTY, NUL } from '../../common/base/bytes.js';
import { counted } from '../../common/text/amounts.js';
import type { OldPair, UndoAction, UndoPlanOptions } from '../history-types.js';
import type { KeyValue } from '../types.js';
import { pairAt } from './reads.js';
import { paced, type Scope } from './undo-scope.js';

export interface Step extends OldPair {
  /** The writer changes it where it meets an obstacle. */
  action: UndoAction;
  /** The key's mod revision when it was compared; 0 for a missing key. */
  readonly seen: number;
}

type Past = AsyncIterable<OldPair> | Iterable<OldPair>;

const PAGE_KEYS_MIN = 16;
const PAGE_KEYS_MAX = 4_096;
const PAGE_BYTES = 4 << 20;

export const isWrite = ({ action }: Pick<Step, 'action'>): boolean =>
  action === 'put_back' || action === 'change' || action === 'delete';

export const isCompacted = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(errors.Compacted.message);

/** The steps hold their values, so a compaction during the writes does no harm. */
export async function planSteps(
  scope: Scope,
  to: number,
  { lease, readCompacted }: Pick<UndoPlanOptions, 'lease' | 'readCompacted'>,
): Promise<Step[]> {
  try {
    if (scope.rangeEnd !== undefined) return await compareWith(scope, pairsAt(scope, to), lease);
    const { pair } = await pairAt(scope.client.kv, scope.key, to, scope.options);
    return await compareWith(scope, pair === null ? [] : [pair], lease);
  } catch (error) {
    if (!isCompacted(error) || readCompacted === undefined) throw error;
    const past = [...(await readCompacted(to))].sort((a, b) => compareBytes(a.key, b.key));
    return compareWith(scope, past, lease);
  }
}

export async function isAlive(scope: Scope, lease: bigint): Promise<boolean> {
  if (lease === 0n) return true;
  const { ttlMs } = await paced(scope, () => scope.client.lease.timeToLive(lease, scope.options));
  return ttlMs >= 0;
}

async function compareWith(scope: Scope, past: Past, givenLease: bigint | undefined): Promise<Step[]> {
  const isPrefix = scope.rangeEnd !== undefined;
  const leaseIsAlive = new Map<bigint, boolean>();

  /** Undefined if the key is already as it was. A single key is written even then. */
  const stepBackTo = async (old: OldPair, now: KeyValue | undefined): Promise<Step | undefined> => {
    const isAsItWas = (lease: bigint): boolean =>
      isPrefix && now?.lease === lease && compareBytes(old.value, now.value) === 0;
    const putWith = (lease: bigint): Step | undefined =>
      isAsItWas(lease) ? undefined : stepOf(now === undefined ? 'put_back' : 'change', { ...old, lease }, now);

    if (isAsItWas(old.lease)) return undefined;
    // For a single key, the given lease also replaces one that is alive.
    if (!isPrefix && givenLease !== undefined) return putWith(givenLease);
    if (!leaseIsAlive.has(old.lease)) leaseIsAlive.set(old.lease, await isAlive(scope, old.lease));
    if (leaseIsAlive.get(old.lease)) return putWith(old.lease);
    // [safety] Its owner keeps the new lease alive. Without that lease, the key would outlive its owner.
    const isRegisteredAgain = now !== undefined && now.lease !== 0n && now.lease !== givenLease;
    if (isRegisteredAgain) return stepOf('registered_again', { ...now, value: EMPTY }, now);
    if (givenLease !== undefined) return putWith(givenLease);
    return stepOf('lease_ended', { ...old, value: EMPTY }, now);
  };

  const steps: Step[] = [];
  let compared = 0;
  for await (const [old, now] of sideBySide(past, pairsAt(scope, 0))) {
    const step = old === undefined ? stepOf('delete', { ...now, value: EMPTY }, now) : await stepBackTo(old, now);
    if (step !== undefined) steps.push(step);
    compared += 1;
    if (compared % PAGE_KEYS_MIN === 0) scope.report(`compared ${counted(compared, 'key')}`);
  }
  return steps;
}

/** The copies let go of the page that the pair came in. */
const stepOf = (action: UndoAction, { key, value, lease }: OldPair, now: KeyValue | undefined): Step => ({
  action,
  key: new Uint8Array(key),
  value: new Uint8Array(value),
  lease,
  seen: now?.modRevision ?? 0,
});

/** With revision 0, each page is the latest, so a compaction does no harm. */
async function* pairsAt(scope: Scope, revision: number): AsyncGenerator<KeyValue, undefined> {
  const { client, rangeEnd, options } = scope;
  let key = scope.key;
  let limit = PAGE_KEYS_MIN;
  for (;;) {
    const page = await paced(scope, () => client.kv.get(key, { ...options, rangeEnd, revision, limit })).catch(
      (error: unknown) => {
        const isTooLarge = error instanceof QuorateError && error.code === 'ResourceExhausted';
        if (!isTooLarge || limit === 1 || rangeEnd === undefined) throw error;
      },
    );
    if (page === undefined) {
      limit = Math.ceil(limit / 16);
      continue;
    }
    yield* page.kvs;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    key = concatBytes([last.key, NUL]);
    const bytes = page.kvs.reduce((sum, pair) => sum + pairBytes(pair), 0);
    limit = Math.min(PAGE_KEYS_MAX, limit * 4, Math.ceil((limit * PAGE_BYTES) / bytes));
  }
}

/** Each key once, with its old and its present pair. Both lists are sorted by key. */
async function* sideBySide(
  past: Past,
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

/** Plans an undo: compares a key or a prefix with its past, and lists the writes that put it back. */
import { errors, QuorateError } from '../../common/api/errors.js';
import { isContenderKey, isSurelyContenderKey } from '../../common/api/lock-keys.js';
import { PAGE_SIZES, pagesFrom } from '../../common/api/pages.js';
import { toName } from '../../common/api/ranges.js';
import { compareBytes, EMPTY } from '../../common/base/bytes.js';
import { counted } from '../../common/text/amounts.js';
import type { OldPair, UndoAction, UndoPlanOptions } from '../history-types.js';
import type { CallOptions, GetResponse, KeyValue, Kv } from '../types.js';
import { pairAt } from './reads.js';
import { paced } from '../connection/send/repeat.js';
import { withJson } from '../convert/to-json.js';
import type { Leases } from '../lease-types.js';

/** All that the undo of one key needs of a client. */
export interface UndoClient {
  readonly kv: Kv;
  readonly lease: Pick<Leases, 'timeToLive'>;
}

/** The keys of one undo, with what its planner and its writer need to reach them. */
export interface Undoing {
  readonly client: UndoClient;
  readonly key: Uint8Array;
  /** Undefined for a single key. */
  readonly rangeEnd: Uint8Array | undefined;
  readonly options: CallOptions;
  readonly report: (progress: string) => void;
}

/** The options of a request. The undo of a prefix waits for rate limits, so that it does not stop halfway. */
export const callOf = ({ options, rangeEnd, report }: Undoing, signal = options.signal): CallOptions =>
  rangeEnd === undefined ? options : { ...options, ...paced(report, signal) };

/** What the undo does with one key. */
export interface Step extends OldPair {
  /** The writer changes the action of a step that it cannot write. */
  action: UndoAction;
  /** The key's mod revision when it was compared; 0 for a missing key. */
  readonly seen: number;
}

/** The keys as they were at the revision to go back to, in key order. */
type Past = AsyncIterable<OldPair> | Iterable<OldPair>;

type Choices = Pick<UndoPlanOptions, 'lease' | 'includeLeased'>;

export const isWrite = ({ action }: Pick<Step, 'action'>): boolean =>
  action === 'put_back' || action === 'change' || action === 'delete';

export const isCompacted = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(errors.Compacted.message);

/** Lists the steps back to revision `to`. They hold their values, so a compaction during the writes does no harm. */
export async function planSteps(
  undoing: Undoing,
  to: number,
  { readCompacted, ...choices }: Choices & Pick<UndoPlanOptions, 'readCompacted'>,
): Promise<Step[]> {
  try {
    if (undoing.rangeEnd !== undefined) return await compareWith(undoing, pairsAt(undoing, to), choices);
    const { pair } = await pairAt(undoing.client.kv, undoing.key, to, undoing.options);
    return await compareWith(undoing, pair === null ? [] : [pair], choices);
  } catch (error) {
    if (!isCompacted(error) || readCompacted === undefined) throw error;
    const past = [...(await readCompacted(to))].sort((a, b) => compareBytes(a.key, b.key));
    return compareWith(undoing, past, choices);
  }
}

/** Whether the lease still exists. Lease 0 means no lease, and counts as alive. */
export async function isAlive(undoing: Undoing, lease: bigint): Promise<boolean> {
  if (lease === 0n) return true;
  const { ttlMs } = await undoing.client.lease.timeToLive(lease, callOf(undoing));
  return ttlMs >= 0;
}

/** Compares the past with the present, key by key. */
async function compareWith(undoing: Undoing, past: Past, choices: Choices): Promise<Step[]> {
  const { lease: givenLease, includeLeased = false } = choices;
  const isPrefix = undoing.rangeEnd !== undefined;
  const aliveByLease = new Map<bigint, boolean>();

  /** The step for a key that existed at that revision. An unchanged key gets no step, unless it is undone alone. */
  const stepBackTo = async (old: OldPair, now: KeyValue | undefined): Promise<Step | undefined> => {
    const isAsItWas = (lease: bigint): boolean =>
      isPrefix && now?.lease === lease && compareBytes(old.value, now.value) === 0;
    const putWith = (lease: bigint): Step | undefined =>
      isAsItWas(lease) ? undefined : stepOf(now === undefined ? 'put_back' : 'change', { ...old, lease }, now);

    if (isAsItWas(old.lease)) return undefined;
    // For a single key, the given lease also replaces a lease that is still alive.
    if (!isPrefix && givenLease !== undefined) return putWith(givenLease);
    const isLeaseAlive = aliveByLease.get(old.lease) ?? (await isAlive(undoing, old.lease));
    aliveByLease.set(old.lease, isLeaseAlive);
    if (isLeaseAlive) return putWith(old.lease);
    // [safety] The old lease has ended. A key with a new lease keeps the new lease, or the key would outlive its owner.
    const isRegisteredAgain = now !== undefined && now.lease !== 0n && now.lease !== givenLease;
    if (isRegisteredAgain) return stepOf('registered_again', { ...now, value: EMPTY }, now);
    if (givenLease !== undefined) return putWith(givenLease);
    return stepOf('lease_ended', { ...old, value: EMPTY }, now);
  };

  /** [safety] Skips a write that would take a lock from its holder, or give it back to a former one. */
  const sparing = (step: Step, old: OldPair | undefined, now: KeyValue | undefined): Step => {
    const skipped = (action: UndoAction): Step => stepOf(action, { ...(now ?? step), value: EMPTY }, now);
    // Data can be named like a waiter or a claim, so `includeLeased` leaves no room for that guess.
    const isLockKey = includeLeased ? isSurelyContenderKey : isContenderKey;
    const isLock = [old, now].some((pair) => pair !== undefined && isLockKey(toName(pair.key), pair.lease));
    if (isLock && (isPrefix || !includeLeased)) return skipped('lock');
    // Any key with a lease can be a lock of a program's own design. Its holder is the lease.
    const isTakenAway = isWrite(step) && old?.lease !== 0n && isTakenFromLease(step, now);
    return isTakenAway && isPrefix && !includeLeased ? skipped('leased') : step;
  };

  const steps: Step[] = [];
  let compared = 0;
  for await (const [old, now] of sideBySide(past, pairsAt(undoing, 0))) {
    const step = old === undefined ? stepOf('delete', { ...now, value: EMPTY }, now) : await stepBackTo(old, now);
    if (step !== undefined) steps.push(sparing(step, old, now));
    compared += 1;
    if (compared % PAGE_SIZES.first_keys === 0) undoing.report(`compared ${counted(compared, 'key')}`);
  }
  return steps;
}

const isTakenFromLease = ({ action, lease }: Step, now: KeyValue | undefined): boolean =>
  now !== undefined && now.lease !== 0n && (action === 'delete' || lease !== now.lease);

/** Key and value are copied, so that the step does not keep their whole page in memory. */
const stepOf = (action: UndoAction, { key, value, lease }: OldPair, now: KeyValue | undefined): Step =>
  withJson({
    action,
    key: new Uint8Array(key),
    value: new Uint8Array(value),
    lease,
    seen: now?.modRevision ?? 0,
  });

/** The undoing's pairs in key order. With revision 0, each page is read at the latest, so a compaction does no harm. */
async function* pairsAt(undoing: Undoing, revision: number): AsyncGenerator<KeyValue, undefined> {
  const { client, rangeEnd } = undoing;
  const read = (key: Uint8Array, limit: number): Promise<GetResponse> =>
    client.kv.get(key, { ...callOf(undoing), rangeEnd, revision, limit });
  // A smaller page does not help a single key.
  const pages =
    rangeEnd === undefined ? [await read(undoing.key, PAGE_SIZES.first_keys)] : pagesFrom(undoing.key, read);
  for await (const { kvs } of pages) yield* kvs;
}

/** Each key once, with its old and its present pair. Both lists are sorted by key. */
async function* sideBySide(
  past: Past,
  present: AsyncGenerator<KeyValue, undefined>,
): AsyncGenerator<[OldPair, KeyValue | undefined] | [undefined, KeyValue]> {
  const next = async (): Promise<KeyValue | undefined> => (await present.next()).value;
  let now = await next();
  for await (const old of past) {
    while (now !== undefined && compareBytes(now.key, old.key) < 0) {
      yield [undefined, now];
      now = await next();
    }
    const exists = now !== undefined && compareBytes(now.key, old.key) === 0;
    yield [old, exists ? now : undefined];
    if (exists) now = await next();
  }
  if (now !== undefined) yield [undefined, now];
  for await (const rest of present) yield [undefined, rest];
}

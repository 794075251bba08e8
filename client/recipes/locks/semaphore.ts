/**
 * A lock for several holders. Each contender puts a key below `PREFIX/permits/N/`, and the N oldest keys hold the
 * permits. N is part of the key, so that the transaction that puts a key can check that all others have the same N.
 */
import type { Claim } from '../../../machines/client/contender.machine.js';
import { badRequest, errorOf, QuorateError } from '../../../common/api/errors.js';
import { isPermit } from '../../../common/api/lock-keys.js';
import { compareBytes, concatBytes, NUL } from '../../../common/base/bytes.js';
import { checkSession } from '../../arguments/kinds.js';
import { shownNumber } from '../../arguments/numbers.js';
import { optionsOf } from '../../arguments/options.js';
import { compare, keyMissing, op } from '../../txn.js';
import type { GetOptions, KeyValue } from '../../types.js';
import { firstMatch, kvsOf, textOf } from '../reads.js';
import type { Session } from '../session.js';
import { firstEvent } from '../wait-for-event.js';
import { ownerRecord } from './lock-owner.js';
import { isStill, stillHolds } from './lock-queue.js';
import { judgeBelow } from './members.js';
import { createLock, type Lock, RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import { hiddenOf } from '../../hidden.js';
import type { Scope } from '../../scope/scope.js';

interface Semaphore {
  readonly lease: bigint;
  readonly prefix: string;
  readonly permits: number;
  /** The prefix of the contenders' keys. */
  readonly queue: string;
  /** Whether a key is a contender's, with any number of permits. */
  readonly isContender: (kv: KeyValue) => boolean;
}

interface Queued extends Claim {
  /**
   * [safety] The end of the range that held all keys when this key was put, and so holds all older keys. Keys begin
   * with their creation time, so few later keys lie in it, and a read at the head of a long queue is short.
   */
  readonly rangeEnd: Uint8Array;
}

const LAST_KEYS: GetOptions = { sortTarget: 'key', sortOrder: 'descend', keysOnly: true };

const after = (key: Uint8Array): Uint8Array => concatBytes([key, NUL]);

/**
 * A lock under `prefix` that admits up to `permits` holders, in the order of asking. Each `acquire()` takes one permit.
 * A call rejects with `FailedPrecondition` while others hold or wait with another number of permits.
 */
export function createSemaphore(session: Session, prefix: string, permits: number, options: RecipeOptions = {}): Lock {
  checkSession('createSemaphore', session, prefix);
  if (!Number.isSafeInteger(permits) || permits < 1) {
    const given = shownNumber(permits);
    throw badRequest(`client: the permits of createSemaphore are ${given}; they must be a whole number above 0`);
  }
  const { inspect } = optionsOf('createSemaphore', options, RECIPE_OPTIONS);
  const isContender = judgeBelow(`${prefix}/permits/`, isPermit);
  const semaphore = { lease: session.lease, prefix, permits, queue: `${prefix}/permits/${permits}/`, isContender };
  return createLock(session, () => {
    let queued: Queued;
    return {
      session,
      id: `semaphore ${prefix}`,
      inspect,
      claim: async (scope, mayWait) => {
        queued = await join(scope, semaphore);
        if (queued.first || mayWait) return queued;
        // The count includes keys that are no contender's.
        const ahead = await readAhead(scope, semaphore, queued);
        return { ...queued, first: ahead !== undefined && ahead.keys.length < permits };
      },
      awaitTurn: (scope) => awaitPermit(scope, semaphore, queued),
      timeoutText: `no permit of the semaphore ${prefix} was acquired`,
      expiredError: () => errorOf('SessionExpired'),
    };
  });
}

/** Puts a new key, and counts the queue in the same transaction. */
async function join(scope: Scope, semaphore: Semaphore): Promise<Queued> {
  const { lease, queue } = semaphore;
  const key = `${queue}${hiddenOf(scope.client).nextTimestamp()}-${lease.toString(16)}`;
  const putOnce = op.txn([keyMissing(key)], [op.put(key, ownerRecord(false), { lease })]);
  // The colon follows the digits.
  const getLast = op.get(`${queue}0`, { ...LAST_KEYS, rangeEnd: `${queue}:`, limit: 1 });
  for (let checked = 0; ; checked = await checkAgreement(scope, semaphore)) {
    const allAgree = otherQueues(semaphore).map(([from, end]) =>
      compare
        .createRevision(from)
        .less(checked + 1)
        .withRange(end),
    );
    const steps = [putOnce, op.get(key, { keysOnly: true }), getLast];
    const { responses } = await scope.with({ line: queue }).commit(allAgree, steps);
    const counted = responses[2];
    if (counted?.type !== 'get') continue;
    const [own] = kvsOf(responses[1]) as [KeyValue];
    const rangeEnd = after((counted.kvs[0] ?? own).key);
    return { key, revision: own.createRevision, first: counted.count <= semaphore.permits, rangeEnd };
  }
}

/** The ranges of the contenders with another number of permits, each as its first key and its end. */
const otherQueues = ({ prefix, permits, queue }: Semaphore) =>
  [
    [`${prefix}/permits/1`, queue],
    [`${prefix}/permits/${permits}0`, `${prefix}/permits/:`],
  ] as const;

/** Rejects if a contender has another number of permits. Resolves to a revision at which none had. */
async function checkAgreement(scope: Scope, semaphore: Semaphore): Promise<number> {
  const { prefix, permits, isContender } = semaphore;
  let checked = Infinity;
  for (const [from, rangeEnd] of otherQueues(semaphore)) {
    const { kv, revision } = await firstMatch(scope, from, { rangeEnd, keysOnly: true }, isContender);
    checked = Math.min(checked, revision);
    if (kv === undefined) continue;
    const other = textOf(kv.key).split('/').at(-2);
    throw new QuorateError(
      'FailedPrecondition',
      `quorate: the semaphore ${prefix} is in use with a limit of ${other}, but this caller gave ${permits}; ` +
        'all callers must give the same number of permits',
    );
  }
  return checked;
}

const newestBefore = ({ revision }: Queued): GetOptions => ({
  sortTarget: 'create',
  sortOrder: 'descend',
  maxCreateRevision: revision - 1,
  keysOnly: true,
});

/** About twice as many keys as there are permits. */
const windowOf = ({ permits }: Semaphore): number => Math.min(2 * permits + 1, Number.MAX_SAFE_INTEGER);

/** Reads keys of the queue, and returns those of older contenders. Undefined if the contender's own key is gone. */
async function readOlder(scope: Scope, semaphore: Semaphore, own: Queued, choice: GetOptions) {
  const read = op.get(semaphore.queue, { rangeEnd: own.rangeEnd, limit: windowOf(semaphore), ...choice });
  const { succeeded, responses, header } = await scope.commit([isStill(own)], [read]);
  if (!succeeded) return undefined;
  const kvs = kvsOf(responses[0]);
  const older = kvs.filter((kv) => kv.createRevision < own.revision && semaphore.isContender(kv));
  return { keys: older.map(({ key }) => key), revision: header.revision, isCut: kvs.length === windowOf(semaphore) };
}

/** Reads the nearest older contenders. [safety] It finds fewer than there are permits only if no more exist. */
async function readAhead(scope: Scope, semaphore: Semaphore, own: Queued) {
  const nearest = await readOlder(scope, semaphore, own, newestBefore(own));
  const mayHideSome = nearest !== undefined && nearest.isCut && nearest.keys.length < semaphore.permits;
  return mayHideSome ? readOlder(scope, semaphore, own, { ...newestBefore(own), limit: 0 }) : nearest;
}

/**
 * A waiter watches only the keys that it has read, and reads again when fewer of them are left than there are permits.
 * So the cost of a release does not grow with the queue. [safety] As for a mutex, only a read grants the permit.
 */
async function awaitPermit(scope: Scope, semaphore: Semaphore, own: Queued): Promise<boolean> {
  const { permits } = semaphore;
  // Sorting by age reads all keys ahead, so a waiter first waits for the keys before its own by name, as a hint.
  const last = await readOlder(scope, semaphore, own, { ...LAST_KEYS, rangeEnd: own.key });
  if (last !== undefined && last.keys.length >= permits) {
    await awaitFewer(scope, last.keys, permits, last.revision + 1);
  }
  for (;;) {
    const sent_ms = scope.clock.now_ms();
    const ahead = await readAhead(scope, semaphore, own);
    if (ahead === undefined) return false;
    if (ahead.keys.length < permits) return stillHolds(scope, own, sent_ms);
    await awaitFewer(scope, ahead.keys, permits, ahead.revision + 1);
  }
}

/** Resolves when fewer than `count` of the keys are left, or when the watch ends early, as after a compaction. */
async function awaitFewer(
  scope: Scope,
  keys: readonly Uint8Array[],
  count: number,
  startRevision: number,
): Promise<void> {
  const left = new Set(keys.map(textOf));
  // Keys begin with their creation time, so few other keys lie in this range.
  const sorted = keys.toSorted(compareBytes);
  const rangeEnd = after(sorted.at(-1) ?? NUL);
  await firstEvent(scope, sorted[0] ?? NUL, { rangeEnd, startRevision, filters: ['noput'] }, ({ kv }) => {
    left.delete(textOf(kv.key));
    return left.size < count;
  });
}

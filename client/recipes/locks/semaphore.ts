/**
 * A lock for several holders. Each contender puts a key below `PREFIX/permits/N/`, and the N oldest keys hold the
 * permits. N is part of the key, so that the transaction that puts a key can check that all others have the same N.
 */
import type { Claim } from '../../../machines/client/contender.machine.js';
import { badRequest, errorOf, QuorateError } from '../../../common/api/errors.js';
import { compareBytes, concatBytes, NUL, prefixEnd } from '../../../common/base/bytes.js';
import { checkSession, describe } from '../../arguments/kinds.js';
import { optionsOf } from '../../arguments/options.js';
import { clockOf, nextTimestamp } from '../../clock.js';
import { UNTIL_OUTCOME } from '../../connection/call.js';
import { inOrder } from '../../connection/send/ordered-writes.js';
import { retryUntilDone } from '../../connection/wait.js';
import { keyMissing, op } from '../../txn.js';
import type { CallOptions, Client, GetOptions } from '../../types.js';
import { asBytes, kvsOf, textOf } from '../reads.js';
import type { Session } from '../session.js';
import { firstEvent } from '../wait-for-event.js';
import { createContender } from './contender.js';
import { ownerRecord } from './lock-owner.js';
import { isStill, stillHolds } from './lock-queue.js';
import { createLock, type Lock, RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';

interface Semaphore {
  readonly session: Session;
  readonly prefix: string;
  readonly permits: number;
  /** The prefix of the contenders' keys. */
  readonly queue: string;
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
    const given = typeof permits === 'number' ? permits : describe(permits);
    throw badRequest(`client: the permits of createSemaphore are ${given}; they must be a whole number above 0`);
  }
  const { inspect } = optionsOf('createSemaphore', options, RECIPE_OPTIONS);
  const semaphore = { session, prefix, permits, queue: `${prefix}/permits/${permits}/` };
  return createLock(session, () => {
    let queued: Queued | undefined;
    return createContender({
      session,
      id: `semaphore ${prefix}`,
      inspect,
      claim: async (signal) => {
        // The key of an earlier claim keeps its place in the queue, if it still exists.
        const ahead = queued && (await readAhead(semaphore, queued, signal));
        queued = queued && ahead ? { ...queued, first: ahead.keys.length < permits } : await join(semaphore, signal);
        return queued;
      },
      value: () => null,
      queuePrefix: () => semaphore.queue,
      awaitTurn: (_, signal) => awaitPermit(semaphore, queued as Queued, signal),
      timeoutText: `no permit of the semaphore ${prefix} was acquired`,
      expiredError: () => errorOf('SessionExpired'),
    });
  });
}

/** Puts a new key, and counts the queue in the same transaction. */
async function join({ session, prefix, permits, queue }: Semaphore, signal: AbortSignal): Promise<Queued> {
  const { client, lease } = session;
  const all = `${prefix}/permits/`;
  const key = `${queue}${nextTimestamp(client)}-${lease.toString(16)}`;
  const allAgree = [
    keyMissing(all).withRange(queue),
    keyMissing(prefixEnd(asBytes(queue))).withRange(prefixEnd(asBytes(all))),
  ];
  const putOnce = op.txn([keyMissing(key)], [op.put(key, ownerRecord(false), { lease })]);
  const send = (call: CallOptions) =>
    client.kv
      .txn()
      .if(...allAgree)
      .then(putOnce, op.get(key, { keysOnly: true }), op.get(queue, { ...LAST_KEYS, prefix: true, limit: 1 }))
      .else(op.get(all, { prefix: true, keysOnly: true, limit: 1 }))
      .commit(call);
  const order = { name: queue, call: { signal, [UNTIL_OUTCOME]: true } };
  const { succeeded, responses } = await retryUntilDone(clockOf(client), signal, () => inOrder(client, order, send));
  const [found] = kvsOf(responses[succeeded ? 1 : 0]);
  const counted = responses[2];
  if (found !== undefined && counted?.type === 'get') {
    const rangeEnd = after((counted.kvs[0] ?? found).key);
    return { key, revision: found.createRevision, first: counted.count <= permits, rangeEnd };
  }
  const [other] = textOf(found?.key ?? NUL)
    .slice(all.length)
    .split('/');
  throw new QuorateError(
    'FailedPrecondition',
    `quorate: the semaphore ${prefix} is in use with a limit of ${other}, but this caller gave ${permits}; ` +
      'all callers must give the same number of permits',
  );
}

const newestBefore = ({ revision }: Queued): GetOptions => ({
  sortTarget: 'create',
  sortOrder: 'descend',
  maxCreateRevision: revision - 1,
  keysOnly: true,
});

/** Reads the nearest older keys, about twice as many as there are permits. Undefined if the contender's key is gone. */
async function readAhead(
  { session: { client }, permits, queue }: Semaphore,
  own: Queued,
  signal: AbortSignal,
  choice: GetOptions = newestBefore(own),
) {
  const limit = Math.min(2 * permits + 1, Number.MAX_SAFE_INTEGER);
  const read = op.get(queue, { rangeEnd: own.rangeEnd, ...choice, limit });
  const { succeeded, responses, header } = await retryUntilDone(clockOf(client), signal, () =>
    client.kv.txn().if(isStill(own)).then(read).commit({ signal }),
  );
  if (!succeeded) return undefined;
  const older = kvsOf(responses[0]).filter(({ createRevision }) => createRevision < own.revision);
  return { keys: older.map(({ key }) => key), revision: header.revision };
}

/**
 * A waiter watches only the keys that it has read, and reads again when fewer of them are left than there are permits.
 * So the cost of a release does not grow with the queue. [safety] As for a mutex, only a read grants the permit.
 */
async function awaitPermit(semaphore: Semaphore, own: Queued, signal: AbortSignal): Promise<boolean> {
  const { session, permits } = semaphore;
  // Sorting by age reads all keys ahead, so a waiter first waits for the keys before its own by name, as a hint.
  const last = await readAhead(semaphore, own, signal, { ...LAST_KEYS, rangeEnd: own.key });
  if (last !== undefined && last.keys.length >= permits) {
    await awaitFewer(session.client, last.keys, permits, last.revision + 1, signal);
  }
  for (;;) {
    const sent_ms = clockOf(session.client).now_ms();
    const ahead = await readAhead(semaphore, own, signal);
    if (ahead === undefined) return false;
    if (ahead.keys.length < permits) return stillHolds(session.client, own, sent_ms, signal);
    await awaitFewer(session.client, ahead.keys, permits, ahead.revision + 1, signal);
  }
}

/** Resolves when fewer than `count` of the keys are left, or when the watch ends early, as after a compaction. */
async function awaitFewer(
  client: Client,
  keys: readonly Uint8Array[],
  count: number,
  startRevision: number,
  signal: AbortSignal,
): Promise<void> {
  const left = new Set(keys.map(textOf));
  // Keys begin with their creation time, so few other keys lie in this range.
  const sorted = keys.toSorted(compareBytes);
  const rangeEnd = after(sorted.at(-1) ?? NUL);
  await firstEvent(client, sorted[0] ?? NUL, { rangeEnd, startRevision, filters: ['noput'], signal }, ({ kv }) => {
    left.delete(textOf(kv.key));
    return left.size < count;
  });
}

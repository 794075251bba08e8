/** An election in etcd's key scheme: candidates queue under a prefix, and the first leads and publishes a value. */
import { badRequest, errorOf, QuorateError } from '../../../common/api/errors.js';
import { leaseKeyRule, leaseNamedBy } from '../../../common/api/lock-keys.js';
import { callOptionsOf, SIGNAL_OPTION } from '../../arguments/option-names.js';
import { checkClient, checkSession, describe, objectOf } from '../../arguments/kinds.js';
import { shownNumber } from '../../arguments/numbers.js';
import { checkOptions, optionsOf } from '../../arguments/options.js';
import { causedBy, isForeign } from '../../connection/errors.js';
import { toBytes } from '../../convert/requests.js';
import { type Closing, disposable } from '../../convert/disposable.js';
import { op } from '../../txn.js';
import type { Bytes, CallOptions, Client, Comparison, GetOptions, KeyValue, ResponseHeader } from '../../types.js';
import type { ContenderParts } from './contender.js';
import { Holder } from './holder.js';
import { type Release, releaseWaitOf } from './release.js';
import { awaitTurn, claim, firstCreated, guardOf, isStill, keyUnder } from './lock-queue.js';
import { firstMember, judgeBelow } from './members.js';
import { RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import type { Session } from '../session.js';
import { Lapse } from '../../values/lapse.js';
import { firstEvent } from '../wait-for-event.js';
import { isCompacted, orPolling } from '../../watch/watcher.js';
import { needsPolling, POLL_MS, WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import { Scope } from '../../scope/scope.js';

/** Callers that share it take turns. `await using` resigns, or ends a campaign. */
export interface Election extends Closing {
  /** This candidate's key while campaigning, leading or deposed; undefined otherwise. */
  readonly key: string | undefined;
  /** The create revision of `key`: greater for each later leader. */
  readonly fencingToken: number | undefined;
  /** Whether it leads, as far as this process knows: a hint, like a mutex's `held`. */
  readonly leading: boolean;
  /**
   * Resolves to the fencing token once it leads. If this object leads or campaigns, the call waits for its turn after
   * `resign`. A leader that calls it again waits for itself, or gets `LockLostError` if it was deposed.
   */
  campaign(value: Bytes, options?: WaitOptions): Promise<number>;
  /** Changes the value while leading. Rejects with `election: not leader`. */
  proclaim(value: Bytes, options?: CallOptions): Promise<ResponseHeader>;
  /** Passes the leadership to the next candidate. Does nothing if it does not lead. */
  readonly resign: Release;
  /** The current leader's key and value. Rejects with `election: no leader`. */
  leader(options?: CallOptions): Promise<KeyValue>;
  /** Yields the leader's key whenever its value or the leader changes. Intermediate values may be skipped. */
  observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<KeyValue>;
  /** A comparison that is true while it leads. Guard the leader's transactions with it. */
  isLeader(): Comparison;
}

/**
 * An election on the keys below `prefix/`. Elections of one session take turns in the order of their campaigns. Keys
 * there that are no candidate's are ignored; etcd's clients and the server's API wait for them.
 */
export function createElection(session: Session, prefix: string, options: RecipeOptions = {}): Election {
  checkSession('createElection', session, prefix);
  return electionOf(session, prefix, new Holder(session), optionsOf('createElection', options, RECIPE_OPTIONS));
}

/** Resumes a leadership that an earlier run won with the same lease. `resumed` is its key and fencing token. */
export function resumeElection(
  session: Session,
  prefix: string,
  resumed: { readonly key: string; readonly fencingToken: number },
  options: RecipeOptions = {},
): Election {
  checkSession('resumeElection', session, prefix);
  options = optionsOf('resumeElection', options, RECIPE_OPTIONS);
  const { key, fencingToken } = objectOf('the leadership to resume', resumed);
  checkResumed(session, prefix, key, fencingToken);
  const holder = new Holder(session);
  holder.resume(candidateOf(session, prefix, '', options), { key, revision: fencingToken });
  return electionOf(session, prefix, holder, options);
}

/** [safety] A guard with the token 0 would be true for a missing key, and `resign` would delete any key. */
function checkResumed(session: Session, prefix: string, key: unknown, token: unknown): void {
  const queue = `${prefix}/`;
  const isOwn =
    typeof key === 'string' && key.startsWith(queue) && leaseNamedBy(key.slice(queue.length)) === session.lease;
  if (!isOwn) {
    const given = typeof key === 'string' ? JSON.stringify(key) : describe(key);
    const wanted = JSON.stringify(keyUnder(prefix, session));
    throw badRequest(`client: the key given to resumeElection is ${given}; with this session's lease it is ${wanted}`);
  }
  if (Number.isSafeInteger(token) && (token as number) > 0) return;
  const given = shownNumber(token);
  throw badRequest(`client: the fencingToken given to resumeElection is ${given}; it must be a whole number above 0`);
}

/** The contender of one campaign. */
function candidateOf(session: Session, prefix: string, value: Bytes, { inspect }: RecipeOptions): ContenderParts {
  const queue = `${prefix}/`;
  const key = keyUnder(prefix, session);
  const candidate = { lease: session.lease, judge: judgeBelow(queue, leaseKeyRule) };
  return {
    session,
    id: `election ${prefix}`,
    inspect,
    sharedKey: key,
    claim: async (scope) => (await claim(scope, candidate, queue, key, value, { line: queue })).position,
    awaitTurn: (scope, waiter) => awaitTurn(scope, candidate, queue, waiter, value),
    timeoutText: `the election ${prefix} was not won`,
    expiredError: () => new QuorateError('Unknown', 'quorate: election: session is expired'),
  };
}

function electionOf(session: Session, prefix: string, holder: Holder, recipeOptions: RecipeOptions): Election {
  const { client } = session;
  const notLeader = (): QuorateError => causedBy(errorOf('ElectionNotLeader'), session.signal.reason);
  const election: Omit<Election, keyof Closing> = {
    get key() {
      return (holder.position ?? holder.nextPosition)?.key;
    },
    get fencingToken() {
      return (holder.position ?? holder.nextPosition)?.revision;
    },
    get leading() {
      return holder.held;
    },
    campaign: async (value, options) => {
      const candidate = candidateOf(session, prefix, toBytes('the value', value), recipeOptions);
      return holder.enter(candidate, true, optionsOf('campaign', options, WAIT_OPTIONS));
    },
    proclaim: async (value, options) => {
      const scope = Scope.ofCall(client, callOptionsOf('proclaim', options));
      const held = holder.position;
      if (held === undefined || !holder.held) throw notLeader();
      const put = op.put(held.key, value, { lease: session.lease });
      const { succeeded, header } = await scope.with({ line: held.key }).commit([isStill(held)], [put]);
      if (succeeded) return header;
      holder.depose(held);
      throw notLeader();
    },
    resign: async (given?: unknown) => {
      const awaitRelease = releaseWaitOf(client, 'resign', given);
      if (holder.isOnlyWaiting) {
        const advice = "abort the campaign's signal to end it";
        throw new QuorateError('FailedPrecondition', `quorate: the election ${prefix} is not won yet; ${advice}`);
      }
      await awaitRelease(holder.leave());
    },
    leader: async (options) => leaderOf(client, prefix, callOptionsOf('leader', options)),
    observe: (options) => observeLeader(client, prefix, optionsOf('observe', options, SIGNAL_OPTION).signal),
    isLeader: () => {
      if (holder.position === undefined) throw notLeader();
      return guardOf(client, holder.position);
    },
  };
  return disposable(election, () => holder.dispose());
}

/** The current leader's key and value. Rejects with `election: no leader`. */
export async function leaderOf(client: Client, prefix: string, options: CallOptions = {}): Promise<KeyValue> {
  checkClient('leaderOf', client, prefix);
  const { kv } = await readLeader(Scope.ofCall(client, callOptionsOf('leaderOf', options)), prefix);
  if (kv === undefined) throw errorOf('ElectionNoLeader');
  return kv;
}

/** Finds the oldest candidate, and only then reads a value. It leads for as long as its key exists. */
async function readLeader(scope: Scope, prefix: string) {
  const queue = `${prefix}/`;
  const read = (range: GetOptions) => scope.get(queue, { ...firstCreated, ...range });
  for (;;) {
    const oldest = await firstMember(scope, read, judgeBelow(queue, leaseKeyRule));
    if (oldest.kv === undefined) return oldest;
    const { kvs, header } = await scope.get(oldest.kv.key);
    if (kvs[0]?.createRevision === oldest.kv.createRevision) return { kv: kvs[0], revision: header.revision };
  }
}

/** Waits for the put of a key that may be a candidate's. */
async function awaitCandidate(scope: Scope, prefix: string, startRevision: number) {
  const queue = `${prefix}/`;
  const judge = judgeBelow(queue, leaseKeyRule);
  const puts = { prefix: true, startRevision, filters: ['nodelete'] } as const;
  await firstEvent(scope, queue, puts, ({ kv }) => judge(kv) !== false);
}

/** Yields the leader's key whenever its value or the leader changes, until the signal aborts. */
export async function* observeLeader(client: Client, prefix: string, signal?: AbortSignal): AsyncGenerator<KeyValue> {
  checkClient('observeLeader', client, prefix);
  checkOptions('observeLeader', { signal }, SIGNAL_OPTION);
  const lapse = new Lapse(client, `the observer of the election ${JSON.stringify(String(prefix))}`);
  const following = lapse.following(client, (scope) => scope.get(`${prefix}/`, { prefix: true, countOnly: true }));
  const scope = Scope.until(following, signal ?? new AbortController().signal);
  let last: KeyValue | undefined;
  while (!scope.signal.aborted) {
    try {
      lapse.begin();
      const { kv: leader, revision } = await readLeader(scope, prefix).finally(() => lapse.stopTimer());
      if (leader === undefined) {
        await awaitCandidate(scope, prefix, revision + 1);
        continue;
      }
      for await (const kv of leaderValues(scope, leader, revision + 1)) {
        // A new read finds the value that was yielded last, unless that has changed meanwhile.
        if (kv.modRevision !== last?.modRevision || kv.lease !== last.lease) yield kv;
        last = kv;
      }
    } catch (error) {
      if (!isForeign(error)) throw error;
      // Another cluster has replaced this cluster, and its revisions cannot be compared with the last revision seen.
      last = undefined;
    }
  }
}

/** The values of one leader, until its key is deleted. */
async function* leaderValues(scope: Scope, leader: KeyValue, startRevision: number): AsyncGenerator<KeyValue> {
  const { client, signal } = scope;
  // The watch begins first: the cluster may be replaced while the consumer is busy.
  const watcher = client.watch(leader.key, orPolling({ startRevision, signal }));
  try {
    yield leader;
    for await (const { events } of watcher) {
      for (const { type, kv } of events) {
        if (type === 'delete') return;
        yield kv;
      }
    }
  } catch (error) {
    if (needsPolling(error)) await scope.pause(POLL_MS);
    else if (!isCompacted(error)) throw error;
  } finally {
    void watcher.cancel();
  }
}

/** An election in etcd's key scheme: candidates queue under a prefix, and the first leads and publishes a value. */
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import { SIGNAL_OPTION, checkCallOptions } from '../../arguments/option-names.js';
import { checkClient, checkSession, objectOf } from '../../arguments/kinds.js';
import { checkOptions, optionsOf } from '../../arguments/options.js';
import { causedBy, isForeign } from '../../connection/errors.js';
import { inOrder } from '../../connection/send/ordered-writes.js';
import { ownCopy } from '../../convert/requests.js';
import { type Closing, disposable } from '../../disposable.js';
import { op } from '../../txn.js';
import type { Bytes, CallOptions, Client, Comparison, GetOptions, KeyValue, ResponseHeader } from '../../types.js';
import { type Contender, createContender } from './contender.js';
import { claim, firstCreated, isStill, keyUnder } from './lock-queue.js';
import { RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import { firstMatch, getWithRetry, textOf } from '../reads.js';
import type { Session } from '../session.js';
import { Lapse } from '../../values/lapse.js';
import { awaitPut } from '../wait-for-event.js';
import { isCompacted, orPolling } from '../../watch/watcher.js';
import { needsPolling, pause, POLL_MS, type WaitOptions, withinLimits } from '../../connection/wait.js';
import { clockOf } from '../../clock.js';

/** `await using` resigns, or ends a campaign. */
export interface Election extends Closing {
  /** This candidate's key while campaigning, leading or deposed; undefined otherwise. */
  readonly key: string | undefined;
  /** The create revision of `key`: greater for each later leader. */
  readonly fencingToken: number | undefined;
  /** Whether it leads, as far as this process knows: a hint, like a mutex's `held`. */
  readonly leading: boolean;
  /** Resolves to the fencing token once it leads. If it already leads, this changes the value, and warns once. */
  campaign(value: Bytes, options?: WaitOptions): Promise<number>;
  /** Changes the value while leading. Rejects with `election: not leader`. */
  proclaim(value: Bytes, options?: CallOptions): Promise<ResponseHeader>;
  /** Passes the leadership to the next candidate. Does nothing if it does not lead. */
  resign(): Promise<void>;
  /** The current leader's key and value. Rejects with `election: no leader`. */
  leader(options?: CallOptions): Promise<KeyValue>;
  /** Yields the leader's key whenever its value or the leader changes. Intermediate values may be skipped. */
  observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<KeyValue>;
  /** A comparison that is true while it leads. Guard the leader's transactions with it. */
  isLeader(): Comparison;
}

/**
 * Whether a key takes part in the election. A key without a lease does not, since it would block the election for ever.
 * [safety] But it does if it is named after a lease and was rewritten: an editor may have saved a leader's key without
 * its lease.
 */
const isCandidate = ({ key, lease, version }: KeyValue): boolean =>
  lease !== 0n || (version > 1 && /\/-?[0-9a-f]{1,16}$/.test(textOf(key)));

/**
 * An election on the keys below `prefix/`. Elections of one session take turns in the order of their campaigns. Keys
 * there that other programs put without a lease are ignored; etcd's clients and the server's API wait for them.
 */
export function createElection(session: Session, prefix: string, options: RecipeOptions = {}): Election {
  checkSession('createElection', session, prefix);
  return createCandidate(session, prefix, options).election;
}

/** Resumes a leadership that an earlier run won with the same lease. `resumed` is its key and fencing token. */
export function resumeElection(
  session: Session,
  prefix: string,
  resumed: { readonly key: string; readonly fencingToken: number },
  options: RecipeOptions = {},
): Election {
  checkSession('resumeElection', session, prefix);
  objectOf('the leadership to resume', resumed);
  const { election, contender } = createCandidate(session, prefix, options);
  contender.resume({ key: resumed.key, revision: resumed.fencingToken });
  return election;
}

function createCandidate(session: Session, prefix: string, options: RecipeOptions) {
  options = optionsOf('an election', options, RECIPE_OPTIONS);
  const key = keyUnder(prefix, session);
  const candidate = { client: session.client, lease: session.lease, isContender: isCandidate };
  let value: Bytes = '';
  const contender = createContender({
    session,
    id: `election ${prefix}`,
    inspect: options.inspect,
    sharedKey: key,
    isContender: isCandidate,
    claim: async (signal) => (await claim(candidate, `${prefix}/`, key, value, signal)).position,
    value: () => value,
    queuePrefix: () => `${prefix}/`,
    timeoutText: `the election ${prefix} was not won`,
    expiredError: () => new QuorateError('Unknown', 'quorate: election: session is expired'),
    sharingAdvice: 'give each candidate its own createElection(), and change the value with proclaim()',
  });
  const campaign = async (newValue: Bytes, wait: WaitOptions = {}): Promise<number> => {
    // A second call is rejected, and must not change the value of the first.
    if (!contender.isContending) value = ownCopy(newValue);
    return (await contender.contend(true, wait)).revision;
  };
  return { election: createElectionApi(session, prefix, contender, campaign), contender };
}

function createElectionApi(
  session: Session,
  prefix: string,
  contender: Contender,
  campaign: Election['campaign'],
): Election {
  const { client } = session;
  const notLeader = (): QuorateError => causedBy(errorOf('ElectionNotLeader'), session.signal.reason);
  const election: Omit<Election, keyof Closing> = {
    get key() {
      return contender.position?.key;
    },
    get fencingToken() {
      return contender.position?.revision;
    },
    get leading() {
      return contender.held;
    },
    campaign,
    proclaim: async (value, options) => {
      checkCallOptions('kv.txn', options);
      const held = contender.position;
      if (held === undefined || !contender.held) throw notLeader();
      const put = op.put(held.key, ownCopy(value), { lease: session.lease });
      const { succeeded, header } = await inOrder(client, { name: held.key, call: options }, (call) =>
        client.kv.txn().if(isStill(held)).then(put).commit(call),
      );
      if (succeeded) return header;
      contender.depose();
      throw notLeader();
    },
    resign: async () => {
      await contender.leave();
    },
    leader: (options) => leaderOf(client, prefix, options),
    observe: (options) => observeLeader(client, prefix, optionsOf('observe', options, SIGNAL_OPTION).signal),
    isLeader: () => {
      if (contender.position === undefined) throw notLeader();
      return isStill(contender.position);
    },
  };
  return disposable(election, () => contender.release());
}

/** The current leader's key and value. Rejects with `election: no leader`. */
export async function leaderOf(client: Client, prefix: string, options: CallOptions = {}): Promise<KeyValue> {
  checkClient('leaderOf', client, prefix);
  const read = (range: GetOptions) =>
    withinLimits(client, () => client.kv.get(`${prefix}/`, { ...range, ...options }), options);
  const { kv } = await firstMatch(read, firstCreated, isCandidate);
  if (kv === undefined) throw errorOf('ElectionNoLeader');
  return kv;
}

/** Yields the leader's key whenever its value or the leader changes, until the signal aborts. */
export async function* observeLeader(client: Client, prefix: string, signal?: AbortSignal): AsyncGenerator<KeyValue> {
  checkClient('observeLeader', client, prefix);
  checkOptions('observeLeader', { signal }, SIGNAL_OPTION);
  const until = signal ?? new AbortController().signal;
  const lapse = new Lapse(client, `the observer of the election ${JSON.stringify(String(prefix))}`);
  client = lapse.following(client, (signal) => client.kv.get(`${prefix}/`, { prefix: true, countOnly: true, signal }));
  let last: KeyValue | undefined;
  while (!until.aborted) {
    const read = (range: GetOptions) => {
      lapse.begin();
      return getWithRetry(client, `${prefix}/`, range, until).finally(() => lapse.stopTimer());
    };
    try {
      const { kv: leader, revision } = await firstMatch(read, firstCreated, isCandidate);
      if (leader === undefined) {
        await awaitPut(client, `${prefix}/`, true, revision + 1, until);
        continue;
      }
      for await (const kv of leaderValues(client, leader, revision + 1, until)) {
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
async function* leaderValues(
  client: Client,
  leader: KeyValue,
  startRevision: number,
  signal: AbortSignal,
): AsyncGenerator<KeyValue> {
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
    if (needsPolling(error)) await pause(clockOf(client), POLL_MS, signal);
    else if (!isCompacted(error)) throw error;
  } finally {
    void watcher.cancel();
  }
}

/** Routes each call that a replica receives, on either API: to the copy, to the cluster, or to a rejection. */
import type { Followed } from '../../actors/node/follow.js';
import type { FollowRequest } from '../../actors/requests/reads/follow-page.js';
import { needsRequestId, onAbort, unlessAborted } from '../../client/internal.js';
import { isHeaderProbe } from '../../common/api/default-requests.js';
import { asQuorateError, errorOf, isOverRate, isRefusal, withoutDetail } from '../../common/api/errors.js';
import { MEMBER } from '../../common/api/principal.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { NUL } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { contenders } from '../../common/operations/lock-transactions.js';
import { declarationOf, leaseEffectOf, type Request, routeOf, validate } from '../../common/operations/registry.js';
import type { Answered, ClusterPort, RequestOptions } from '../../transport/etcd-api/cluster-port.js';
import { linearizable } from '../../transport/etcd-api/services/fresh-reads.js';
import type { ClusterClient } from '../../server/cluster-client/cluster-client.js';
import { probe } from '../../server/metrics/health.js';
import { type Read, readsOnlyHeldKeys } from '../core/local-reads.js';
import type { Replica } from '../core/replica.js';
import { ownAnswer, withAge } from './own-answers.js';
import { PassedWatch, refusedWatch } from './passed-watch.js';

/** The port's methods are properties, because the APIs wrap a port by spreading it. */
export class Router implements ClusterPort {
  readonly counts = { local: 0, passed_on: 0, refused: 0 };
  /** The passed-on watchers that wait to move to the copy. */
  readonly #movable = new Set<PassedWatch>();
  /** The calls that are under way to the cluster. */
  readonly #passing = new Set<AbortController>();

  /** [safety] `cluster` has no login of its own, so each call carries its caller's login. */
  constructor(
    private readonly replica: Replica,
    private readonly cluster: ClusterPort & Pick<ClusterClient, 'adopt'>,
  ) {
    replica.subscribe(() => {
      if (replica.isConnected) cluster.adopt(replica.header().cluster_id);
      else this.#abortPassing();
      for (const watch of this.#movable) watch.moveToCopy();
    });
  }

  readonly request: ClusterPort['request'] = async (request, how) => {
    const { replica } = this;
    // The etcd API sends this request as MEMBER to check for a leader. That must not cost a round trip.
    if (request.op === 'maintenance.status' && how.principal === MEMBER) return ownAnswer(replica, request);
    let route: keyof Router['counts'] = 'refused';
    try {
      const local = await this.#readLocally(request, how);
      if (local === null && replica.isConnected) {
        route = 'passed_on';
        return await this.#passOnOrRead(request, how);
      }
      const answered = local ?? ownAnswer(replica, request);
      route = 'local';
      return answered;
    } finally {
      this.counts[route]++;
    }
  };

  readonly hasLostLeader = (): Promise<boolean> => Promise.resolve(!this.replica.isConnected);

  readonly watch: ClusterPort['watch'] = (create, principal, listener) => {
    const { replica } = this;
    if (replica.canWatch(create)) return replica.watch(create, listener);
    if (replica.isConnected) {
      const open = (relay: typeof listener) => this.cluster.watch(create, principal, relay);
      const passed = new PassedWatch(replica, create, listener, this.#movable, open);
      this.#movable.add(passed);
      return passed;
    }
    // The replica is cut off. A compaction error makes the client read its keys again, which the copy can serve.
    const compact_revision = create.ranges.every(replica.holds) ? replica.eventsFrom : 0;
    return refusedWatch(listener, { compact_revision, error: errorOf(compact_revision ? 'Compacted' : 'NoLeader') });
  };

  readonly contend: ClusterPort['contend'] = async (name, lease, value, by) => {
    const queue = [contenders(name)];
    if (!this.replica.isConnected) throw errorOf('NoLeader');
    try {
      const key = await this.#whileConnected(by.signal, (signal) =>
        unlessAborted(this.cluster.contend(name, lease, value, { ...by, signal }), signal),
      );
      // [safety] The key's header is from before the wait. Local reads must show what the previous holder wrote.
      const read = { op: 'kv.range', body: { ...probe(false), key: key.key } } as const;
      await this.#passOn(read, { ...by, timeout_ms: limits.request_timeout_ms }, queue);
      return key;
    } catch (error) {
      throw this.replica.isConnected ? error : unknownOutcome();
    }
  };

  #isHeldRead(request: Request): request is Read {
    return isRangeOrTxn(request) && readsOnlyHeldKeys(request, this.replica.holds);
  }

  /** Returns null if the copy cannot answer this request. */
  async #readLocally(request: Request, how: RequestOptions): Promise<Answered | null> {
    if (request.op === 'watch.follow') return this.#followLocally(request.body, how);
    if (!this.#isHeldRead(request)) return null;
    const invalid = validate(request, limits);
    // The members may allow longer transactions than the default.
    if (invalid !== null && this.replica.isConnected) return null;
    if (invalid !== null) throw invalid;
    const answered = await this.replica.read(request, how).catch((error: unknown) => {
      // Clients recognise an error by its exact text, so the reason is only in the replica's status.
      throw isOverRate(error) ? error : withoutDetail(asQuorateError(error, 'Internal'));
    });
    return answered && { ...answered, header: withAge(answered.header, answered.age_ms) };
  }

  async #followLocally(request: FollowRequest, how: RequestOptions): Promise<Answered | null> {
    if (!this.replica.canFollow(request)) return null;
    const passOn = (body: FollowRequest) => this.#passOn({ op: 'watch.follow', body }, how, []) as Promise<Followed>;
    const followed = await this.replica.follow(request, how, passOn);
    const { header } = followed;
    return header.age_ms === undefined ? followed : { ...followed, header: withAge(header, this.replica.age_ms) };
  }

  /** If the link fails while the request is under way, the copy answers what it can. */
  async #passOnOrRead(request: Request, how: RequestOptions): Promise<Answered> {
    try {
      return await this.#passOn(request, how, changedBy(request, this.replica));
    } catch (error) {
      const local = this.replica.isConnected ? null : await this.#readLocally(request, how);
      if (local === null) throw error;
      return local;
    }
  }

  /** Sends a request to the cluster, and holds its answer back until the copy has that answer's revision. */
  async #passOn(request: Request, how: RequestOptions, changed: readonly KeyRange[]): Promise<Answered> {
    const { floor } = this.replica;
    let answered: Answered;
    try {
      answered = await this.#whileConnected(how.signal, (signal) => this.#send(request, how, signal));
    } catch (thrown) {
      const { code, maybe_applied } = asQuorateError(thrown, 'Internal');
      const wasCutOff = code === 'Canceled' && !how.signal?.aborted;
      if (!wasCutOff) throw thrown;
      if (maybe_applied) throw unknownOutcome();
      return ownAnswer(this.replica, request);
    }
    if (!revealsKeys(request, answered)) return atRevision(answered, this.replica.header().revision);
    if (answered.header.revision < floor && isRangeOrTxn(request)) {
      const route = routeOf(request);
      // [safety] The member that answered a serializable read is behind this replica.
      if (route === 'local') return this.#passOn(linearizable(request), how, changed);
      // [safety] The cluster's revision went back, and the replica has not halted yet. A header probe shows no key.
      const showsKeys = request.op === 'kv.txn' || !isHeaderProbe(request.body);
      if (route === 'readIndex' && showsKeys) throw errorOf('NoLeader');
    }
    how.trace?.enter('copy');
    try {
      await this.replica.awaitCopy(answered.header, changed, how);
    } catch {
      throw needsRequestId(request) ? unknownOutcome() : errorOf('NoLeader');
    }
    return answered;
  }

  /** Anyone may read the copy's keys. So if the cluster rejects such a read, it is retried with the replica's login. */
  #send(request: Request, how: RequestOptions, signal: AbortSignal): Promise<Answered> {
    const timeout_ms = how.timeout_ms + ('wait_ms' in request.body ? request.body.wait_ms : 0);
    return this.cluster.request(request, { ...how, timeout_ms, signal }).catch((error: unknown) => {
      const isHeld = request.op === 'watch.follow' ? this.replica.canFollow(request.body) : this.#isHeldRead(request);
      if (isRefusal(error) && isHeld) return this.replica.readAtCluster(request, signal);
      throw error;
    });
  }

  /** [safety] Without the abort, the cluster's client would keep these calls, and send them when the link returns. */
  #abortPassing(): void {
    for (const call of this.#passing) call.abort();
  }

  /** The signal for `run` aborts with the caller's, or when the replica is cut off or halts. */
  async #whileConnected<T>(given: AbortSignal | undefined, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const call = new AbortController();
    if (given?.aborted || !this.replica.isConnected) call.abort();
    const unhook = given && onAbort(given, () => call.abort());
    this.#passing.add(call);
    try {
      return await run(call.signal);
    } finally {
      this.#passing.delete(call);
      unhook?.();
    }
  }
}

/** [safety] `no leader` would tell the client that its write was not applied. */
const unknownOutcome = (): Error => errorOf('TimeoutDueToConnectionLost', true);

const isRangeOrTxn = (request: Request): request is Read => request.op === 'kv.range' || request.op === 'kv.txn';

/** The keys that a request may change. A revocation may delete any key of the copy that has its lease. */
function changedBy(request: Request, replica: Replica): readonly KeyRange[] {
  const leases = leaseEffectOf(request);
  const deletesKeys = leases?.action === 'ends' && leases.ids.some((id) => replica.holdsKeyOf(id));
  return deletesKeys ? [{ key: NUL, range_end: NUL }] : declarationOf(request.op).keys.writes(request.body);
}

/** Only a response that reveals keys waits for the copy. An expired lease reveals that its keys are deleted. */
function revealsKeys({ op }: Request, answered: Answered): boolean {
  if ('result' in answered && answered.result.op === 'lease.keepalive') {
    return answered.result.body.leases.some(({ ttl_ms }) => ttl_ms <= 0);
  }
  return op !== 'maintenance.status' && op !== 'cluster.list' && op !== 'kv.timeline' && !op.startsWith('auth.');
}

/** Lowers the answer's revision to the copy's, as if it came from a member that has applied no more. */
function atRevision(answered: Answered, revision: number): Answered {
  if (answered.header.revision <= revision) return answered;
  const header = { ...answered.header, revision };
  if (!('result' in answered) || answered.result.op !== 'maintenance.status') return { ...answered, header };
  return { ok: true, header, result: { ...answered.result, body: { ...answered.result.body, revision } } };
}

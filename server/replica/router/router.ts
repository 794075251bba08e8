/** Decides for each call at a replica, on either API, whether the copy answers it, the cluster, or nobody. */
import { onAbort, routeFrom, unlessAborted } from '../../../client/internal.js';
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { asQuorateError, errorOf, withoutDetail } from '../../../common/api/errors.js';
import { MEMBER } from '../../../common/api/principal.js';
import { limits } from '../../../common/limits.js';
import { type Request, routeOf, validate } from '../../../common/operations/registry.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import type { Answered, ClusterPort, RequestOptions } from '../../../transport/etcd-api/cluster-port.js';
import { linearizable } from '../../../transport/etcd-api/services/fresh-reads.js';
import { probe } from '../../metrics/health.js';
import { type Holds, type LocalCopy, rangeCheck, readsOnlyHeldKeys } from './local-copy.js';
import { ownAnswer, withAge } from './own-answers.js';
import { PassedWatch, refusedWatch } from './passed-watch.js';

/** Its methods are properties, because the APIs copy them. */
export class Router implements ClusterPort {
  readonly counts = { local: 0, passed_on: 0, refused: 0 };
  readonly #holds: Holds;
  readonly #movable = new Set<PassedWatch>();
  /** The calls that are under way to the cluster. */
  readonly #passing = new Set<AbortController>();

  /** [safety] `cluster` has no login of its own, so each call carries its caller's. */
  constructor(
    private readonly copy: LocalCopy,
    private readonly store: Pick<ReplicaStore, 'has_copy' | 'revision' | 'floor' | 'events_from'>,
    private readonly cluster: ClusterPort,
    prefixes: readonly Uint8Array[],
  ) {
    this.#holds = rangeCheck(prefixes);
    copy.subscribe(() => {
      // [safety] The client would keep these calls, and send them when the link returns.
      if (!copy.isConnected) for (const call of this.#passing) call.abort();
      for (const watch of this.#movable) watch.moveToCopy();
    });
  }

  readonly request: ClusterPort['request'] = async (request, how) => {
    // The API's own check for a leader must not cost a round trip.
    if (request.op === 'maintenance.status' && how.principal === MEMBER) return ownAnswer(this.copy, request);
    let route: keyof Router['counts'] = 'refused';
    try {
      const local = await this.#readLocally(request, how);
      if (local === null && this.copy.isConnected) {
        route = 'passed_on';
        return await this.#passOn(request, how);
      }
      const answered = local ?? ownAnswer(this.copy, request);
      route = 'local';
      return answered;
    } finally {
      this.counts[route]++;
    }
  };

  readonly hasLostLeader = (): Promise<boolean> => Promise.resolve(!this.copy.isConnected);

  readonly watch: ClusterPort['watch'] = (create, principal, listener) => {
    const { copy, store } = this;
    const isHeld = create.ranges.every(this.#holds);
    // [safety] "Now" is not before an answer that this replica has given.
    const isBehind = create.start_revision === 0 && store.revision < store.floor;
    const local = isBehind ? { ...create, start_revision: store.floor + 1 } : create;
    if (isHeld && !(isBehind && create.initial_state) && copy.canWatch(local)) return copy.watch(local, listener);
    if (copy.isConnected) {
      const open = (relay: typeof listener) => this.cluster.watch(create, principal, relay);
      const passed = new PassedWatch(copy, create, listener, this.#movable, open);
      if (isHeld) this.#movable.add(passed);
      return passed;
    }
    // After a compaction clients read their keys again, which works without the cluster.
    const compact_revision = isHeld && store.has_copy && create.start_revision > 0 ? store.events_from : 0;
    return refusedWatch(listener, { compact_revision, error: errorOf(compact_revision ? 'Compacted' : 'NoLeader') });
  };

  readonly contend: ClusterPort['contend'] = async (name, lease, value, by) => {
    if (!this.copy.isConnected) throw errorOf('NoLeader');
    try {
      const key = await this.#whileConnected(by.signal, (signal) =>
        unlessAborted(this.cluster.contend(name, lease, value, { ...by, signal }), signal),
      );
      // [safety] The key's header is from before the wait. Local reads must show what the previous holder wrote.
      await this.#passOn(
        { op: 'kv.range', body: { ...probe(false), key: key.key } },
        { ...by, timeout_ms: limits.request_timeout_ms },
      );
      return key;
    } catch (error) {
      throw this.copy.isConnected ? error : unknownOutcome();
    }
  };

  /** Null: the copy cannot answer this request. */
  async #readLocally(request: Request, how: RequestOptions): Promise<Answered | null> {
    if (!isRangeOrTxn(request) || !readsOnlyHeldKeys(request, this.#holds)) return null;
    const invalid = validate(request, limits);
    // The members may allow longer transactions than the default.
    if (invalid !== null && this.copy.isConnected) return null;
    if (invalid !== null) throw invalid;
    const answered = await this.copy.read(request, how).catch((error: unknown) => {
      // Clients know an error by its exact text. The status has the reason.
      throw withoutDetail(asQuorateError(error, 'Internal'));
    });
    return answered && { ...answered, header: withAge(answered.header, answered.age_ms) };
  }

  async #passOn(request: Request, how: RequestOptions): Promise<Answered> {
    const { floor } = this.store;
    let answered: Answered;
    try {
      answered = await this.#whileConnected(how.signal, (signal) => this.cluster.request(request, { ...how, signal }));
    } catch (thrown) {
      const { code, maybe_applied } = asQuorateError(thrown, 'Internal');
      if (code !== 'Canceled' || how.signal?.aborted) throw thrown;
      if (maybe_applied) throw unknownOutcome();
      return ownAnswer(this.copy, request);
    }
    if (!revealsKeys(request, answered)) return atRevision(answered, this.store.revision);
    // [safety] The member that answered a serializable read may be behind this replica.
    if (answered.header.revision < floor && isRangeOrTxn(request) && routeOf(request) === 'local')
      return this.#passOn(linearizable(request), how);
    // [safety] The cluster's revision went back, and the replica has not halted yet. A probe shows no key.
    const showsKeys = request.op === 'kv.txn' || (request.op === 'kv.range' && !isHeaderProbe(request.body));
    if (answered.header.revision < floor && showsKeys && routeOf(request) === 'readIndex') throw errorOf('NoLeader');
    try {
      await this.copy.awaitCopy(answered.header.revision, how);
      // [safety] From here on, no local read is older than this answer.
      await this.copy.noteAnswer(answered.header);
    } catch {
      throw routeFrom(undefined, request).write ? unknownOutcome() : errorOf('NoLeader');
    }
    return answered;
  }

  /** The signal for `run` aborts with the caller's, or when the replica is cut off or halts. */
  async #whileConnected<T>(given: AbortSignal | undefined, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const call = new AbortController();
    if (given?.aborted || !this.copy.isConnected) call.abort();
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

const isRangeOrTxn = (request: Request): request is Request<'kv.range' | 'kv.txn'> =>
  request.op === 'kv.range' || request.op === 'kv.txn';

/** Clients send the other calls all the time. One of them just before an outage must not stop the reads during it. */
function revealsKeys({ op }: Request, answered: Answered): boolean {
  if ('result' in answered && answered.result.op === 'lease.keepalive')
    return answered.result.body.leases.some(({ ttl_ms }) => ttl_ms <= 0);
  return op !== 'maintenance.status' && op !== 'cluster.list' && !op.startsWith('auth.');
}

/** The answer as a member would give it that has applied no more than the copy has. */
function atRevision(answered: Answered, revision: number): Answered {
  if (answered.header.revision <= revision) return answered;
  const header = { ...answered.header, revision };
  if (!('result' in answered) || answered.result.op !== 'maintenance.status') return { ...answered, header };
  return { ok: true, header, result: { ...answered.result, body: { ...answered.result.body, revision } } };
}

/** Sends each call at a replica, on either API, to the copy or to the cluster, or refuses it. */
import { onAbort, routeFrom, unlessAborted } from '../../../client/internal.js';
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { asQuorateError, errorOf, isRefusal, withoutDetail } from '../../../common/api/errors.js';
import { MEMBER } from '../../../common/api/principal.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { limits } from '../../../common/limits.js';
import { contenders } from '../../../common/operations/lock-queue.js';
import { type Request, routeOf, validate } from '../../../common/operations/registry.js';
import type { Answered, ClusterPort, RequestOptions } from '../../../transport/etcd-api/cluster-port.js';
import { linearizable } from '../../../transport/etcd-api/services/fresh-reads.js';
import type { ClusterClient } from '../../cluster-client/cluster-client.js';
import { probe } from '../../metrics/health.js';
import { changedBy, type LocalCopy, readsOnlyHeldKeys } from './local-copy.js';
import { ownAnswer, withAge } from './own-answers.js';
import { PassedWatch, refusedWatch } from './passed-watch.js';

type Read = Request<'kv.range' | 'kv.txn'>;

/** Its methods are properties, because the APIs copy them. */
export class Router implements ClusterPort {
  readonly counts = { local: 0, passed_on: 0, refused: 0 };
  readonly #movable = new Set<PassedWatch>();
  /** The calls that are under way to the cluster. */
  readonly #passing = new Set<AbortController>();

  /** [safety] `cluster` has no login of its own, so each call carries its caller's. */
  constructor(
    private readonly copy: LocalCopy,
    private readonly cluster: ClusterPort & Pick<ClusterClient, 'adopt'>,
  ) {
    copy.subscribe(() => {
      if (copy.isConnected) cluster.adopt(copy.header().cluster_id);
      // [safety] The client would keep these calls, and send them when the link returns.
      else for (const call of this.#passing) call.abort();
      for (const watch of this.#movable) watch.moveToCopy();
    });
  }

  readonly request: ClusterPort['request'] = async (request, how) => {
    const { copy } = this;
    // The API's own check for a leader must not cost a round trip.
    if (request.op === 'maintenance.status' && how.principal === MEMBER) return ownAnswer(copy, request);
    let route: keyof Router['counts'] = 'refused';
    try {
      const local = await this.#readLocally(request, how);
      if (local === null && copy.isConnected) {
        route = 'passed_on';
        return await this.#passOn(request, how, changedBy(request, copy)).catch(async (error: unknown) => {
          // The link has failed meanwhile, so the copy answers what it can.
          const instead = copy.isConnected ? null : await this.#readLocally(request, how);
          if (instead === null) throw error;
          return instead;
        });
      }
      const answered = local ?? ownAnswer(copy, request);
      route = 'local';
      return answered;
    } finally {
      this.counts[route]++;
    }
  };

  readonly hasLostLeader = (): Promise<boolean> => Promise.resolve(!this.copy.isConnected);

  readonly watch: ClusterPort['watch'] = (create, principal, listener) => {
    const { copy } = this;
    if (copy.canWatch(create)) return copy.watch(create, listener);
    if (copy.isConnected) {
      const open = (relay: typeof listener) => this.cluster.watch(create, principal, relay);
      const passed = new PassedWatch(copy, create, listener, this.#movable, open);
      this.#movable.add(passed);
      return passed;
    }
    // After a compaction clients read their keys again, which works without the cluster.
    const compact_revision = create.ranges.every(copy.holds) ? copy.eventsFrom : 0;
    return refusedWatch(listener, { compact_revision, error: errorOf(compact_revision ? 'Compacted' : 'NoLeader') });
  };

  readonly contend: ClusterPort['contend'] = async (name, lease, value, by) => {
    const queue = [contenders(name)];
    await this.copy.admitWrite(queue, by);
    if (!this.copy.isConnected) throw errorOf('NoLeader');
    try {
      const key = await this.#whileConnected(by.signal, (signal) =>
        unlessAborted(this.cluster.contend(name, lease, value, { ...by, signal }), signal),
      );
      // [safety] The key's header is from before the wait. Local reads must show what the previous holder wrote.
      const read = { op: 'kv.range', body: { ...probe(false), key: key.key } } as const;
      await this.#passOn(read, { ...by, timeout_ms: limits.request_timeout_ms }, queue);
      return key;
    } catch (error) {
      throw this.copy.isConnected ? error : unknownOutcome();
    }
  };

  #isHeldRead(request: Request): request is Read {
    return isRangeOrTxn(request) && readsOnlyHeldKeys(request, this.copy);
  }

  /** Null: the copy cannot answer this request. */
  async #readLocally(request: Request, how: RequestOptions): Promise<Answered | null> {
    if (!this.#isHeldRead(request)) return null;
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

  async #passOn(request: Request, how: RequestOptions, changed: readonly KeyRange[]): Promise<Answered> {
    await this.copy.admitWrite(changed, how);
    const { floor } = this.copy;
    let answered: Answered;
    try {
      answered = await this.#whileConnected(how.signal, (signal) => this.#send(request, how, signal));
    } catch (thrown) {
      const { code, maybe_applied } = asQuorateError(thrown, 'Internal');
      if (code !== 'Canceled' || how.signal?.aborted) throw thrown;
      if (maybe_applied) throw unknownOutcome();
      return ownAnswer(this.copy, request);
    }
    if (!revealsKeys(request, answered)) return atRevision(answered, this.copy.header().revision);
    // [safety] The member that answered a serializable read may be behind this replica.
    if (answered.header.revision < floor && isRangeOrTxn(request) && routeOf(request) === 'local')
      return this.#passOn(linearizable(request), how, changed);
    // [safety] The cluster's revision went back, and the replica has not halted yet. A probe shows no key.
    const showsKeys = request.op === 'kv.txn' || (request.op === 'kv.range' && !isHeaderProbe(request.body));
    if (answered.header.revision < floor && showsKeys && routeOf(request) === 'readIndex') throw errorOf('NoLeader');
    try {
      await this.copy.awaitCopy(answered.header, changed, how);
    } catch {
      throw routeFrom(undefined, request).write ? unknownOutcome() : errorOf('NoLeader');
    }
    return answered;
  }

  /** Everybody may read the keys of the copy, also while the cluster has to answer for it. */
  #send(request: Request, how: RequestOptions, signal: AbortSignal): Promise<Answered> {
    return this.cluster.request(request, { ...how, signal }).catch((error: unknown) => {
      if (isRefusal(error) && this.#isHeldRead(request)) return this.copy.readAtCluster(request, signal);
      throw error;
    });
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

/** Clients send the other calls all the time. Their answers need not wait for the copy. */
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

/**
 * A client on the model of the store, with leases that end when the test says so: for what recipes do when something
 * happens between two of their steps.
 */
import type { Connection } from '../../client/connection/connection.js';
import { Lines } from '../../client/connection/send/ordered-writes.js';
import { HIDDEN, hiddenOf, type HiddenOptions, partsOn } from '../../client/hidden.js';
import { createKvApi } from '../../client/kv.js';
import type { KeepAlive } from '../../client/lease-types.js';
import { ClusterClock } from '../../client/scope/cluster-clock.js';
import type { Client, KeyValue, ResponseHeader } from '../../client/types.js';
import type { EventCause, Watcher, WatchEvent, WatchOptions, WatchResponse } from '../../client/watch-types.js';
import { fromText, prefixEnd, toText } from '../../common/base/bytes.js';
import type { PutRequest, RangeResult, TxnOperation, TxnRequest, TxnResult } from '../../common/api/store-types.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { type ClusterId, index, memberId, term } from '../../common/raft-types.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import type { Request, Result } from '../../transport/ports/client-api.js';
import { emptyModel, type KvModel, step } from '../model/kv-model.js';
import { manualClock, type ManualClock } from './manual-clock.js';
import { only } from '../model/replace.js';

export interface ModelCluster {
  readonly clock: ManualClock;
  readonly client: Client;
  /** Another client. Each request, response and message of a watch awaits `travel`, so they overtake each other. */
  readonly slowClient: (travel: () => Promise<void>) => Client;
  /** Called when a watch is first read; may throw: it is refused. */
  beforeWatch: (() => void) | undefined;
  /** The keys that are there, as text, in order of creation. */
  readonly keys: () => readonly string[];
  /** The lease that was granted last. */
  readonly lastLease: () => bigint;
  /** The lease's time is over: its keys go, and its keepalives report the loss. */
  readonly expire: (lease: bigint) => Promise<void>;
  /** The same, but the holder has not noticed it yet. */
  readonly expireUnheard: (lease: bigint) => Promise<void>;
  /** Awaited before each request is carried out; may throw. */
  before: ((request: Request, options?: HiddenOptions) => void | Promise<void>) | undefined;
  /** Called with what each request came to; may throw: the answer is lost. */
  after: ((request: Request) => void) | undefined;
}

interface Lease {
  readonly ttl_ms: number;
  readonly keepers: Set<{ lose(): void }>;
}

export function modelCluster(): ModelCluster {
  const clock = manualClock();
  const random = createChance(1);
  let model: KvModel = emptyModel;
  let lastLease = 0x1000n;
  const leases = new Map<bigint, Lease>();
  const leaseOfKey = new Map<string, bigint>();
  const watchers = new Set<() => void>();
  /** Of the deletes of a revision, where it was not a user's. */
  const causes = new Map<number, EventCause>();
  /** The lease of each put, by its revision and its key. */
  const leaseOfPut = new Map<string, bigint>();

  const run = (operation: CommandBody): Result => {
    const { model: next, decision } = step(model, withoutLeases(operation));
    if (decision.type === 'error') throw errorOf(decision.error);
    if (decision.type === 'truncated') throw new Error('the model keeps everything');
    const puts = putsOf(operation, decision.type === 'txn' ? decision.body : undefined);
    if (puts.some((put) => put.lease !== 0n && !leases.has(put.lease))) throw errorOf('LeaseNotFound');
    model = next;
    for (const put of puts) leaseOfKey.set(put.key.toHex(), put.lease);
    for (const put of puts) leaseOfPut.set(`${model.revision} ${put.key.toHex()}`, put.lease);
    for (const wake of [...watchers]) wake();
    switch (decision.type) {
      case 'put':
        return { op: 'kv.put', body: decision.body };
      case 'delete':
        return { op: 'kv.delete', body: decision.body };
      case 'txn':
        return { op: 'kv.txn', body: decision.body };
      case 'compact':
        return { op: 'kv.compact', body: decision.body };
      default:
        throw new Error(`the model decides no ${decision.type}`);
    }
  };
  const rangeWithLeases = (range: RangeResult): RangeResult => ({
    ...range,
    kvs: range.kvs.map((kv) => ({ ...kv, lease: leaseOfKey.get(kv.key.toHex()) ?? 0n })),
  });
  const withLeases = (result: Result): Result => {
    if (result.op === 'kv.range') return { op: result.op, body: rangeWithLeases(result.body) };
    if (result.op !== 'kv.txn') return result;
    const responses = result.body.responses.map((each) =>
      'range' in each ? { range: rangeWithLeases(each.range) } : each,
    );
    return { op: result.op, body: { ...result.body, responses } };
  };
  const headerAt = (revision: number) => ({
    cluster_id: 1n as ClusterId,
    member_id: memberId(1n),
    revision,
    raft_term: term(1),
    raft_index: index(1),
  });
  const cluster: Pick<ModelCluster, 'before' | 'after' | 'beforeWatch'> = {
    beforeWatch: undefined,
    before: undefined,
    after: undefined,
  };
  const connection: Connection = {
    state: only({ clock, lines: new Lines(clock), history: only({ generation: 0, objection: undefined }) }),
    request: async (request, _write, _destination, options, read) => {
      await Promise.resolve();
      await cluster.before?.(request, options);
      if (options?.signal?.aborted === true) throw errorOf('Canceled');
      const result = withLeases(execute(request, run));
      cluster.after?.(request);
      return read({ ok: true, header: headerAt(revisionOf(result)), result });
    },
    close: () => Promise.resolve(),
  };
  const header = (): ResponseHeader => ({
    clusterId: 1n,
    memberId: 1n,
    revision: model.revision,
    raftTerm: 1,
    raftIndex: 1,
  });
  const end = async (id: bigint, cause: EventCause): Promise<void> => {
    leases.delete(id);
    const keys = [...leaseOfKey].filter(([, lease]) => lease === id).map(([key]) => Uint8Array.fromHex(key));
    for (const key of keys) leaseOfKey.delete(key.toHex());
    const success = keys.map((key) => ({ delete: { key, range_end: new Uint8Array(), prev_kv: false } }));
    causes.set(model.revision + 1, cause);
    if (keys.length > 0) run({ type: 'txn', txn: { compare: [], success, failure: [] } });
    await Promise.resolve();
  };
  const keepAlive = (id: bigint): KeepAlive => {
    let alive = leases.has(id);
    let resolveLost: (error: Error) => void = () => undefined;
    const lost = new Promise<Error>((resolve) => (resolveLost = resolve));
    const keeper = {
      lose: () => {
        alive = false;
        resolveLost(errorOf('LeaseNotFound'));
      },
    };
    leases.get(id)?.keepers.add(keeper);
    return {
      id,
      get alive() {
        return alive;
      },
      lost,
      onRenewed: () => () => undefined,
      stop: () => void leases.get(id)?.keepers.delete(keeper),
    };
  };
  const watchParts: WatchParts = { modelNow: () => model, header, watchers, causes, leaseOfPut, hooks: cluster };
  const client: Client = only({
    kv: createKvApi(connection),
    lease: only({
      grant: (ttlMs) => {
        leases.set(++lastLease, { ttl_ms: ttlMs, keepers: new Set() });
        return Promise.resolve({ header: header(), id: lastLease, ttlMs });
      },
      revoke: async (id) => {
        if (!leases.has(id)) throw errorOf('LeaseNotFound');
        await end(id, 'lease revoked');
        return { header: header() };
      },
      keepAlive,
      timeToLive: (id) => {
        const ttl = leases.get(id)?.ttl_ms ?? -1;
        return Promise.resolve({ header: header(), id, ttlMs: ttl, grantedTtlMs: ttl, keys: [] });
      },
    }),
    watch: (key, options = {}) => watcherOn(watchParts, key, options),
    close: () => Promise.resolve(),
  });
  Object.assign(client, { [HIDDEN]: partsOn(clock, random) });
  const slowClient = (travel: () => Promise<void>): Client => {
    const request: Connection['request'] = async (...given) => {
      await travel();
      return connection.request(...given).finally(travel);
    };
    const kv = createKvApi({ ...connection, request });
    const watch: Client['watch'] = (key, options = {}) => watcherOn({ ...watchParts, travel }, key, options);
    return Object.assign({ ...client, kv, watch }, { [HIDDEN]: partsOn(clock, random) });
  };
  return Object.assign(cluster, {
    clock,
    client,
    slowClient,
    keys: () => {
      const contents = [...(model.contents[model.revision]?.values() ?? [])];
      contents.sort((a, b) => a.create_revision - b.create_revision);
      return contents.map((kv) => toText(kv.key) ?? '');
    },
    expire: async (id: bigint) => {
      const lease = leases.get(id);
      await end(id, 'lease expired');
      for (const keeper of lease?.keepers ?? []) keeper.lose();
    },
    lastLease: () => lastLease,
    expireUnheard: (id: bigint) => end(id, 'lease expired'),
  });
}

/** Lets the client ask for the cluster's time, in which the members' clocks disagree by `doubtMs`. */
export function tellTime(client: Client, doubtMs: number, travel = (): Promise<void> => Promise.resolve()): void {
  const { clock } = hiddenOf(client);
  const ask = async () => {
    await travel();
    const told = { timeMs: clock.wall_ms(), doubtMs };
    await travel();
    return told;
  };
  Object.assign(hiddenOf(client), { time: new ClusterClock(clock, ask) });
}

function execute(request: Request, run: (operation: CommandBody) => Result): Result {
  if (request.op === 'kv.put') return run({ type: 'put', put: request.body });
  if (request.op === 'kv.delete') return run({ type: 'delete', delete: request.body });
  if (request.op === 'kv.txn') return run({ type: 'txn', txn: request.body });
  if (request.op === 'kv.compact') return run({ type: 'compact', revision: request.body.revision });
  if (request.op !== 'kv.range') throw new QuorateError('Internal', `${request.op} is not part of the model`);
  const result = run({ type: 'txn', txn: { compare: [], success: [{ range: request.body }], failure: [] } });
  const read = result.op === 'kv.txn' ? result.body.responses[0] : undefined;
  if (read === undefined || !('range' in read)) throw new Error('a range was asked');
  return { op: 'kv.range', body: read.range };
}

const revisionOf = (result: Result): number =>
  result.op === 'cluster.list' || !('revision' in result.body) ? 0 : Number(result.body.revision);

/** The puts that have run. A transaction's result tells which branches it took. */
function putsOf(operation: CommandBody, result: TxnResult | undefined): readonly PutRequest[] {
  if (operation.type === 'put') return [operation.put];
  if (operation.type !== 'txn' || result === undefined) return [];
  const chosen = result.succeeded ? operation.txn.success : operation.txn.failure;
  return chosen.flatMap((each, at) => {
    const response = result.responses[at];
    if ('txn' in each && response !== undefined && 'txn' in response)
      return putsOf({ type: 'txn', txn: each.txn }, response.txn);
    return 'put' in each ? [each.put] : [];
  });
}

function withoutLeases(operation: CommandBody): CommandBody {
  if (operation.type === 'put') return { type: 'put', put: { ...operation.put, lease: 0n } };
  return operation.type === 'txn' ? { type: 'txn', txn: txnWithoutLeases(operation.txn) } : operation;
}

function txnWithoutLeases({ compare, success, failure }: TxnRequest): TxnRequest {
  const bare = (each: TxnOperation): TxnOperation => {
    if ('txn' in each) return { txn: txnWithoutLeases(each.txn) };
    return 'put' in each ? { put: { ...each.put, lease: 0n } } : each;
  };
  return { compare, success: success.map(bare), failure: failure.map(bare) };
}

interface WatchParts {
  readonly modelNow: () => KvModel;
  readonly header: () => ResponseHeader;
  readonly watchers: Set<() => void>;
  readonly causes: ReadonlyMap<number, EventCause>;
  readonly leaseOfPut: ReadonlyMap<string, bigint>;
  readonly hooks: Pick<ModelCluster, 'beforeWatch'>;
  readonly travel?: () => Promise<void>;
}

/** A watcher that compares the contents of each revision with those of the one before. */
function watcherOn(parts: WatchParts, key: string | Uint8Array, options: WatchOptions): Watcher {
  const { modelNow, header, watchers } = parts;
  const hexOf = (bytes: string | Uint8Array): string => (typeof bytes === 'string' ? fromText(bytes) : bytes).toHex();
  const spans = [{ key, prefix: options.prefix, rangeEnd: options.rangeEnd }, ...(options.ranges ?? [])].map(
    (range) => {
      const from = hexOf(range.key);
      if (range.rangeEnd !== undefined) return { from, end: hexOf(range.rangeEnd) };
      return { from, end: range.prefix === true ? prefixEnd(Uint8Array.fromHex(from)).toHex() : `${from}00` };
    },
  );
  const isWatched = (hex: string): boolean => spans.some(({ from, end }) => hex >= from && hex < end);
  let delivered = (options.startRevision ?? modelNow().revision + 1) - 1;
  let ended = false;
  let wake: () => void = () => undefined;
  const woken = () => wake();
  watchers.add(woken);
  const cancel = (): Promise<void> => {
    ended = true;
    watchers.delete(woken);
    wake();
    return Promise.resolve();
  };
  options.signal?.addEventListener('abort', () => void cancel());
  async function* responses(): AsyncGenerator<WatchResponse> {
    parts.hooks.beforeWatch?.();
    while (!ended && options.signal?.aborted !== true) {
      const model = modelNow();
      if (delivered < model.revision) {
        if (delivered + 1 < model.compact_revision) {
          throw Object.assign(errorOf('Compacted'), { compactRevision: model.compact_revision });
        }
        delivered += 1;
        const events = eventsOf(model, delivered, parts).filter(
          ({ type, kv }) => isWatched(kv.key.toHex()) && options.filters?.includes(`no${type}`) !== true,
        );
        if (events.length === 0) continue;
        if (parts.travel !== undefined) await parts.travel();
        yield { header: { ...header(), revision: delivered }, events, initial: false };
      } else await new Promise<void>((resolve) => (wake = resolve));
    }
  }
  const watcher: Watcher = {
    [Symbol.asyncDispose]: () => watcher.cancel(),
    created: Promise.resolve(header()),
    get revision() {
      return delivered;
    },
    on: () => watcher,
    off: () => watcher,
    requestProgress: () => Promise.resolve(),
    cancel,
    [Symbol.asyncIterator]: responses,
  };
  return watcher;
}

function eventsOf(model: KvModel, revision: number, { causes, leaseOfPut }: WatchParts): readonly WatchEvent[] {
  const cause = causes.get(revision) ?? 'user';
  const [before, now] = [model.contents[revision - 1], model.contents[revision]];
  if (before === undefined || now === undefined) return [];
  const events: WatchEvent[] = [];
  for (const [key, kv] of now) {
    if (before.get(key)?.mod_revision !== kv.mod_revision) {
      const { create_revision: createRevision, mod_revision: modRevision, ...rest } = kv;
      const lease = leaseOfPut.get(`${revision} ${kv.key.toHex()}`) ?? 0n;
      events.push({ type: 'put', kv: { ...rest, createRevision, modRevision, lease }, cause: 'user' });
    }
  }
  for (const [key, { key: bytes }] of before) {
    const kv: KeyValue = {
      key: bytes,
      value: new Uint8Array(),
      createRevision: 0,
      modRevision: revision,
      version: 0,
      lease: 0n,
    };
    if (!now.has(key)) events.push({ type: 'delete', kv, cause });
  }
  return events;
}

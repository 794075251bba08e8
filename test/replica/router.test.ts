/** A replica's router, between a copy and a cluster that the test controls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { defaultPut, defaultRange, defaultWatch } from '../../common/api/default-requests.js';
import { errorOf, errors } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { contains } from '../../common/api/ranges.js';
import type { ReplicaStatus } from '../../common/api/replica-status.js';
import type { Header } from '../../common/api/store-types.js';
import type { WatchEvent } from '../../common/api/watch-types.js';
import { fromText, toText } from '../../common/base/bytes.js';
import type { ClusterClient } from '../../server/cluster-client/cluster-client.js';
import type { Replica } from '../../replica/core/replica.js';
import { obstacleToReads, withAge } from '../../replica/router/own-answers.js';
import { PassedWatch } from '../../replica/router/passed-watch.js';
import { Router } from '../../replica/router/router.js';
import type { Answered, ClusterPort, WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import { makeRandom, oneOf } from '../store/random-operations.js';

const UNREACHED = 99;
/** The revision of an answer to the replica's own login. */
const OWN_LOGIN = 33;
const HELD_LEASE = 1n;
const how = { principal: ANONYMOUS, timeout_ms: 1_000 };
const range = (key: string, end = '') => ({ key: fromText(key), range_end: fromText(end) });
const at = (revision: number) => ({ revision }) as Header;
const answer = (revision: number) => Promise.resolve<Answered>({ ok: true, header: at(revision), truncated: true });
const put = { op: 'kv.put', body: defaultPut(fromText('/a/1')) } as const;
const nothing = (): void => undefined;
const idle = { pause: nothing, resume: nothing, requestProgress: nothing, cancel: nothing };

function routed(cluster: Partial<ClusterPort>) {
  const store = { revision: 10, floor: 10 };
  const seen: string[] = [];
  /** The keys for which each answer has waited. */
  const awaited: unknown[] = [];
  let changed = nothing;
  const copy = {
    isConnected: true as boolean,
    eventsFrom: 8,
    get floor() {
      return store.floor;
    },
    header: () => at(store.revision),
    holds: ({ key }) => toText(key)?.startsWith('/a/') === true,
    subscribe: (subscriber) => (changed = subscriber),
    holdsKeyOf: (lease) => lease === HELD_LEASE,
    read: () => Promise.resolve(null),
    readAtCluster: () => answer(OWN_LOGIN),
    awaitCopy: async ({ revision }, ranges) => {
      awaited.push(ranges.map(({ key }) => toText(key)));
      if (revision === UNREACHED) throw errorOf('NoLeader');
      store.floor = Math.max(store.floor, revision);
    },
    canWatch: ({ start_revision }) => start_revision === 0 || start_revision >= 8,
    watch: ({ start_revision }) => {
      seen.push(`local from ${start_revision}`);
      return idle;
    },
  } satisfies Partial<Replica>;
  const router = new Router(copy as unknown as Replica, cluster as ClusterClient);
  const listener: WatcherCallbacks = {
    ...{ created: nothing, fragment: nothing, dropFragments: nothing, progress: nothing },
    events: (_header, revision) => void seen.push(`events ${revision}, floor ${store.floor}`),
    ended: ({ compact_revision }) => void seen.push(`compacted ${compact_revision}`),
  };
  const watch = (start_revision: number) =>
    router.watch({ ...defaultWatch(range('/a/1')), start_revision }, ANONYMOUS, listener);
  const cut = (): void => {
    copy.isConnected = false;
    changed();
  };
  return { router, store, seen, awaited, watch, cut };
}

test('a replica holds a range only if its copy covers every key of that range', () => {
  const holds = (each: ReturnType<typeof range>) => contains([range('a', 'c'), range('d', 'e')], each);
  assert.ok([range('a'), range('a', 'c'), range('d1', 'e')].every(holds));
  assert.ok(![range('c'), range('a', 'e'), range('d', '\0'), range('\0', 'b')].some(holds));
});

test('a write raises the minimum revision for reads, and a member list does not', async () => {
  const { router, store } = routed({ request: () => answer(12) });
  const listed = await router.request({ op: 'cluster.list', body: { linearizable: true } }, how);
  assert.deepEqual([listed.header.revision, store.floor], [10, 10]);
  await router.request(put, how);
  assert.equal(store.floor, 12);
});

test('a write fails with an unknown outcome if the copy does not reach its revision', async () => {
  const { router, store } = routed({ request: () => answer(UNREACHED) });
  await assert.rejects(router.request(put, how), { maybe_applied: true });
  assert.equal(store.floor, 10);
});

test('a lock raises the minimum revision for reads to the revision at which it was won', async () => {
  const key = fromText('/a/lock');
  const contend = () => Promise.resolve({ header: at(11), key, revision: 11 });
  const { router, store } = routed({ request: () => answer(20), contend });
  await router.contend(key, 1n, null, { principal: ANONYMOUS, signal: new AbortController().signal });
  assert.equal(store.floor, 20);
});

test('a read from a member that is behind the replica is repeated', async () => {
  const { router } = routed({ request: ({ op, body }) => answer(op === 'kv.range' && body.serializable ? 9 : 11) });
  const body = { ...defaultRange(fromText('/other')), serializable: true };
  assert.equal((await router.request({ op: 'kv.range', body }, how)).header.revision, 11);
});

test('when the link fails, a sent write has an unknown outcome, and a later one is not sent', async () => {
  let sent = 0;
  const { router, cut } = routed({
    request: (_request, { signal }) => {
      sent++;
      return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(errorOf('Canceled', true))));
    },
  });
  const inFlight = router.request(put, how);
  await turn();
  cut();
  await assert.rejects(inFlight, { ...errors.TimeoutDueToConnectionLost, maybe_applied: true });
  await assert.rejects(router.request(put, how), { ...errors.NoLeader, maybe_applied: false });
  assert.equal(sent, 1);
});

test('a watch from before the copy starts at the cluster and moves to the copy, or fails if cut off', async () => {
  const { seen, watch, cut } = routed({
    watch: (_create, _principal, listener) => {
      queueMicrotask(() => listener.events(at(12), 12, []));
      return { ...idle, revision: 12 };
    },
  });
  watch(3);
  await turn();
  cut();
  watch(3);
  await turn();
  assert.deepEqual(seen, ['events 12, floor 12', 'local from 13', 'compacted 8']);
});

/** Each revision is three events, of which the first two come as fragments. */
class Source {
  isPaused = false;
  isCancelled = false;
  #sent = 0;

  constructor(
    public revision: number,
    private readonly listener: WatcherCallbacks,
  ) {}

  sendNext(): void {
    if (this.isPaused || this.isCancelled) return;
    const next = this.revision + 1;
    const events = [`${next}.${this.#sent}`] as unknown as WatchEvent[];
    this.#sent = (this.#sent + 1) % 3;
    if (this.#sent > 0) return this.listener.fragment(next, events);
    this.revision = next;
    this.listener.events(at(next), next, events);
  }

  pause(): void {
    this.isPaused = true;
    if (this.#sent > 0) this.listener.dropFragments();
    this.#sent = 0;
  }

  resume = () => void (this.isPaused = false);
  cancel = () => void (this.isCancelled = true);
  requestProgress = nothing;
}

test('[safety] whenever a watcher moves to the copy, it gets each event once, and keeps its pause', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = makeRandom(seed);
    const sources: Source[] = [];
    const open = (revision: number, to: WatcherCallbacks) =>
      sources[sources.push(new Source(revision, to)) - 1] as Source;
    const state = { canMove: false, isPaused: false };
    const replica = {
      awaitCopy: () => (random(2) === 0 ? Promise.resolve() : turn()),
      canWatch: () => state.canMove,
      watch: ({ start_revision }, to) => open(start_revision - 1, to),
    } satisfies Partial<Replica>;
    const fragments: WatchEvent[] = [];
    const received: WatchEvent[] = [];
    const listener: WatcherCallbacks = {
      ...{ created: nothing, progress: nothing, ended: nothing },
      fragment: (_revision, events) => fragments.push(...events),
      dropFragments: () => fragments.splice(0),
      events: (_header, _revision, events) => received.push(...fragments.splice(0), ...events),
    };
    const movable = new Set<PassedWatch>();
    const watch = new PassedWatch(replica as unknown as Replica, defaultWatch(range('/a/1')), listener, movable, (to) =>
      open(0, to),
    );
    movable.add(watch);

    const send = (): void => sources.forEach((source) => source.sendNext());
    const togglePause = (): void => {
      state.isPaused = !state.isPaused;
      if (state.isPaused) watch.pause();
      else watch.resume();
    };
    const finishCopy = (): void => {
      state.canMove ||= random(3) === 0;
      watch.moveToCopy();
    };
    for (let count = 0; count < 40; count++) {
      await oneOf<() => unknown>(random, [send, send, send, turn, togglePause, finishCopy])();
      const live = sources.filter(({ isCancelled }) => !isCancelled).map(({ isPaused }) => isPaused);
      assert.deepEqual(live, [state.isPaused], `seed ${seed}`);
    }
    await turn();
    const expected = Array.from(
      { length: 3 * (sources.at(-1)?.revision ?? 0) },
      (_, n) => `${1 + Math.floor(n / 3)}.${n % 3}`,
    );
    assert.deepEqual(received, expected, `seed ${seed}`);
  }
});

test('[safety] a linearizable read from before what was shown is refused', async () => {
  const { router } = routed({ request: () => answer(9) });
  await assert.rejects(
    router.request({ op: 'kv.range', body: defaultRange(fromText('/other')) }, how),
    errors.NoLeader,
  );
});

test('[safety] a write, a revocation and an expired lease wait for the keys that they may have changed', async () => {
  const renew = { op: 'lease.keepalive', body: { ids: [HELD_LEASE] } } as const;
  const renewed = (ttl_ms: number) => ({ op: renew.op, body: { leases: [{ id: HELD_LEASE, ttl_ms }] } });
  const cases = [
    [put, undefined, [['/a/1']]],
    [{ op: 'lease.revoke', body: { id: HELD_LEASE } }, undefined, [['\0']]],
    [{ op: 'lease.revoke', body: { id: 2n } }, undefined, [[]]],
    [renew, renewed(0), [[]]],
    [renew, renewed(5_000), []],
  ] as const;
  for (const [request, result, expected] of cases) {
    const answered = { ok: true, header: at(12), ...(result && { result }) } as Answered;
    const { router, awaited } = routed({ request: () => Promise.resolve(answered) });
    await router.request(request as Parameters<Router['request']>[0], how);
    assert.deepEqual(awaited, expected, request.op);
  }
});

test("[safety] the replica's own login is used only to read keys of its copy", async () => {
  const { router } = routed({ request: () => Promise.reject(errorOf('PermissionDenied')) });
  const get = (key: string) => router.request({ op: 'kv.range', body: defaultRange(fromText(key)) }, how);
  assert.equal((await get('/a/1')).header.revision, OWN_LOGIN);
  await assert.rejects(get('/other'), errors.PermissionDenied);
  await assert.rejects(router.request(put, how), errors.PermissionDenied);
});

test('a watcher that the cluster ends because it was replaced is told to read its keys again', async () => {
  const { seen, watch } = routed({
    watch: (_create, _principal, listener) => {
      queueMicrotask(() => listener.ended({ compact_revision: 0, error: errorOf('ClusterIDMismatch') }));
      return idle;
    },
  });
  watch(3);
  await turn();
  assert.deepEqual(seen, ['compacted 10']);
});

test('a replica reports an obstacle to the reads that it would refuse, and an unknown age as the highest', () => {
  const cases = [
    [{ state: 'following', age_ms: null }, [true, true]],
    [{ state: 'copying', has_copy: false }, [false, false]],
    [{ state: 'cutOff', age_ms: 999 }, [true, true]],
    [{ state: 'cutOff', age_ms: 1_000 }, [true, false]],
    [{ state: 'halted', age_ms: null }, [true, false]],
  ] as const;
  for (const [given, expected] of cases) {
    const status = { has_copy: true, stale_reads_ms: 1_000, ...given } as ReplicaStatus;
    assert.deepEqual(
      [true, false].map((serializable) => obstacleToReads(status, serializable) === null),
      expected,
    );
  }
  assert.equal(withAge(at(1), null).age_ms, Number.MAX_SAFE_INTEGER);
});

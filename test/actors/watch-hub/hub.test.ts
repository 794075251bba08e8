/** The watch hub on a real store, with a recorded stream: windows, catching up, replaced states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { errors } from '../../../common/api/errors.js';
import { watcherBytes } from '../../../common/api/memory.js';
import { limits } from '../../../common/limits.js';
import { silentLogger } from '../test-ports.js';
import { bytesOf, compact, put, remove } from '../../store/kv-steps.js';
import { create, openHub } from './hub-fixture.js';
import { statusReport, testSelf } from '../test-ports.js';

test('a watcher whose window is full gets its events from the store after an acknowledgement', async () => {
  const hub = await openHub();
  const watch = hub.open(create(), 15);
  watch.pending({ type: 'acknowledge', number: 1 });
  for (let n = 0; n < 5; n++) await hub.run(put('a', String(n)));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3'], 'two messages of 10 bytes fill 15');
  hub.tick(limits.watch_heartbeat_ms);
  assert.deepEqual(watch.said.at(-1)?.heartbeat?.behind, [0], 'a mark does not speak for it');
  watch.pending({ type: 'acknowledge', number: 2 });
  assert.deepEqual(watch.revisions(), ['2', '3'], 'half of the window is not free');
  watch.pending({ type: 'acknowledge', number: 3 });
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4', '5', '6']);
  await hub.kv.close();
});

test('a watcher that lags behind a compaction is cancelled with the oldest revision that it can watch', async () => {
  const logged: unknown[] = [];
  const hub = await openHub(0, { ...silentLogger, info: (_, fields) => void logged.push(fields) });
  const watch = hub.open(create(), 5);
  for (let n = 0; n < 5; n++) await hub.run(put('a', String(n)));
  await hub.run(compact(6));
  hub.tick(limits.watch_heartbeat_ms);
  const [last] = watch.said.filter(({ heartbeat }) => heartbeat === null).at(-1)?.responses ?? [];
  assert.deepEqual([last?.canceled, last?.compact_revision], [true, 6]);
  assert.deepEqual(logged, [{ code: 'watch-compacted', key: '\\x00', client: 'unnamed', compact_revision: 6 }]);
  assert.deepEqual(watch.revisions(), []);
  await hub.kv.close();
});

test('[safety] after a gap in the writes or a replaced state, all watchers catch up from the store', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  await hub.write(put('a', '1'));
  await hub.run(put('a', '2'));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3']);
  const { changes } = await hub.write(put('a', '3'), put('b', '1'));
  hub.deliver({ type: 'applied', changes: { ...changes, events: [] } });
  await hub.run(put('a', '4'));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4', '5', '6']);
  await hub.kv.close();
});

test('[safety] a write during a catch-up read reaches the watcher exactly once', async () => {
  const hub = await openHub();
  for (let n = 0; n < 3; n++) await hub.run(put('a', String(n)));
  const watch = hub.open(create({ start_revision: 2 }));
  // The store has it, the hub learns of it later: either way it is seen once.
  const late = await hub.write(put('a', '3'));
  await hub.settle();
  late.told();
  await hub.run(put('a', '4'));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4', '5', '6']);
  await hub.kv.close();
});

test('a watcher that is created during a read of previous values gets those values too', async () => {
  const hub = await openHub();
  await hub.run(put('a', '1'));
  const watch = hub.open(create({ prev_kv: true }));
  await hub.run(put('a', '2'));
  // The question for what revision 3 overwrote is under way now.
  const joined = hub.open(create({ prev_kv: true, start_revision: 2 }));
  await hub.run(remove('a'));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['3[2]', '4[3]']);
  assert.deepEqual(joined.revisions(), ['2', '3[2]', '4[3]']);
  await hub.kv.close();
});

test('a watcher starts at once at the applied revision, and reads its past from disk and from memory', async () => {
  const hub = await openHub();
  await hub.run(put('a', '1'));
  await hub.apply(put('a', '2'), put('b', '1'));
  const fromNow = hub.open(create());
  assert.equal(fromNow.said[0]?.responses[0]?.revision, 4);
  const fromStart = hub.open(create({ start_revision: 1 }));
  const withState = hub.open(create({ initial_state: true }));
  await hub.apply(put('a', '3'));
  await hub.settle();
  assert.deepEqual(fromNow.revisions(), ['5']);
  assert.deepEqual(fromStart.revisions(), ['2', '3', '4', '5']);
  assert.deepEqual(withState.revisions(), ['3', '4', '5']);
  await hub.kv.close();
});

test('[safety] a member that replays its log sends nothing until it reaches its earlier commit index', async () => {
  const hub = await openHub(2);
  const watch = hub.open(create());
  await hub.run(put('a', 'long ago'));
  hub.tick(limits.watch_heartbeat_ms);
  assert.equal(watch.said.length, 0);
  await hub.run(remove('a'));
  await hub.run(put('a', 'news'));
  assert.deepEqual([watch.said[0]?.responses[0]?.revision, watch.revisions()], [3, ['4']]);
  await hub.kv.close();
});

test('[safety] a member that fetches a snapshot rejects streams, and new watchers on open ones wait', async () => {
  const hub = await openHub();
  const watch = hub.open(create({ filters: ['noput'] }));
  hub.raft.incomingSnapshot = 'a snapshot';
  assert.equal(hub.open(create()).refused, errors.CatchingUp.message);
  watch.pending({ type: 'create', create: create() });
  const { changes } = await hub.write(put('a', '1'), put('a', '2'));
  hub.deliver({ type: 'applied', changes: { ...changes, events: [] } });
  await hub.settle();
  assert.deepEqual([watch.said[1]?.responses[0]?.revision, watch.revisions()], [3, []]);
  await hub.kv.close();
});

test('[safety] a snapshot between two gathered writes makes all watchers catch up', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  for (let n = 0; n < 100; n++) watch.pending({ type: 'create', create: create() });
  for (const value of ['1', '2']) await hub.apply(put('a', value));
  const { changes } = await hub.write(put('a', '3'));
  hub.deliver({ type: 'applied', changes: { ...changes, events: [] } });
  await hub.apply(put('a', '4'));
  hub.tick(limits.watch_rest_ms_max);
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4', '5']);
  await hub.kv.close();
});

test('[safety] progress is not behind the events of a watcher that has read ahead of the deliveries', async () => {
  const hub = await openHub();
  const watch = hub.open(create({ filters: ['noput'] }));
  await hub.apply(put('a', '1'));
  const late = await hub.write(put('a', '2'));
  watch.pending({ type: 'create', create: create({ start_revision: 2 }) });
  await hub.settle();
  watch.pending({ type: 'progress' });
  late.told();
  hub.tick(1);
  const progress = watch.said.flatMap(({ responses }) => responses).filter(({ watch_ids }) => watch_ids[0] === -1);
  assert.deepEqual([watch.revisions(), progress.map(({ revision }) => revision)], [['2', '3'], [3]]);
  await hub.kv.close();
});

test('[safety] a watcher that fell behind catches up without a flush', async () => {
  const hub = await openHub();
  const watch = hub.open(create(), 15);
  watch.pending({ type: 'acknowledge', number: 1 });
  for (let n = 0; n < 4; n++) await hub.apply(put('a', String(n)));
  watch.pending({ type: 'acknowledge', number: 3 });
  await hub.apply(put('a', '4'));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4', '5', '6']);
  await hub.kv.close();
});

test('a watcher that wants previous values gets them without a flush, be they flushed or not', async () => {
  const hub = await openHub();
  await hub.run(put('a', '1'));
  const watch = hub.open(create({ prev_kv: true }));
  await hub.apply(put('a', '2'));
  await hub.apply(put('a', '3'), remove('a'), put('a', '4'));
  await hub.settle();
  const expected = ['3[2]', '4[3]', '5[4]', '6'];
  assert.deepEqual(watch.revisions(), expected);
  const late = hub.open(create({ prev_kv: true, start_revision: 3 }));
  await hub.settle();
  assert.deepEqual([watch.revisions(), late.revisions()], [expected, expected]);
  await hub.kv.close();
});

test('[safety] once the member has reported a compaction, a new watcher cannot start before it', async () => {
  const hub = await openHub();
  for (let n = 0; n < 2; n++) await hub.run(put('a', String(n)));
  await hub.apply(compact(3));
  const watch = hub.open(create({ start_revision: 2 }));
  const [, gone] = watch.said.flatMap(({ responses }) => responses);
  assert.deepEqual([gone?.canceled, gone?.compact_revision], [true, 3]);
  await hub.kv.close();
});

test('watchers of a session with the same ranges and options share one response', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  for (let n = 0; n < 3; n++) watch.pending({ type: 'create', create: create() });
  watch.pending({ type: 'create', create: create({ filters: ['noput'] }) });
  await hub.run(put('a', '1'));
  const responses = watch.said.at(-1)?.responses ?? [];
  assert.deepEqual(
    responses.map(({ watch_ids, events }) => [watch_ids, events.length]),
    [[[0, 1, 2, 3], 1]],
  );
  watch.gone();
  assert.ok(watch.isClosed);
  await hub.run(put('a', '2'));
  await hub.kv.close();
});

test('[safety] watchers whose bounds read alike when joined do not share their events', async () => {
  const hub = await openHub();
  const range = (key: string, end: string) => create({ ranges: [{ key: bytesOf(key), range_end: bytesOf(end) }] });
  const watch = hub.open(range('a,b', 'c'));
  watch.pending({ type: 'create', create: range('a', 'b,c') });
  await hub.run(put('a', '1'));
  assert.deepEqual(
    watch.said.at(-1)?.responses.map(({ watch_ids, events }) => [watch_ids, events.length]),
    [[[1], 1]],
  );
  await hub.kv.close();
});

test('after a delivery to many watchers, the next writes wait and are sent together', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  for (let n = 0; n < 100; n++) watch.pending({ type: 'create', create: create() });
  for (const value of ['1', '2', '3']) await hub.apply(put('a', value));
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2']);
  hub.tick(limits.watch_rest_ms_max);
  await hub.settle();
  assert.deepEqual(watch.revisions(), ['2', '3', '4']);
  assert.equal(watch.said.at(-1)?.responses[0]?.events.length, 2);
  hub.tick(limits.watch_rest_ms_max);
  await hub.apply(put('a', '4'));
  assert.equal(watch.revisions().at(-1), '5', 'it has rested');
  await hub.kv.close();
});

test('a watcher with an initial state gets it in resumable pages, and then the later events', async () => {
  const hub = await openHub();
  await hub.run(put('a', '1'), put('b', '1'), put('c', '1'));
  const watch = hub.open(create({ initial_state: true, initial_after: bytesOf('a') }));
  await hub.run(put('a', '2'));
  await hub.settle();
  const responses = watch.said.flatMap((message) => message.responses);
  assert.deepEqual(
    responses.map(({ created, initial, more, revision, events }) => [created, initial, more, revision, events.length]),
    [
      [true, false, false, 4, 0],
      [false, true, false, 4, 2],
      [false, false, false, 5, 1],
    ],
  );
  await hub.kv.close();
});

test('progress is sent periodically to watchers that want it, and on request once all have caught up', async () => {
  const hub = await openHub();
  const watch = hub.open(create({ progress_notify: true }));
  await hub.run(put('a', '1'));
  const before = watch.said.length;
  watch.pending({ type: 'progress' });
  assert.deepEqual(watch.said.at(-1)?.responses[0]?.watch_ids, [-1]);
  assert.equal(watch.said.at(-1)?.responses[0]?.revision, 2);
  hub.tick(4_000);
  hub.tick(2_000);
  const notices = watch.said.slice(before + 1).flatMap(({ responses }) => responses);
  assert.deepEqual(
    notices.map(({ watch_ids, revision, events }) => [watch_ids, revision, events.length]),
    [[[0], 2, 0]],
  );
  await hub.kv.close();
});

test('progress is not sent before the revision at which a watcher begins', async () => {
  const hub = await openHub();
  const watch = hub.open(create({ start_revision: 4, progress_notify: true }));
  watch.pending({ type: 'progress' });
  hub.tick(6_000);
  const progress = () =>
    watch.said
      .flatMap(({ responses }) => responses)
      .filter(({ created, events }) => !created && events.length === 0)
      .map(({ watch_ids, revision }) => [...watch_ids, revision]);
  assert.deepEqual(progress(), []);
  for (const value of ['1', '2', '3']) await hub.run(put('a', value));
  hub.tick(6_000);
  assert.deepEqual(watch.revisions(), ['4']);
  assert.deepEqual(progress(), [
    [-1, 4],
    [0, 4],
  ]);
  await hub.kv.close();
});

test('a watcher that reads the past in parts is sent the revision of the store', async () => {
  const hub = await openHub();
  const value = 'x'.repeat(limits.watch_read_bytes);
  for (const key of ['a', 'b', 'c']) await hub.run(put(key, value));
  const watch = hub.open(create({ start_revision: 2 }));
  await hub.settle();
  const reported = watch.said.flatMap(({ responses }) => responses).filter(({ events }) => events.length > 0);
  assert.deepEqual(
    reported.map(({ revision, store_revision }) => [revision, store_revision]),
    [
      [2, 4],
      [3, 4],
      [4, 0],
    ],
  );
  await hub.kv.close();
});

test('B-40 a learner rejects watchers, on new streams and on open ones', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  hub.deliver(statusReport({ role: 'learner', configuration: { voters: [], learners: [testSelf.member] } }));
  watch.pending({ type: 'create', create: { ...create(), watch_id: 7 } });
  const [refusal] = watch.said.at(-1)?.responses ?? [];
  const text = 'etcdserver: rpc not supported for learner';
  assert.equal(refusal?.asked_id, 7);
  assert.deepEqual([refusal?.watch_ids, refusal?.canceled, refusal?.cancel_reason], [[-1], true, text]);
  const late = hub.open(create());
  assert.deepEqual([late.refused, late.said], [text, []]);
  await hub.kv.close();
});

test('streams do not throw after the hub has failed, so its error stays visible', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  hub.fail();
  assert.doesNotThrow(() => watch.pending({ type: 'acknowledge', number: 1 }));
  assert.doesNotThrow(() => watch.gone());
  // The transports answer this error to the client.
  assert.throws(() => hub.open(create()), /no leader/);
  await hub.kv.close();
});

test('a create that waits takes memory for watchers, until it is answered or its stream ends', async () => {
  const hub = await openHub();
  const memory = { memory_in_use: 0, memory_limit: 2 * watcherBytes(create()) };
  Object.defineProperty(hub.kv, 'memory', { value: memory });
  const reasons = ({ said }: ReturnType<typeof hub.open>): string[] =>
    said.flatMap(({ responses }) => responses.filter(({ created }) => created).map((each) => each.cancel_reason));
  const stuck = hub.open(create({ after_index: 1_000 }));
  const waiting = hub.open(create({ after_index: 1 }));
  waiting.pending({ type: 'create', create: create() });
  stuck.gone();
  waiting.pending({ type: 'create', create: create() });
  await hub.run(put('a'));
  await hub.settle();
  assert.deepEqual(
    reasons(waiting).map((reason) => reason.includes('memory for watchers is full')),
    [false, true, false],
  );
  waiting.gone();
  assert.deepEqual(reasons(hub.open(create())), ['']);
  await hub.kv.close();
});

test('a new stream requests prompt commit notices without waiting for a tick', async () => {
  const hub = await openHub();
  hub.open(create({ after_index: 9 }));
  assert.deepEqual(hub.toPeers, ['waiting']);
  await hub.kv.close();
});

test('a hub without streams keeps no writes, and its first watchers miss none', async () => {
  setFlagsFromString('--expose-gc');
  const hub = await openHub();
  const tell = async (value: string): Promise<WeakRef<object>> => {
    const { changes } = await hub.write(put('a', value));
    const events = changes.events.map((write) => ({ ...write }));
    hub.deliver({ type: 'applied', changes: { ...changes, events } });
    return new WeakRef(events[0] ?? assert.fail());
  };
  const first = await tell('1');
  await tell('2');
  await hub.settle();
  (runInNewContext('gc') as () => void)();
  assert.equal(first.deref(), undefined);
  assert.equal(hub.summary().queued, 0);

  const watchers = [hub.open(create({ start_revision: 2 })), hub.open(create())];
  await tell('3');
  await hub.settle();
  assert.deepEqual(
    watchers.map((watcher) => watcher.revisions()),
    [['2', '3', '4'], ['4']],
  );
  await hub.kv.close();
});

/** What a scope passes to its requests, when it starts over, and how long a client's shutdown waits. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { HIDDEN, type HiddenOptions, partsOn } from '../../../client/hidden.js';
import { ClusterClock } from '../../../client/scope/cluster-clock.js';
import { Scope } from '../../../client/scope/scope.js';
import { Shutdown } from '../../../client/scope/shutdown.js';
import type { CallOptions, Client } from '../../../client/types.js';
import { errorOf, limitError } from '../../../common/api/errors.js';
import { fromText } from '../../../common/base/bytes.js';
import { follow } from '../client-of.js';
import { manualClock, sleep } from '../manual-clock.js';

function stage(parts: object = {}, clock = manualClock()) {
  const client = { [HIDDEN]: { ...partsOn(clock), ...parts } } as unknown as Client;
  const stop = new AbortController();
  return { clock, client, stop, signal: stop.signal };
}

const optionsOf = (scope: Scope) => scope.send(async (_, call): Promise<CallOptions & HiddenOptions> => call);
const never = () => new Promise<never>(() => undefined);

test("a request has its call's options and deadline, and each namespace has its own lines", async () => {
  const { clock, client, signal } = stage();
  const scope = Scope.ofCall(client, { signal, timeoutMs: 50, member: 'n2' }).with({ line: 'a' });
  const deadline_ms = clock.now_ms() + 50;
  await clock.pass(20);
  const { [HIDDEN]: hidden, ...call } = await optionsOf(scope.orUntil(new AbortController().signal));
  assert.deepEqual([call.timeoutMs, call.member, hidden?.patience?.deadline_ms], [50, 'n2', deadline_ms]);
  const other = await optionsOf(Scope.ofCall(stage({ prefix: fromText('n/') }).client).with({ line: 'a' }));
  assert.notEqual(other[HIDDEN]?.patience?.line, hidden?.patience?.line);
  assert.equal((await optionsOf(Scope.ofCall(client)))[HIDDEN]?.patience?.line, undefined);
});

test('[safety] an abort ends a request under way, unless that goes on until its timeout or its outcome', async () => {
  for (const afterAbort of [undefined, 'timeout', 'outcome'] as const) {
    for (const isWait of [true, false]) {
      const { client, stop, signal } = stage();
      const scope = isWait ? Scope.until(client, signal) : Scope.ofCall(client, { signal });
      const { [HIDDEN]: hidden, ...call } = await optionsOf(afterAbort ? scope.with({ afterAbort }) : scope);
      assert.equal(hidden?.awaitsOutcome?.(), isWait);
      stop.abort();
      assert.deepEqual(
        [call.signal?.aborted, hidden?.patience?.signal?.aborted, hidden?.awaitsOutcome?.()],
        [afterAbort ? undefined : true, true, isWait && afterAbort === 'outcome'],
      );
    }
  }
});

test('a scope with two signals ends with either', () => {
  for (const at of [0, 1]) {
    const [first, second] = [stage(), stage()];
    const { signal } = Scope.until(first.client, first.signal).orUntil(second.signal);
    [first, second][at]?.stop.abort();
    assert.ok(signal.aborted);
  }
});

test('a wait starts over after an outage and a restore, and any call after a rate limit', async () => {
  const failures = [
    limitError(1, 'rate'),
    errorOf('NoLeader'),
    errorOf('ClusterIDMismatch'),
    limitError(0, 'none'),
    errorOf('PermissionDenied'),
  ];
  for (const [at, failure] of failures.entries()) {
    const { clock, client, signal } = stage();
    const calls = [Scope.ofCall(client), Scope.until(client, signal)].map((scope) => {
      let runs = 0;
      return follow(scope.startOver(() => (runs++ < 2 ? Promise.reject(failure) : Promise.resolve())));
    });
    await clock.pass(10_000);
    assert.deepEqual(
      calls.map(({ error }) => error),
      [at < 1 ? undefined : failure, at < 3 ? undefined : failure],
    );
  }
});

test("only a wait asks for the time through an outage, and a timeout or an abort ends one caller's read", async () => {
  const clock = manualClock();
  const asked: unknown[] = [];
  const time = new ClusterClock(clock, async (timeoutMs) => {
    asked.push(timeoutMs);
    await sleep(clock, 100);
    if (asked.length === 1) throw errorOf('NoLeader');
    return { timeMs: 5_000, doubtMs: 0 };
  });
  const { client, stop, signal } = stage({ time }, clock);
  const lasting = new AbortController().signal;
  const scopes = [
    Scope.ofCall(client, { timeoutMs: 50 }),
    Scope.ofCall(client),
    Scope.until(client, signal),
    Scope.until(client, lasting),
  ];
  const reads = scopes.map((scope) => follow(scope.time()));
  stop.abort();
  await clock.pass(1_000);
  assert.deepEqual(
    reads.map(({ error }) => error?.message),
    [...(['Timeout', 'NoLeader', 'Canceled'] as const).map((name) => errorOf(name).message), undefined],
  );
  assert.deepEqual([asked, getEventListeners(lasting, 'abort')], [[50, undefined], []]);
});

test('[safety] a wait that has timed out keeps a result, and the doubt of a failure', async () => {
  const { clock, client, signal } = stage();
  const ends = [
    () => 'item',
    () => Promise.reject(errorOf('Timeout', true)),
    () => Promise.reject(errorOf('NoLeader')),
  ];
  const calls = ends.map((end) =>
    follow(Scope.ofWait(client, 'it failed', { signal, timeoutMs: 5 }, () => sleep(clock, 9).then<string>(end))),
  );
  await clock.pass(9);
  assert.deepEqual(
    calls.map(({ value, error }) => value ?? [error?.code, error?.maybe_applied]),
    ['item', ['DeadlineExceeded', true], ['DeadlineExceeded', false]],
  );
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

test('a shutdown waits for a clean-up that starts after another has ended or failed', async () => {
  const clock = manualClock();
  const shutdown = new Shutdown(clock);
  const cleanUp = async (): Promise<void> => {
    await shutdown.waitFor(sleep(clock, 100).then(() => assert.fail())).catch(() => undefined);
    for (let step = 0; step < 20; step++) await Promise.resolve();
    await Promise.all([shutdown.waitFor(sleep(clock, 50)), shutdown.waitFor(sleep(clock, 100))]);
  };
  shutdown.onBegin(() => void cleanUp());
  const closing = follow(Promise.resolve(shutdown.begin()));
  await clock.pass(199);
  assert.equal(closing.state, 'open');
  await clock.pass(1);
  assert.equal(closing.state, 'ok');
  let isTold = false;
  shutdown.onBegin(() => (isTold = true));
  assert.ok(isTold);
});

test('a grace period begins with its signal, grows with the round trip, and is shared by one stop', async () => {
  for (const [roundTrip_ms, grace_ms] of [
    [0, 1_000],
    [400, 1_800],
    [5_000, 3_000],
  ] as const) {
    const { clock, stop, signal } = stage();
    const shutdown = new Shutdown(clock, () => roundTrip_ms);
    const lengthOf = async (waiting: Promise<unknown>): Promise<number | undefined> => {
      const began_ms = clock.now_ms();
      const length = follow(waiting.then(() => clock.now_ms() - began_ms));
      await clock.pass(10_000);
      return length.value;
    };
    const first = shutdown.withinGrace(never(), signal);
    assert.equal(await lengthOf(first), undefined);
    stop.abort();
    assert.equal(await lengthOf(first.then(() => shutdown.withinGrace(never()))), grace_ms);
    // A step that has ended in time uses up nothing.
    await shutdown.withinGrace(Promise.resolve());
    await clock.pass(grace_ms);
    assert.equal(await lengthOf(shutdown.withinGrace(never())), grace_ms);
  }
});

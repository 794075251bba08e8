/** The record of a periodic job, and what its holder does between ticks, on the model of the store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { format } from 'node:util';
import { compare, createMutex, oncePerTick, openSession, type Tick } from '../../../../client/index.js';
import { claimTick, hasBegun, readRecord } from '../../../../client/recipes/locks/tick-record.js';
import { Scope } from '../../../../client/scope/scope.js';
import { toText } from '../../../../common/base/bytes.js';
import { createChance } from '../../../../test-kit/testing/simulated/random.js';
import { follow } from '../../client-of.js';
import { modelCluster } from '../../model-client.js';
import { numbers } from '../crowd.js';

const HOUR_MS = 3_600_000;
const OWNER = compare.version('nothing').equals(0);

function stage() {
  const cluster = modelCluster();
  const scope = Scope.ofCall(cluster.client);
  const read = () => readRecord(scope, 'job', 10);
  const claim = async (start_ms: number, guard = OWNER) => claimTick(scope, await read(), start_ms, guard);
  return { ...cluster, scope, read, claim };
}

test('[safety] each tick is claimed once in any order, and the last never goes back', async () => {
  const { read, claim } = stage();
  const chance = createChance(1);
  const ticks = numbers(30).map((n) => 10 * n);
  const begun = new Set<number>();
  for (let step = 0; step < 80; step++) {
    const tick = chance.pick(ticks);
    assert.equal(await claim(tick), begun.has(tick) ? 'taken' : 'claimed');
    begun.add(tick);
    const record = await read();
    assert.deepEqual(new Set(ticks.filter((each) => hasBegun(record, each))), begun);
    assert.equal(record.last_ms, Math.max(...begun));
    assert.equal(record.spans.length, [...begun].filter((each) => !begun.has(each - 10)).length);
  }
});

test('[safety] beyond 32 spans only the oldest gaps close', async () => {
  const { read, claim } = stage();
  for (const n of numbers(34)) await claim(20 * n);
  assert.deepEqual((await read()).spans, [[0, 40], ...numbers(31).map((n) => [60 + 20 * n, 60 + 20 * n])]);
});

test('[safety] a late or deposed claim changes nothing, and deleting the last tick starts anew', async () => {
  const { client, scope, read, claim } = stage();
  await claim(10);
  const old = await read();
  await claim(30);
  const record = await read();
  await claimTick(scope, old, 20, OWNER);
  assert.deepEqual([await claim(40, compare.version('nothing').equals(1)), await read()], ['deposed', record]);
  await client.kv.delete('job/last');
  assert.deepEqual([await claim(10), (await read()).spans], ['claimed', [[10, 10]]]);
});

test('a tick runs within a minute after the clock is set, and a record in the future is logged once', async (t) => {
  const logged = t.mock.method(console, 'error', () => undefined);
  const { client, clock } = modelCluster();
  const hours: number[] = [];
  const work = ({ startMs }: Tick) => hours.push(startMs / HOUR_MS);
  follow(oncePerTick(client, 'job', work, { everyMs: HOUR_MS, ttlMs: 100 * HOUR_MS }));
  for (const hour of [5, 9, 6, 7]) {
    Object.assign(clock, { wall_ms: () => hour * HOUR_MS });
    await clock.pass(60_000);
  }
  assert.deepEqual(hours, [5, 9, 6, 7]);
  assert.match(logged.mock.calls.map((call) => format(...call.arguments)).join('\n'), /^.* 10800 s ahead .*$/);
});

test('a holder that is behind the record gives way within seconds to a waiter, but not to other keys', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  const { client, clock } = modelCluster();
  const scope = Scope.ofCall(client);
  await claimTick(scope, await readRecord(scope, 'job', HOUR_MS), HOUR_MS, OWNER);
  await client.kv.put('job/lock/notes', '');
  const work = t.mock.fn();
  follow(oncePerTick(client, 'job', work, { everyMs: HOUR_MS, ttlMs: HOUR_MS }));
  await clock.pass(0);
  assert.equal(work.mock.callCount(), 1);
  const waiter = follow(createMutex(await openSession(client), 'job/lock').lock());
  await clock.pass(5_000);
  assert.equal(waiter.state, 'ok');
  assert.equal(toText((await client.kv.get('job/last')).kvs[0]?.value ?? assert.fail()), String(HOUR_MS));
});

test('what a tick throws after its signal has aborted goes to the log, unless the signal has caused it', async (t) => {
  const logged = t.mock.method(console, 'error', () => undefined);
  const failure = new Error('the flush failed');
  const onError = t.mock.fn();
  for (const thrown of [failure, undefined]) {
    const stop = new AbortController();
    const work = ({ signal }: Tick): never => {
      stop.abort();
      throw thrown ?? (signal.reason as Error);
    };
    await oncePerTick(modelCluster().client, 'job', work, { everyMs: 1_000, signal: stop.signal, onError });
  }
  assert.deepEqual(
    [onError.mock.callCount(), logged.mock.calls.map((call): unknown => call.arguments.at(-1))],
    [0, [failure]],
  );
});

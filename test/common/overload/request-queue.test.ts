/** The request queue under bursts and floods, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOverload, isRetryable, type QuorateError } from '../../../common/api/errors.js';
import { ANY_SENDER, namedSender } from '../../../common/api/origin.js';
import { limits } from '../../../common/limits.js';
import { EXPIRED, type Lane, QUEUE_FULL, URGENT } from '../../../common/overload/job.js';
import { RequestQueue } from '../../../common/overload/request-queue.js';
import { makeRandom } from '../../store/random-operations.js';
import { EventLoop } from './event-loop.js';

const ORDINARY: Lane = { kind: 'write' };

interface Sending {
  readonly client?: string;
  readonly lane?: Lane;
  readonly timeout_ms?: number | undefined;
  readonly bytes?: number;
  readonly sender?: string | undefined;
  readonly isPublisher?: boolean;
}

/** A server whose requests each take `cost_ms`. */
function serverOf(cost_ms: number) {
  const loop = new EventLoop();
  const queue = new RequestQueue(loop);
  const send = (sending: Sending, respond: (error: QuorateError | null) => void): void => {
    const { client = 'one', lane = ORDINARY, timeout_ms, bytes = 0, sender, isPublisher } = sending;
    const run = (): void => {
      loop.spend(cost_ms);
      respond(null);
    };
    const deadline_ms = timeout_ms === undefined ? undefined : loop.now_ms() + timeout_ms;
    if (queue.mayStart(lane)) run();
    else queue.add(lane, { client, deadline_ms, bytes, sender, isPublisher, run, reject: respond });
  };
  return { loop, queue, send };
}
type Server = ReturnType<typeof serverOf>;

interface Fleet extends Sending {
  readonly callers: number;
  readonly connections: number;
  /** How long a caller waits. The server knows it only from `timeout_ms`. */
  readonly patience_ms: number;
  readonly pause_ms?: number;
}

/** Callers that ask again 250 ms after an error or a timeout. */
function startFleet({ loop, send }: Server, fleet: Fleet) {
  const seen = { served: 0, sent: 0, errors: [] as QuorateError[], slowest_ms: 0, isStopped: false };
  const call = (caller: number): void => {
    if (seen.isStopped) return;
    seen.sent++;
    const sent_ms = loop.now_ms();
    let isOpen = true;
    const next = (pause_ms: number): void => {
      if (isOpen) loop.setTimeout(() => call(caller), pause_ms);
      isOpen = false;
    };
    loop.setTimeout(() => next(250), fleet.patience_ms);
    send({ ...fleet, client: `${fleet.client} ${caller % fleet.connections}` }, (error) => {
      if (error !== null) seen.errors.push(error);
      else if (isOpen) seen.served++;
      seen.slowest_ms = Math.max(seen.slowest_ms, loop.now_ms() - sent_ms);
      next(error === null ? (fleet.pause_ms ?? 0) : 250);
    });
  };
  for (let caller = 0; caller < fleet.callers; caller++) {
    loop.setTimeout(() => call(caller), (1_000 * caller) / fleet.callers);
  }
  return seen;
}

const MODEST = { client: 'modest', callers: 1, connections: 1, patience_ms: 60_000, pause_ms: 100 };

for (const [cost_ms, count] of [
  [0.1, 100_000],
  [5, 2_000],
] as const) {
  test(`a burst of requests that take ${cost_ms} ms is served in full and in order, in short turns`, () => {
    const { loop, queue, send } = serverOf(cost_ms);
    const outcomes: unknown[] = [];
    for (let n = 0; n < count; n++) {
      loop.setTimeout(() => send({}, (error) => outcomes.push(error ?? n)), (2_000 * n) / count);
    }
    loop.run(20_000);
    assert.deepEqual(outcomes, [...Array(count).keys()]);
    assert.ok(loop.longest_turn_ms < 100, `a turn took ${loop.longest_turn_ms} ms`);
    assert.equal(queue.status.isOverloaded, false);
  });
}

for (const [callers, timeout_ms] of [
  [2_000, undefined],
  [8_000, undefined],
  [8_000, 60_000],
] as const) {
  test(`${callers} patient callers ${timeout_ms ? 'with' : 'without'} a timeout lose nothing to a long queue`, () => {
    const server = serverOf(1);
    const seen = startFleet(server, { callers, connections: 20, patience_ms: 60_000, timeout_ms });
    server.loop.run(30_000);
    assert.deepEqual(seen.errors, []);
    assert.ok(seen.slowest_ms > 0.9 * callers);
  });
}

for (const [name, fleet] of Object.entries({
  'on a few connections': { connections: 20, patience_ms: 3_000 },
  'on one connection': { connections: 1, patience_ms: 3_000 },
  'that each have a connection': { connections: 6_000, patience_ms: 3_000 },
  'that give up a little faster than they are served': { callers: 4_000, connections: 20, patience_ms: 3_000 },
  'with short timeouts': { connections: 20, patience_ms: 500 },
  'that name their timeouts': { connections: 20, patience_ms: 1_000, timeout_ms: 1_000 },
})) {
  test(`too many callers ${name} still get nearly all that the server can do`, () => {
    const server = serverOf(1);
    const seen = startFleet(server, { callers: 6_000, ...fleet });
    server.loop.run(fleet.connections === 1 ? 18_000 : 10_000);
    seen.served = 0;
    server.loop.run(10_000);
    assert.ok(seen.served > 9_000, `${seen.served} of 10,000 were served in time`);
    assert.ok(seen.errors.some(isOverload) && seen.errors.every(isRetryable));
    assert.equal(server.queue.status.isOverloaded, true);

    seen.isStopped = true;
    server.loop.run(1_500);
    assert.equal(server.queue.mayStart(ORDINARY), true);
    server.loop.run(10_000);
    assert.deepEqual([server.queue.size, server.queue.status.isOverloaded], [0, false]);
  });
}

test('a flood neither delays nor sheds a modest client, and is named', () => {
  const server = serverOf(1);
  startFleet(server, { client: 'flood', callers: 6_000, connections: 20, patience_ms: 3_000 });
  const modest = startFleet(server, MODEST);
  server.loop.run(20_000);
  assert.deepEqual(modest.errors, []);
  assert.ok(modest.slowest_ms < 100, `it waited for ${modest.slowest_ms} ms`);
  assert.match(server.queue.status.busiest?.client ?? '', /^flood/);
});

test('patient callers that keep the single line long cause no overload, and starve no modest client', () => {
  const server = serverOf(1);
  const patient = { callers: 8_000, connections: 1, patience_ms: 60_000, timeout_ms: 60_000 };
  const flood = startFleet(server, { ...patient, sender: 'flood' });
  const modest = startFleet(server, { ...MODEST, sender: 'modest', patience_ms: 5_000, timeout_ms: 5_000 });
  server.loop.run(20_000);
  assert.deepEqual([server.queue.status.isOverloaded, flood.errors, modest.errors], [false, [], []]);
  assert.ok(modest.served > 100, `only ${modest.served} were served`);
});

test('a modest client whose writes have waited in the single line gets its turn when an overload begins', () => {
  const server = serverOf(1);
  for (let n = 0; n < 20; n++) {
    startFleet(server, { sender: `flood ${n}`, callers: 300, connections: 1, patience_ms: 3_000 });
  }
  const modest = startFleet(server, { ...MODEST, callers: 5, sender: 'modest', timeout_ms: 12_000 });
  const withoutTimeout = startFleet(server, { ...MODEST, callers: 5, sender: 'plain' });
  // No write may pass a published one, so the line stays single until the overload shortens it.
  startFleet(server, { ...MODEST, sender: ANY_SENDER, isPublisher: true, patience_ms: 100 });
  server.loop.run(20_000);
  assert.ok(server.queue.status.isOverloaded && modest.slowest_ms > 2_000);
  assert.deepEqual([modest.errors, withoutTimeout.errors], [[], []]);
});

test('a client with one request keeps it under overload, while the lane takes jobs only every few seconds', () => {
  const server = serverOf(1);
  let closes_ms = 0;
  const lane: Lane = { kind: 'write', hasCapacity: () => server.loop.now_ms() < closes_ms };
  const open = (): void => {
    closes_ms = server.loop.now_ms() + 300;
    server.queue.resume();
    server.loop.setTimeout(open, 3_000);
  };
  open();
  startFleet(server, { lane, client: 'flood', callers: 4_000, connections: 20, patience_ms: 3_000, timeout_ms: 3_000 });
  const modest = startFleet(server, { ...MODEST, lane, callers: 1, patience_ms: 5_000, timeout_ms: 5_000 });
  server.loop.run(40_000);
  assert.ok(server.queue.status.isOverloaded && modest.served > 5);
  assert.deepEqual(modest.errors, []);
});

test('rejections do not bring callers back much sooner than their timeouts would', () => {
  const server = serverOf(1);
  const seen = startFleet(server, { callers: 6_000, connections: 20, patience_ms: 3_000 });
  server.loop.run(10_000);
  Object.assign(seen, { sent: 0, served: 0 });
  server.loop.run(9_000);
  assert.ok(seen.sent - seen.served <= 3 * 6_000, `${seen.sent - seen.served} requests failed`);
});

test("renewals pass their own client's flood", () => {
  const server = serverOf(1);
  startFleet(server, { callers: 6_000, connections: 1, patience_ms: 3_000 });
  const renewals = startFleet(server, {
    lane: URGENT,
    callers: 500,
    connections: 1,
    patience_ms: 3_000,
    pause_ms: 1_000,
  });
  server.loop.run(20_000);
  assert.deepEqual(renewals.errors, []);
  assert.ok(renewals.slowest_ms < 100, `one waited for ${renewals.slowest_ms} ms`);
});

test('a flood of renewals leaves some time for other requests', () => {
  const server = serverOf(1);
  startFleet(server, { lane: URGENT, callers: 6_000, connections: 20, patience_ms: 3_000 });
  const modest = startFleet(server, MODEST);
  server.loop.run(20_000);
  assert.deepEqual(modest.errors, []);
  assert.ok(modest.served > 100);
});

test('in a lane without capacity only requests whose timeouts pass are shed, and that is no overload', () => {
  const { loop, queue, send } = serverOf(1);
  let hasCapacity = false;
  const lane = { ...ORDINARY, hasCapacity: () => hasCapacity };
  const outcomes: unknown[] = [];
  send({ lane, timeout_ms: 500 }, (error) => outcomes.push(error));
  for (let n = 0; n < 10; n++) {
    send({ lane }, (error) => outcomes.push(error ?? n));
    loop.run(600);
  }
  assert.deepEqual(outcomes, [EXPIRED]);
  hasCapacity = true;
  queue.resume();
  loop.run(20);
  assert.deepEqual(outcomes, [EXPIRED, ...Array(10).keys()]);
});

test('a full queue rejects the client that fills it, and still takes another', () => {
  const { loop, queue, send } = serverOf(1);
  const lane = { ...ORDINARY, hasCapacity: () => false };
  const errors: unknown[] = [];
  const bytes = 0.3 * limits.queued_bytes_max;
  for (let n = 0; n < 4; n++) send({ lane, bytes }, (error) => errors.push([n, error]));
  send({ lane, bytes, client: 'other' }, (error) => errors.push(['other', error]));
  loop.run(5_000);
  assert.deepEqual(errors, [[3, QUEUE_FULL]]);
  assert.equal(queue.size, 4);
  for (let n = 0; n < 2; n++) send({ lane, bytes: 50, client: 'renewer' }, (error) => assert.fail(String(error)));
  assert.equal(queue.status.shed, 1);
});

test('in a lane that is stuck, the default timeout holds', () => {
  const { loop, send } = serverOf(1);
  const errors: unknown[] = [];
  send({ lane: { ...ORDINARY, hasCapacity: () => false } }, (error) => errors.push(error));
  loop.run(limits.request_timeout_ms + 200);
  assert.deepEqual(errors, [EXPIRED]);
});

for (const [name, fleet] of Object.entries({
  'busy clients': { callers: 400, patience_ms: 60_000 },
  'a flood': { callers: 6_000, patience_ms: 3_000 },
})) {
  test(`a burst beside ${name} is served in full`, () => {
    const server = serverOf(1);
    startFleet(server, { ...fleet, connections: 20 });
    server.loop.run(8_000);
    const outcomes: unknown[] = [];
    for (let n = 0; n < 1_000; n++) server.send({ client: 'burst' }, (error) => outcomes.push(error ?? n));
    server.loop.run(30_000);
    assert.deepEqual(outcomes, [...Array(1_000).keys()]);
  });
}

test('a burst that takes eight seconds to arrive is served in full', () => {
  const { loop, send } = serverOf(1);
  const errors = new Set<unknown>();
  for (let n = 0; n < 24_000; n++) loop.setTimeout(() => send({}, (error) => errors.add(error)), n / 3);
  loop.run(30_000);
  assert.deepEqual([...errors], [null]);
});

test('50 requests that are sent at once beside 3,000 clients wait little longer than one', () => {
  const server = serverOf(1);
  const others = startFleet(server, { callers: 3_000, connections: 3_000, patience_ms: 60_000 });
  server.loop.run(8_000);
  let served = 0;
  for (let n = 0; n < 50; n++) server.send({ client: 'program' }, () => served++);
  server.loop.run(4_000);
  assert.deepEqual([served, others.errors], [50, []]);
});

test('a backlog that grows for a while is no overload if its callers have named long timeouts', () => {
  const { loop, send } = serverOf(1);
  const errors = new Set<unknown>();
  for (let n = 0; n < 15_000; n++) {
    const sending = { client: `client ${n % 4}`, timeout_ms: 15_000 };
    loop.setTimeout(() => send(sending, (error) => errors.add(error)), n / 1.5);
  }
  loop.run(20_000);
  assert.deepEqual([...errors], [null]);
});

test('a published job is shed neither by an overload, nor by its timeout, nor in a lane that is stuck', () => {
  const server = serverOf(1);
  let hasCapacity = true;
  const lane = { ...ORDINARY, hasCapacity: () => hasCapacity };
  const flood = startFleet(server, { lane, callers: 6_000, connections: 20, patience_ms: 3_000 });
  server.loop.run(10_000);
  assert.equal(server.queue.status.isOverloaded, true);
  const outcomes: unknown[] = [];
  const publisher = { lane, sender: ANY_SENDER, isPublisher: true, timeout_ms: 100 };
  for (let n = 0; n < 3_000; n++) {
    server.loop.setTimeout(() => server.send(publisher, (error) => outcomes.push(error ?? n)), n);
  }
  server.loop.run(2_500);
  flood.isStopped = true;
  hasCapacity = false;
  server.loop.run(2 * limits.request_timeout_ms);
  hasCapacity = true;
  server.loop.run(10_000);
  assert.deepEqual(outcomes, [...Array(3_000).keys()]);
});

test('no job starts before an earlier job or open place that may be of the same sender', () => {
  const random = makeRandom(1);
  const named = namedSender('a');
  const senders = ['a', 'b', 'c', 'a', 'b', 'c', undefined, ANY_SENDER, named];
  const server = serverOf(1);
  const { loop, queue } = server;
  const flood = startFleet(server, { callers: 6_000, connections: 20, patience_ms: 3_000 });
  loop.run(5_000);
  const waiting = new Map<number, string | undefined>();
  let passes = 0;
  for (let n = 0; n < 3_000; n++) {
    const sender = senders[random(senders.length)];
    const caller = { client: `label ${random(3)}`, sender, deadline_ms: undefined, isPublisher: true };
    const run = (): void => {
      const passed = [...waiting].filter(([number]) => number < n).map(([, other]) => other);
      const mayBeSame = (other?: string) =>
        other === sender || (![other, sender].includes(named) && [other, sender].includes(ANY_SENDER));
      if (sender !== undefined) assert.ok(!passed.some((other) => other !== undefined && mayBeSame(other)), `job ${n}`);
      if (passed.length > 0) passes++;
      waiting.delete(n);
      loop.spend(1);
    };
    const job = { ...caller, bytes: 0, run, reject: assert.ifError };
    const arrive = (): void => {
      waiting.set(n, sender);
      if (random(4) > 0) return queue.add(ORDINARY, job);
      const place = queue.reserve(ORDINARY, caller);
      const end = (): void => {
        if (random(2) === 0) return void place?.fill(job);
        waiting.delete(n);
        place?.leave();
      };
      loop.setTimeout(end, random(50));
    };
    loop.setTimeout(arrive, 3 * n);
  }
  loop.run(9_000);
  assert.equal(queue.status.isOverloaded, true);
  flood.isStopped = true;
  loop.run(20_000);
  assert.deepEqual([waiting.size, queue.size], [0, 0]);
  assert.ok(passes > 100, `only ${passes} jobs passed others`);
});

test('in a short burst, the jobs of unnamed senders form one line, and those of other clients take turns', () => {
  const { loop, send } = serverOf(1);
  const order: string[] = [];
  for (let n = 0; n < 1_000; n++) send({ sender: 'burst' }, () => order.push('burst'));
  send({ sender: ANY_SENDER }, () => order.push('published'));
  send({ sender: 'later' }, () => order.push('later'));
  send({ sender: namedSender('mine') }, () => order.push('named'));
  send({ client: 'etcd API' }, () => order.push('etcd API'));
  loop.run(2_000);
  assert.equal(order.at(-1), 'later');
  assert.ok(order.slice(0, 100).includes('etcd API') && order.slice(0, 100).includes('named'));
});

test('a turn that has read megabytes leaves less time for the requests that wait', () => {
  const servedInTurn = (read_bytes: number): number => {
    const { loop, queue } = serverOf(1);
    for (let n = 0; n < 100; n++)
      queue.add(ORDINARY, { client: 'one', deadline_ms: undefined, bytes: 0, run: () => loop.spend(1), reject() {} });
    queue.mayRead(read_bytes);
    loop.run(1);
    return 100 - queue.size;
  };
  assert.ok(servedInTurn(limits.client_reading_bytes) <= servedInTurn(1_000) / 2);
});

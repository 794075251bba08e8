/** Bursts of requests from clients of each kind meet two rates, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Exits, RateGate } from '../../../../actors/requests/limits/rate-gate.js';
import { Rates } from '../../../../actors/shared/services/rates.js';
import { errorOf } from '../../../../common/api/errors.js';
import { LimitRules } from '../../../../common/api/limit-rules.js';
import { ANONYMOUS } from '../../../../common/api/principal.js';
import { fromText } from '../../../../common/base/bytes.js';
import { createIncarnation } from '../../../../test-kit/testing/simulated/incarnation.js';
import { createWorld } from '../../../../test-kit/testing/simulated/world.js';
import { type PendingRequest, type Request, respond } from '../../../../transport/ports/client-api.js';
import { put, putRequest, rangeRequest, txnRequest } from '../../../store/kv-steps.js';
import { memoryStore } from '../../../support/memory-store.js';
import { forSeeds } from '../../../support/seeds.js';

const RATES = { 'a/': 20, 'b/': 6 };
type Prefix = keyof typeof RATES;
const PREFIXES = Object.keys(RATES) as Prefix[];
const LARGE = new Uint8Array(1_500_000);
/** The longest wait, and the time until the gate notices its end. */
const WAIT_MS_MAX = 900 + 25;
const ignore = (): void => undefined;

interface Kind {
  readonly request: Request;
  readonly writes: readonly Prefix[];
}

const kinds: readonly Kind[] = [
  { request: { op: 'kv.put', body: putRequest('a/') }, writes: ['a/'] },
  { request: { op: 'kv.put', body: putRequest('b/') }, writes: ['b/'] },
  { request: { op: 'kv.put', body: putRequest('b/', LARGE) }, writes: ['b/'] },
  { request: { op: 'kv.put', body: putRequest('free') }, writes: [] },
  { request: { op: 'kv.txn', body: txnRequest([], [put('a/'), put('b/')]) }, writes: ['a/', 'b/'] },
  { request: { op: 'kv.range', body: rangeRequest('a/') }, writes: [] },
];

interface Client {
  readonly id: Uint8Array;
  readonly isOrdered: boolean;
  group: number;
  /** The number of the first rejected request of each group. */
  readonly rejected: Map<number | undefined, number>;
}

interface Sent extends Kind {
  readonly client: Client;
  readonly number: number;
  readonly sent_ms: number;
}

const kv = await memoryStore();

function runSeed(seed: number): void {
  const world = createWorld(seed);
  const { chance } = world;
  const { clock } = createIncarnation(world);
  const rules = new LimitRules([
    { kind: 'prefix', pattern: 'a/', values: { 'writes-per-second': RATES['a/'], 'read-bytes-per-second': 1_000 } },
    { kind: 'prefix', pattern: 'b/', values: { 'writes-per-second': RATES['b/'] } },
  ]);
  const ports = { clock, kv, limits: { rules, error: '' } };
  const rates = new Rates(ports, { note: ignore, tick: ignore });
  const gate: RateGate = new RateGate(ports, rates, () => gate.check({ admitsAll: false }));
  const clients = [true, true, false].map((isOrdered, n): Client => ({
    id: Uint8Array.of(n),
    isOrdered,
    group: 1,
    rejected: new Map(),
  }));
  const open = new Map<PendingRequest, Sent>();
  /** When each bucket will be full again. */
  const full_ms = { 'a/': 0, 'b/': 0 };
  let numbers = 0;

  const leave = (pending: PendingRequest): Sent => {
    const sent = open.get(pending) ?? assert.fail('a request leaves the gate once');
    open.delete(pending);
    assert.ok(world.now_ms() - sent.sent_ms <= WAIT_MS_MAX, 'a request leaves in time');
    return sent;
  };
  const admit = (pending: PendingRequest): void => {
    const { client, number, writes } = leave(pending);
    const passed = [...open.values()].filter((each) => each.number < number);
    const isPassed = (earlier: Sent): boolean => client.isOrdered && earlier.client === client;
    assert.ok(!passed.some(isPassed), "a client's requests keep their order");
    assert.ok(number < (client.rejected.get(pending.group) ?? Infinity), 'a rejected write is not passed');
    for (const prefix of writes) {
      const waitsForIt = (earlier: Sent): boolean => !earlier.client.isOrdered && earlier.writes.join() === prefix;
      assert.ok(!passed.some(waitsForIt), 'the oldest request gets the tokens');
      full_ms[prefix] = Math.max(full_ms[prefix], world.now_ms()) + 1_000 / RATES[prefix];
      assert.ok(full_ms[prefix] - world.now_ms() <= 1_001, 'the rate is kept');
    }
    world.after(chance.pick([1, 50]), () => respond(pending, { ok: false, error: errorOf('Timeout') }));
  };
  const reject = (pending: PendingRequest): void => {
    const { client, number } = leave(pending);
    const { group } = pending;
    if (group === undefined) return;
    client.rejected.set(group, Math.min(number, client.rejected.get(group) ?? Infinity));
    world.after(chance.pick([1, 300]), () => (client.group = Math.max(client.group, group + 1)));
  };
  const exits: Exits = { admit: (requests) => requests.forEach(admit), reject };
  const send = (client: Client, kind: Kind): boolean => {
    const number = ++numbers;
    const pending: PendingRequest = {
      request: kind.request,
      principal: ANONYMOUS,
      id: { client: client.id, number } as PendingRequest['id'],
      term: null,
      timeout_ms: chance.pick([100, 5_000, 5_000]),
      answer: ignore,
      ...(client.isOrdered && { group: client.group, batch: { orderedBy: client.id, held: ignore } }),
    };
    open.set(pending, { ...kind, client, number, sent_ms: world.now_ms() });
    const passes = gate.pass(pending, exits, world.now_ms());
    if (passes) admit(pending);
    return passes;
  };
  const rest = (): void => {
    for (const until_ms = world.now_ms() + 5_000; world.step(until_ms);) continue;
  };

  const spread_ms = chance.pick([200, 1_000, 3_000]);
  for (let n = 0; n < 100; n++)
    world.after(spread_ms * chance.fraction(), () => send(chance.pick(clients), chance.pick(kinds)));
  rest();
  assert.equal(open.size, 0);
  for (const { meters } of PREFIXES.flatMap((prefix) => rates.meters.ofKey(fromText(prefix)))) {
    for (const meter of meters.values()) assert.deepEqual([meter.open, meter.waiting_bytes], [0, 0]);
  }
  for (const client of clients) {
    assert.ok(send(client, chance.pick(kinds)), 'an idle gate holds nothing back');
    rest();
  }
}

test('requests keep the rates and their order, leave in time, and leave nothing behind', () => forSeeds(20, runSeed));

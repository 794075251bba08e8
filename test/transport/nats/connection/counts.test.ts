/**
 * Counts the connections that a program opens. NATS may limit their rate, and many programs start together, so these
 * numbers must not grow. The same loads must not keep a program at a far server.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { EMPTY } from '../../../../common/base/bytes.js';
import { DialledLink } from '../../../../transport/nats/dialled-link.js';
import { type Load, type Servers, SimulatedSockets } from './simulated-sockets.js';
import { nodeConnection } from './support.js';

const PROGRAMS = ['a client with one call', 'a client with many calls', 'a node'] as const;
type Program = (typeof PROGRAMS)[number];

const SATURATED = { work_ms: 100, idle_ms: 0 };
/** The load in each second of a program's life. */
const LOADS = {
  idle: () => undefined,
  'busy at its start': (second) => (second < 3 ? SATURATED : undefined),
  'busy in bursts': () => ({ work_ms: 100, idle_ms: 25 }),
} satisfies Record<string, (second: number) => Load | undefined>;

function start(t: TestContext, program: Program, servers: Servers, loadAt: (second: number) => Load | undefined) {
  const sockets = new SimulatedSockets(t, servers);
  const settings = {
    options: { servers: sockets.addresses.slice(0, servers.given) },
    name: 'test',
    clock: sockets.clock,
  };
  const owner = program === 'a node' ? nodeConnection([], settings) : new DialledLink(settings);
  t.after(() => owner.close());
  const call = (): void => {
    if (owner instanceof DialledLink) owner.request('call', EMPTY, new Map(), 10_000).catch(() => undefined);
  };
  void owner.connection.open().then(call);
  let second = 0;
  /** Resolves with the number of connections that were opened meanwhile. */
  const run = async (seconds: number): Promise<number> => {
    const before = sockets.opened;
    for (const end = second + seconds; second < end; second++) {
      await sockets.pass(1_000, loadAt(second));
      if (program === 'a client with many calls' && second % 5 === 2) call();
    }
    return sockets.opened - before;
  };
  const place = (): number => sockets.addresses.indexOf(owner.connection.server?.address ?? '');
  return { sockets, run, place };
}

/** With three servers: in the first 20 seconds, in the next 280, and in 20 after a lost connection. */
const COUNTS = {
  'a client with one call': [3, 0, 1],
  'a client with many calls': [3, 2, 3],
  'a node': [11, 4, 9],
};
/** A comparison whose own pings have met load takes more greetings. */
const COUNTS_UNDER_LOAD: Record<string, readonly number[]> = {
  'a client with many calls, busy in bursts, 40 ms': [3, 5, 3],
  'a node, busy at its start, 2 ms': [14, 4, 9],
  'a node, busy at its start, 40 ms': [14, 4, 9],
  'a node, busy in bursts, 40 ms': [28, 40, 21],
};

for (const program of PROGRAMS) {
  for (const [load, loadAt] of Object.entries(LOADS)) {
    for (const distance_ms of [2, 40]) {
      const what = `${program}, ${load}, ${distance_ms} ms`;
      test(`${what} from each server, opens no further connections`, async (t) => {
        const { sockets, run } = start(t, program, { round_trips_ms: [distance_ms, distance_ms, distance_ms] }, loadAt);
        const counts = [await run(20), await run(280)];
        sockets.dropAll();
        counts.push(await run(20));
        assert.deepEqual(counts, COUNTS_UNDER_LOAD[what] ?? COUNTS[program]);
        assert.equal(sockets.stillOpen, 1);
      });
    }

    test(`${program}, ${load}, ends up at the near server`, async (t) => {
      const { run, place } = start(t, program, { round_trips_ms: [40, 40, 1] }, loadAt);
      await run(20);
      assert.equal(place(), 2);
    });
  }
}

for (const [program, what, count] of [
  ['a client with one call', 'no announced server', 1],
  ['a client with many calls', 'each announced server once', 3],
] as const) {
  test(`${program} dials ${what}`, async (t) => {
    const { run } = start(t, program, { round_trips_ms: [40, 40, 40], given: 1 }, LOADS['busy in bursts']);
    assert.equal(await run(60), count);
  });
}

test('a client that was too busy to time the greeting of a near, announced server ends up there', async (t) => {
  const loadAt = (second: number) => (second >= 2 && second < 7 ? SATURATED : undefined);
  const { run, place } = start(t, 'a client with many calls', { round_trips_ms: [40, 40, 1], given: 1 }, loadAt);
  await run(30);
  assert.equal(place(), 2);
});

for (const [what, loadAt] of Object.entries({
  'is always saturated': () => SATURATED,
  'is saturated after a calm start': (second: number) => (second < 1 ? LOADS['busy in bursts']() : SATURATED),
})) {
  test(`a client that ${what} does not take its slow pings for distance`, async (t) => {
    const { run } = start(t, 'a client with one call', { round_trips_ms: [40, 40, 40] }, loadAt);
    assert.equal(await run(100), 3);
  });
}

for (const [what, round_trips_ms, count, end] of [
  ['dials no near server again', [2, 2, 2], 3, 0],
  ['dials each far server once more', [40, 40, 40], 5, 0],
  ['ends up at the near server', [40, 40, 1], 8, 2],
] as const) {
  test(`a client that is saturated for longer than NATS waits for credentials ${what}`, async (t) => {
    const servers = { round_trips_ms, info: { auth_required: true } };
    const { run, place } = start(t, 'a client with one call', servers, LOADS['busy at its start']);
    assert.deepEqual([await run(100), place()], [count, end]);
  });
}

for (const [load, count] of [
  ['idle', 3],
  ['busy in bursts', 5],
] as const) {
  test(`a proxy that answers hang-ups does not make a client move, or dial again and again (${load})`, async (t) => {
    const servers = { round_trips_ms: [40, 40, 40], isProxied: true };
    const { run, place } = start(t, 'a client with one call', servers, LOADS[load]);
    assert.deepEqual([await run(100), place()], [count, 0]);
  });
}

/**
 * Runs connections, with their chart and its operations, against simulated servers that freeze, vanish, refuse logins,
 * drop sockets or lose their routes. Only the sockets and the time are simulated.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferred, type NatsConnection } from 'nats';
import type { Clock } from '../../../../common/base/clock.js';
import type { Server } from '../../../../machines/nats/connection.machine.js';
import { Connection } from '../../../../transport/nats/connection/connection.js';
import type { Choice, Dialler } from '../../../../transport/nats/dial/dialler.js';
import type { Login } from '../../../../transport/nats/dial/login.js';
import { type Dial, ServerPool } from '../../../../transport/nats/dial/server-pool.js';
import { DialError } from '../../../../transport/nats/errors.js';
import { LinkError } from '../../../../transport/ports/link.js';
import { manualClock } from '../../../client/manual-clock.js';
import { bySize } from '../../../size.js';

const FAULTS = ['frozen', 'vanished', 'refusing', 'cut off', 'dropped'] as const;

interface Simulated extends Server {
  readonly round_trip_ms: number;
  /** A deaf server greets, but receives nothing. */
  fault: (typeof FAULTS)[number] | 'deaf' | undefined;
}

interface Socket {
  readonly server: Simulated;
  bytesRead: number;
  isDropped: boolean;
  destroy(): void;
}

class Network {
  readonly servers: readonly Simulated[] = [2, 20, 40].map((round_trip_ms, index) => {
    const address = `10.0.0.${index}:4222`;
    return { name: address, address, isGiven: true, round_trip_ms, fault: undefined };
  });
  readonly sockets = new Set<Socket>();
  readonly pool = new ServerPool(this.servers.map(({ name }) => name));
  logins = 0;
  #preferred: Server | undefined = this.servers[2];

  constructor(private readonly clock: Clock) {
    Object.assign(this.pool, {
      prefer: (server: Server) => (this.#preferred = server),
      tryLast: (server: Server) =>
        (this.#preferred = this.servers[(this.servers.indexOf(server as Simulated) + 1) % 3]),
      others: (own: Server) => Promise.resolve(this.servers.filter((server) => server !== own)),
      firstToGreet: (own: Server, { signal }: Dial, which?: string) =>
        which === 'others'
          ? this.#firstToGreet(undefined, this.servers.toSpliced(this.servers.indexOf(own as Simulated), 1), signal)
          : this.#firstToGreet(own, this.servers, signal),
      greetingOf: async (server: Simulated, { signal }: Dial) =>
        (await this.#firstToGreet(server, [], signal)) && {
          info: { server_id: server.name },
          round_trip_ms: server.round_trip_ms,
        },
    });
  }

  get dialler(): Dialler {
    const dial = async (signal: AbortSignal) =>
      this.#logIn(await this.#firstToGreet(this.#preferred, this.servers, signal), signal, true);
    const visit = async (choice: Choice, signal: AbortSignal) => {
      if ((choice as Simulated).fault === 'deaf') await new Promise(() => undefined);
      if (!('visited' in choice)) return this.#logIn(await this.#firstToGreet(choice, [], signal), signal);
      const left = this.servers.filter((each) => each !== choice.own && !choice.visited.has(each.address));
      const server = await this.#firstToGreet(undefined, left, signal);
      if (server !== undefined) choice.visited.add(server.address);
      return this.#logIn(server, signal);
    };
    return { pool: this.pool, dial, visit, dialWith: (signal: AbortSignal) => ({ signal }) } as unknown as Dialler;
  }

  inflict(server: Simulated, fault: Simulated['fault']): void {
    server.fault = fault === 'dropped' ? undefined : fault;
    for (const socket of this.sockets) {
      if (socket.server !== server) continue;
      socket.isDropped ||= fault === 'dropped';
      if (fault === 'vanished' || fault === 'refusing') socket.destroy();
    }
  }

  /** Resolves when a message from `from` has arrived at `to`, which may be never. */
  async carry(from: Socket, to: Socket): Promise<void> {
    await this.#wait((from.server.round_trip_ms + to.server.round_trip_ms) / 2);
    const ends = [from, to];
    while (ends.some((end) => ['frozen', 'deaf'].includes(end.server.fault ?? '') && this.sockets.has(end)))
      await this.#wait(100);
    const isCut = from.server !== to.server && ends.some(({ server }) => server.fault === 'cut off');
    if (isCut || ends.some((end) => end.isDropped || !this.sockets.has(end))) await new Promise(() => undefined);
    to.bytesRead++;
  }

  #wait(delay_ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimeout(resolve, delay_ms));
  }

  async #firstToGreet(first: Server | undefined, others: readonly Server[], signal: AbortSignal) {
    for (const server of new Set([first ?? [], others].flat() as Simulated[])) {
      await this.#wait(server.fault === 'frozen' ? 250 : 2 * server.round_trip_ms);
      if (signal.aborted) break;
      if (server.fault !== 'frozen' && server.fault !== 'vanished') return server;
    }
    return undefined;
  }

  #logIn(server: Simulated | undefined, signal: AbortSignal, isDial = false): Login {
    if (server === undefined) throw new DialError('unreachable', 'unreachable', 3, 'disconnected', 'no greeting');
    this.logins++;
    if (isDial) this.pool[server.fault === 'refusing' ? 'tryLast' : 'prefer'](server);
    if (server.fault === 'refusing') throw new DialError('refused', 'refused', 3, 'refused', 'refused');
    const closed = deferred<void>();
    const destroy = (): void => {
      this.sockets.delete(socket);
      closed.resolve();
    };
    const socket: Socket = { server, bytesRead: 0, isDropped: false, destroy };
    this.sockets.add(socket);
    signal.addEventListener('abort', destroy);
    const lost = (): Promise<never> => closed.then(() => Promise.reject(new LinkError('disconnected', 'lost')));
    const nats = {
      socket,
      info: { server_id: server.name },
      flush: () => Promise.race([this.carry(socket, socket), lost()]),
      status: () => [],
      closed: () => closed,
      isClosed: () => !this.sockets.has(socket),
      close: () => Promise.resolve(destroy()),
    };
    return { nats, socket, server } as unknown as Login;
  }
}

const socketOf = (nats: NatsConnection | undefined): Socket => (nats as unknown as { socket: Socket }).socket;

function seeded(seed: number) {
  let state = seed;
  return {
    below: (from: number, to: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
      return from + ((state >>> 8) % (to - from));
    },
  };
}

const statesSeen = new Set<string>();

function start(seed: number) {
  const random = seeded(seed);
  const clock = manualClock();
  const network = new Network(clock);
  const connections = ['a', 'b'].map((name) => {
    let isAttached = false;
    const connection: Connection = new Connection(
      { options: { servers: [] }, name, clock, random, patience: 'endless' },
      {
        attach: (_, isMove) => {
          assert.equal(isMove, isAttached, 'the owner learns of each loss before the next login');
          isAttached = true;
        },
        lost: () => {
          isAttached = false;
        },
        echo: (other) => network.carry(socketOf(other), socketOf(connection.nats)),
      },
      network.dialler,
    );
    connection.chart.subscribe(({ value }) => void statesSeen.add(JSON.stringify(value)));
    connection.open().catch(() => undefined);
    return connection;
  });
  const isCutOff = (server: Server | undefined): boolean => (server as Simulated | undefined)?.fault === 'cut off';
  /** The owners report what they would notice. */
  const run = async (time_ms: number): Promise<void> => {
    for (let passed_ms = 0; passed_ms < time_ms; passed_ms += 500) {
      for (const connection of connections) {
        connection.suspect();
        if (!isCutOff(connection.server)) continue;
        connection.unserved({
          isCutOff: () => Promise.resolve(isCutOff(connection.server)),
          isReached: ({ server }) => Promise.resolve(!isCutOff(server)),
        });
      }
      await clock.pass(500);
      assert.ok(network.sockets.size <= 2 * connections.length, 'each has at most one further login');
    }
  };
  const works = ({ nats }: Connection): boolean =>
    nats !== undefined && socketOf(nats).server.fault === undefined && !socketOf(nats).isDropped;
  return { random, clock, network, connections, run, works };
}

for (let seed = 1; seed <= bySize(10, 30); seed++) {
  test(`connections recover from each fault, and end at the nearest server (seed ${seed})`, async () => {
    const { random, clock, network, connections, run, works } = start(seed);
    const anyServer = (): Simulated => network.servers[random.below(0, 3)] as Simulated;
    const heal = (): void => network.servers.forEach((server) => network.inflict(server, undefined));
    for (let round = 0; round < 4; round++) {
      // Faults at any moment, also at all servers.
      for (let count = 0; count < 5; count++) {
        network.inflict(anyServer(), FAULTS[random.below(0, FAULTS.length + 1)]);
        await run(random.below(0, 2_000));
        await clock.pass(random.below(0, 500));
      }
      heal();
      await run(10_000);
      assert.ok(connections.every(works), `round ${round}: not back after all faults have ended`);
      const fault = FAULTS[random.below(0, FAULTS.length)];
      network.inflict(connections[0]?.server as Simulated, fault);
      await run(fault === 'cut off' ? 20_000 : 4_000);
      assert.ok(connections.every(works), `round ${round}: still at a server that is ${fault}`);
      heal();
    }
    for (const connection of connections) connection.send({ type: 'compareSoon' });
    await run(15_000);
    assert.ok(connections.every(({ server }) => server === network.servers[0]));
    const { logins } = network;
    // A process that stands still again and again blames no server.
    for (let stall = 0; stall < 10; stall++) {
      for (const connection of connections) connection.suspect();
      await clock.pass(2);
      clock.stall(3_000);
    }
    await clock.pass(600_000);
    assert.equal(network.logins, logins);
    assert.equal(network.sockets.size, connections.length);
    await Promise.all(connections.map((connection) => connection.close()));
    assert.equal(network.sockets.size, 0);
  });

  test(`a close at any moment leaves no socket open, and starts no dial (seed ${seed})`, async () => {
    const { random, clock, network, connections, run } = start(seed);
    await run(random.below(0, 3_000));
    network.inflict(network.servers[random.below(0, 3)] as Simulated, FAULTS[random.below(0, FAULTS.length)]);
    await run(random.below(0, 2_000));
    await clock.pass(random.below(0, 500));
    await Promise.all(connections.map((connection) => connection.close()));
    const { logins } = network;
    await clock.pass(60_000);
    assert.deepEqual([network.sockets.size, network.logins], [0, logins]);
  });
}

test('addresses that keep a comparison waiting do not keep a connection at a server without routes', async () => {
  const { network, connections, run, works } = start(1);
  Object.assign(network.pool, { greetingOf: () => new Promise(() => undefined) });
  await run(2_000);
  assert.ok(connections.some(({ chart }) => chart.getSnapshot().matches({ open: 'comparing' })));
  await connections.find(({ chart }) => !chart.getSnapshot().matches({ open: 'comparing' }))?.close();
  network.inflict(network.servers[2] as Simulated, 'cut off');
  await run(5_000);
  assert.ok(connections.some(works));
});

for (const [name, fault, isSending, leaves] of [
  ['leaves a server that is silent and does not hear', 'deaf', false, true],
  ['leaves a server that sends, but does not hear', 'deaf', true, true],
  ['stays at a server that sends and accepts logins, however late its pong is', 'dropped', true, false],
] as const) {
  test(`a connection ${name}`, async () => {
    const { clock, network, connections, run } = start(1);
    await run(15_000);
    const sockets = connections.map(({ nats }) => socketOf(nats));
    for (const { server } of sockets) network.inflict(server, fault);
    const sending = { get: () => clock.now_ms(), set: () => undefined };
    if (isSending) for (const socket of sockets) Object.defineProperty(socket, 'bytesRead', sending);
    for (let step = 0; step < 100; step++) {
      for (const connection of connections) connection.suspect();
      await clock.pass(100);
    }
    for (const [at, { nats }] of connections.entries()) {
      assert.equal(socketOf(nats).server.fault, undefined);
      assert.equal(socketOf(nats) !== sockets[at], leaves);
    }
    await Promise.all(connections.map((connection) => connection.close()));
    assert.equal(network.sockets.size, 0);
  });
}

test('the seeds reach the states in which a server is in doubt', () => {
  for (const state of ['backingOff', 'suspected', 'unserved', 'comparing', 'testing', 'switching'])
    assert.ok([...statesSeen].join().includes(state), state);
});

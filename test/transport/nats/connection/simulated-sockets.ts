/** Replaces sockets, time and chance for one test, so that all the code that dials runs alike on every machine. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { Duplex } from 'node:stream';
import type { TestContext } from 'node:test';
import timers from 'node:timers/promises';
import { manualClock } from '../../../client/manual-clock.js';

export interface Servers {
  readonly round_trips_ms: readonly number[];
  /** How many of them the program is given, if not all. */
  readonly given?: number;
  /** More fields of their greetings. */
  readonly info?: object;
  /** A proxy beside the program answers each hang-up itself. */
  readonly isProxied?: boolean;
}

/** The process works, and then is idle, again and again. */
export interface Load {
  readonly work_ms: number;
  readonly idle_ms: number;
}

interface Target {
  readonly host: string;
  readonly signal: AbortSignal;
}

/** The servers pass on messages without their bodies, and answer every request. */
export class SimulatedSockets {
  readonly clock = manualClock();
  readonly addresses: readonly string[];
  readonly #sockets: Duplex[] = [];
  readonly #subscriptions = new Set<(subject: string) => void>();
  #busy_ms = 0;

  constructor(
    t: TestContext,
    private readonly servers: Servers,
  ) {
    const { clock } = this;
    this.addresses = servers.round_trips_ms.map((_, index) => `192.0.2.${index}:4222`);
    t.mock.method(net, 'connect', (target: Target) => this.#dial(target));
    t.mock.method(crypto, 'randomInt', (from: number) => from);
    t.mock.method(timers, 'setTimeout', (delay_ms: number, value: unknown, options?: { signal?: AbortSignal }) => {
      return new Promise((resolve, reject) => {
        clock.setTimeout(() => resolve(value), delay_ms);
        options?.signal?.addEventListener('abort', () => reject(new Error('aborted')));
      });
    });
    t.mock.method(AbortSignal, 'timeout', (delay_ms: number) => {
      const timeout = new AbortController();
      clock.setTimeout(() => timeout.abort(), delay_ms);
      return timeout.signal;
    });
    t.mock.method(performance, 'now', () => clock.now_ms());
    t.mock.getter(performance.nodeTiming, 'idleTime', () => clock.now_ms() - this.#busy_ms);
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.reset();
      syncBuiltinESMExports();
    });
  }

  get opened(): number {
    return this.#sockets.length;
  }

  get stillOpen(): number {
    return this.#sockets.filter(({ destroyed }) => !destroyed).length;
  }

  dropAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async pass(time_ms: number, load?: Load): Promise<void> {
    const { clock } = this;
    if (load === undefined) return clock.pass(time_ms);
    const end_ms = clock.now_ms() + time_ms;
    while (clock.now_ms() < end_ms) {
      await timers.setImmediate();
      this.#busy_ms += load.work_ms;
      clock.stall(load.work_ms);
      if (load.idle_ms > 0) await clock.pass(load.idle_ms);
    }
  }

  #dial({ host, signal }: Target): Duplex {
    const { clock, servers } = this;
    const round_trip_ms = servers.round_trips_ms[this.addresses.indexOf(`${host}:4222`)] ?? Infinity;
    const send = (text: string | null, delay_ms = round_trip_ms): void => {
      clock.setTimeout(() => {
        socket.bytesRead++;
        socket.push(text);
      }, delay_ms);
    };
    const stream = new Duplex({
      signal,
      read: () => undefined,
      write: (bytes: Buffer, _, done) => {
        for (const line of bytes.toString().split('\r\n')) this.#receive(line, send);
        done();
      },
      final: (done) => {
        send(null, servers.isProxied === true ? 0 : round_trip_ms);
        done();
      },
    });
    const socket = Object.assign(stream, { bytesRead: 0, unref: () => stream });
    const info = { server_id: host, version: '2.15.3', headers: true, max_payload: 1024, connect_urls: this.addresses };
    clock.setTimeout(() => socket.emit('connect'), round_trip_ms);
    send(`INFO ${JSON.stringify({ ...info, ...servers.info })}\r\n`, 2 * round_trip_ms);
    this.#sockets.push(socket);
    return socket;
  }

  #receive(line: string, send: (text: string) => void): void {
    const [verb, subject = '', next = ''] = line.split(' ');
    if (verb === 'PING') send('PONG\r\n');
    if (verb === 'SUB')
      this.#subscriptions.add((published) => {
        if (published.startsWith(subject.replace(/[*>]$/, ''))) send(`MSG ${published} ${next} 0\r\n\r\n`);
      });
    if (verb === 'PUB' || verb === 'HPUB')
      for (const deliver of this.#subscriptions) deliver(next.startsWith('_INBOX') ? next : subject);
  }
}

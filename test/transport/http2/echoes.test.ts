/** A client that keeps the rules has messages echoed on many streams. It reads and opens windows late, and cancels. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { Code, DEFAULT_WINDOW, resetFrame, Setting, Type, windowFrame } from '../../../transport/http2/frames.js';
import { turn } from '../../client/manual-clock.js';
import { bySize } from '../../size.js';
import { forSeeds } from '../../support/seeds.js';
import { type Begun, fixture } from './fixture.js';
import { data, message, open, PING, settings, times } from './wire.js';

interface Echo {
  readonly id: number;
  readonly begun: Begun;
  readonly messages: readonly Buffer[];
  readonly whole: Buffer;
  sent_bytes: number;
  granted_bytes: number;
  isPaused: boolean;
}

const totalOf = (parts: readonly Buffer[], head_bytes = 0): number =>
  parts.reduce((sum, { length }) => sum + head_bytes + length, 0);
const HEAD_BYTES = 5;

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const { connect, begun, errors } = fixture({ granted_bytes_max: 200_000 });
  const client = connect();
  const windows = { initial: DEFAULT_WINDOW, connection: DEFAULT_WINDOW };
  const generosity = chance.pick([100, Infinity]);
  const echoes = new Set<Echo>();
  /** How many frames each cancelled stream had got. */
  const cancelled = new Map<number, number>();
  const push = (bytes: Buffer): void => void client.socket.push(bytes);
  const received = (id: number): number => totalOf(client.payloads(Type.DATA, id));
  const framesOf = (id: number): number => client.frames.filter((frame) => frame.id === id).length;

  const begin = async (): Promise<void> => {
    const id = 2 * begun.length + 1;
    const messages = times(chance.below(1, 6), (n) =>
      Buffer.alloc(chance.pick([3, 9_000, 30_000, 30_000, 140_000]), `${id} ${n}`),
    );
    const whole = Buffer.concat(messages.map((each) => message(each)));
    await client.send(open(id, 'Chat'));
    const call = begun.at(-1) ?? assert.fail();
    echoes.add({ id, begun: call, messages, whole, sent_bytes: 0, granted_bytes: 0, isPaused: false });
  };
  const upload = (echo: Echo, bytes_max: number): void => {
    const to = Math.min(echo.whole.length, echo.sent_bytes + bytes_max, DEFAULT_WINDOW + client.granted(echo.id));
    if (to > echo.sent_bytes) push(data(echo.id, echo.whole.subarray(echo.sent_bytes, to)));
    echo.sent_bytes = to;
  };
  const setPaused = (echo: Echo, isPaused: boolean): void => {
    echo.isPaused = isPaused;
    if (isPaused) echo.begun.call.pause();
    else echo.begun.call.resume();
  };
  const widenStream = (echo: Echo, bytes: number): void => {
    echo.granted_bytes += bytes;
    push(windowFrame(echo.id, bytes));
  };
  const widenConnection = (bytes: number): void => {
    windows.connection += bytes;
    push(windowFrame(0, bytes));
  };
  const cancel = async (echo: Echo): Promise<void> => {
    await settle();
    echoes.delete(echo);
    cancelled.set(echo.id, framesOf(echo.id));
    await client.send(resetFrame(echo.id, Code.CANCEL));
  };
  /** Lets the server do all that it can, and checks that it has. */
  const settle = async (): Promise<void> => {
    await client.readAgain();
    await turn();
    await client.send();
    const left = windows.connection - totalOf(client.frames.flatMap((f) => (f.type === Type.DATA ? [f.payload] : [])));
    assert.ok(left >= 0, "the connection's window is kept");
    for (const { id, begun: call, messages, sent_bytes, granted_bytes, isPaused } of echoes) {
      const due = Math.min(totalOf(call.messages, HEAD_BYTES), windows.initial + granted_bytes);
      assert.ok(left === 0 ? received(id) <= due : received(id) === due, 'all is sent that the windows allow');
      const next_bytes = totalOf(messages.slice(0, call.messages.length + 1), HEAD_BYTES);
      const isDelivered = call.messages.length === messages.length || sent_bytes < next_bytes;
      assert.ok(isPaused || isDelivered, 'a message that has arrived is delivered');
    }
    for (const [id, count] of cancelled) assert.equal(framesOf(id), count, 'nothing is sent on a cancelled stream');
  };

  const whileNotReading = async (act: () => void): Promise<void> => {
    client.isReading = false;
    await client.send(PING);
    act();
    await client.send();
    await settle();
  };

  for (let step = 0; step < 120; step++) {
    if (echoes.size < 4) await begin();
    const echo = chance.pick([...echoes]);
    const amount = chance.pick([1, 5_000, 70_000, 70_000]);
    const actions: (() => unknown)[] = [
      ...times(6, () => () => upload(echo, amount)),
      () => setPaused(echo, true),
      () => setPaused(echo, false),
      () => (setPaused(echo, false), upload(echo, amount)),
      () => widenStream(echo, amount),
      () => widenConnection(Math.min(amount, generosity)),
      () => whileNotReading(() => widenConnection(Math.min(amount, generosity))),
      () => whileNotReading(() => widenStream(echo, amount)),
      () => echo.begun.messages.length === echo.messages.length && echo.begun.call.end(),
      () => push(settings(Setting.INITIAL_WINDOW_SIZE, (windows.initial += 100))),
      () => ((client.isReading = false), client.send(PING)),
      () => chance.happens(0.5) && cancel(echo),
      () => client.send(),
      settle,
      settle,
    ];
    await chance.pick(actions)();
  }
  widenConnection(2 ** 30);
  for (const echo of echoes) setPaused(echo, false);
  for (const echo of echoes) widenStream(echo, 2 ** 30);
  for (let round = 0; round < 40 && [...echoes].some(({ id, whole }) => received(id) < whole.length); round++) {
    for (const echo of echoes) upload(echo, Infinity);
    await settle();
  }
  for (const { id, whole } of echoes) assert.ok(client.body(id).equals(whole), `stream ${id} is echoed in full`);
  assert.deepEqual(errors, []);
  client.socket.destroy();
}

test('every message arrives whole and in order, as soon as the windows allow', () =>
  forSeeds(bySize(40, 200), runSeed));

/** Each bound of an HTTP/2 connection. The large ones are lowered, so that reaching them is cheap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { http2Limits } from '../../../transport/http2/limits.js';
import {
  Code,
  encodeFrame,
  Flag,
  PREFACE,
  resetFrame,
  Setting,
  Type,
  windowFrame,
} from '../../../transport/http2/frames.js';
import { Status } from '../../../transport/grpc/status.js';
import { fixture, GREETING, NOTHING_HELD } from './fixture.js';
import {
  blockOf,
  call,
  data,
  headers,
  indexed,
  last,
  message,
  NEWEST_ENTRY,
  open,
  PING,
  settings,
  times,
} from './wire.js';

const WIDE = [settings(Setting.INITIAL_WINDOW_SIZE, 2 ** 30), windowFrame(0, 2 ** 30)];
const SHUT = settings(Setting.INITIAL_WINDOW_SIZE, 0);
const LARGE = message(Buffer.alloc(200_000));
/** Makes the server hold 32 KiB. */
const unfinished = (id: number): Buffer[] => [open(id, 'Echo'), data(id, LARGE.subarray(0, 30_000))];

/** These only pace the work. Nothing fails at them, so the manual leaves them out. */
const TUNING = new Set([
  ...['handshakes_per_turn', 'read_slice_ms', 'read_total_ms', 'aborts_per_turn', 'control_frames_max'],
  ...['write_bytes_max', 'unsent_stream_bytes_max', 'unsent_bytes_max', 'shutdown_ping_ms', 'linger_ms', 'sweep_ms'],
]);

test('transport/http2/README.md has each bound with its value', () => {
  const page = readFileSync(new URL('../../../../transport/http2/README.md', import.meta.url), 'utf8');
  const units: Record<string, number> = { KiB: 2 ** 10, MiB: 2 ** 20, s: 1_000, h: 3_600_000 };
  for (const [name, value] of Object.entries(http2Limits)) {
    if (TUNING.has(name)) continue;
    const [, amount = '', unit = ''] = new RegExp(`\\| \`${name}\` \\| ([\\d,]+) (\\w*)`).exec(page) ?? [];
    assert.equal(Number(amount.replaceAll(',', '')) * (units[unit] ?? 1), value, name);
  }
});

/** New frames and waiting ones each get a slice, whose timing begins after a few reads. */
const MS_PER_TURN_MAX = 2 * http2Limits.read_total_ms + 16;
const gzipped = message(gzipSync('x'), 1);
const floods = {
  calls: times(400, (index) => call(2 * index + 1, 'Echo')),
  'compressed messages in one frame': [
    open(1, 'Chat', { 'grpc-encoding': 'gzip' }),
    data(1, Buffer.concat(times(400, () => gzipped))),
  ],
};
for (const [kind, frames] of Object.entries(floods)) {
  test(`${kind} get a slice and one write a turn`, async () => {
    const { connect, begun, clock } = fixture();
    const served = (): number => begun.flatMap(({ messages }) => messages).length;
    clock.now_ms = () => served();
    const client = connect();
    await client.send();
    for (const frame of frames) client.socket.push(frame);
    for (let turns = 1; turns <= 20; turns++) {
      assert.ok(
        served() <= MS_PER_TURN_MAX * turns && client.writes.length <= turns,
        `${served()} served in ${turns} turns`,
      );
      await new Promise(setImmediate);
    }
    await client.send();
    assert.equal(served(), 400);
  });
}

test('many connections share that slice, and take turns', async () => {
  const { connect, begun, clock } = fixture();
  clock.now_ms = () => begun.length;
  const clients = times(200, () => connect());
  await Promise.all(clients.map((client) => client.send()));
  for (const client of clients) client.socket.push(Buffer.concat([call(1, 'Echo'), call(3, 'Echo')].flat()));
  for (let turns = 1; begun.length < 400; turns++) {
    assert.ok(begun.length <= MS_PER_TURN_MAX * turns, `${begun.length} served in ${turns} turns`);
    await new Promise(setImmediate);
  }
});

test('the calls of a lost connection end 64 in a turn, and count until then', async () => {
  const { connect, begun, server } = fixture();
  const client = connect();
  await client.send(times(150, (at) => open(2 * at + 1, 'Chat')));
  await once(client.socket.destroy(), 'close');
  for (const expected of [64, 128, 150]) {
    assert.ok(server.usage().head_bytes > 0);
    assert.equal(begun.at(-1)?.call.send(PING), false);
    await new Promise(setImmediate);
    assert.equal(begun.filter(({ events }) => events.includes('closed')).length, expected);
  }
  assert.deepEqual(server.usage(), NOTHING_HELD);
});

test('calls with the same deadline end 64 in a turn', async () => {
  const { connect, begun, clock } = fixture();
  await connect().send(times(150, (at) => open(2 * at + 1, 'Chat', { 'grpc-timeout': '1m' })));
  for (const expected of [64, 128, 150]) {
    await clock.pass(1);
    assert.equal(begun.filter(({ events }) => events.includes('closed')).length, expected);
  }
});

test('resets and PINGs are not counted', async () => {
  const client = fixture().connect();
  const block = blockOf('/t/Echo');
  await client.send(
    times(3_000, (at) => [headers(2 * at + 1, block), resetFrame(2 * at + 1, Code.CANCEL), PING]).flat(),
  );
  assert.deepEqual([client.goAways(), client.payloads(Type.PING).length], [[], 3_000]);
});

for (const limits of [{ streams_max: 2 }, { head_bytes_max: 3_000 }, { head_total_bytes_max: 3_000 }]) {
  test(`a stream beyond ${Object.keys(limits)[0]} is refused and does not run`, async () => {
    const { connect, begun } = fixture(limits);
    const client = connect();
    await client.send(open(1, 'Chat'), open(3, 'Chat'), call(5, 'Echo'));
    assert.deepEqual([client.reset(5), begun.length], [Code.REFUSED_STREAM, 2]);
    await client.send(resetFrame(1, Code.CANCEL), call(7, 'Echo'));
    assert.equal(client.status(7), Status.OK);
  });
}

test('cancelled and expired calls count until their work ends', async () => {
  const { connect, begun, clock } = fixture({ calls_max: 2 });
  const client = connect();
  await client.send(call(1, 'Wait'), resetFrame(1, Code.CANCEL), call(3, 'Wait', '', { 'grpc-timeout': '1m' }));
  await clock.pass(1);
  await client.send(call(5, 'Echo'));
  assert.deepEqual([client.reset(5), begun.length], [Code.REFUSED_STREAM, 2]);
  begun[0]?.call.end();
  await client.send(call(7, 'Echo'));
  assert.equal(client.status(7), Status.OK);
});

test('a connection is not read while 1,000 control frames are unsent', async () => {
  const { connect, begun } = fixture();
  const client = connect();
  client.isReading = false;
  await client.send();
  await client.send(
    times(999, () => PING),
    call(1, 'Echo'),
    PING,
    call(3, 'Echo'),
  );
  assert.deepEqual([begun.length, client.socket.isPaused()], [1, true]);
  await client.readAgain();
  assert.deepEqual([client.payloads(Type.PING).length, client.status(3)], [1_000, Status.OK]);
});

test("DATA of a closed stream reopens the connection's window", async () => {
  const client = fixture().connect();
  await client.send(open(1, 'Unknown'));
  const before = client.granted(0);
  await client.send(data(1, Buffer.alloc(9 * 2 ** 20)));
  assert.ok(client.granted(0) - before >= 8 * 2 ** 20);
  assert.equal(client.payloads(Type.RST_STREAM, 1).length, 1);
});

test('large messages get the window that they need, in order', async () => {
  const client = fixture({ granted_bytes_max: 300_000 }).connect();
  const needed = LARGE.length - 65_535;
  const granted = (): number[] => [1, 3, 5].map((id) => client.granted(id));
  await client.send([1, 3, 5].flatMap(unfinished));
  assert.deepEqual(granted(), [needed, 0, 0]);
  await client.send(last(1, LARGE.subarray(30_000)));
  assert.deepEqual(granted(), [needed, needed, 0]);
  await client.send(resetFrame(3, Code.CANCEL));
  assert.equal(client.granted(5), needed);
});

test('a paused stream gets no window, and is reset if it sends beyond it', async () => {
  const client = fixture().connect();
  await client.send(open(1, 'Pause'), data(1, Buffer.alloc(65_535)));
  assert.deepEqual([client.granted(1), client.reset(1)], [0, undefined]);
  await client.send(data(1, Buffer.of(0)));
  assert.equal(client.reset(1), Code.FLOW_CONTROL_ERROR);
});

test('an unfinished message beyond the bound of its connection, or of all, is refused', async () => {
  const { connect, begun } = fixture({ unfinished_bytes_max: 70_000, unfinished_total_bytes_max: 100_000 });
  const [first, second] = [connect(), connect()];
  await first.send([1, 3, 5].flatMap(unfinished));
  await second.send([1, 3].flatMap(unfinished), call(5, 'Echo', 'x'.repeat(10_000)));
  assert.deepEqual([first.reset(3), first.reset(5)], [undefined, Code.REFUSED_STREAM]);
  assert.deepEqual([second.reset(1), second.reset(3)], [undefined, Code.REFUSED_STREAM]);
  assert.deepEqual([begun.length, second.status(5)], [1, Status.OK]);
});

test('a stream that has acted is ended at that bound, but never refused', async () => {
  const client = fixture({ unfinished_bytes_max: 1_000 }).connect();
  const acted = (id: number): Buffer[] => [data(id, message('acted')), data(id, LARGE.subarray(0, 2_000))];
  await client.send(open(1, 'Chat'), acted(1), open(3, 'Pause'), acted(3));
  assert.deepEqual([client.status(1), client.reset(1)], [Status.ResourceExhausted, Code.NO_ERROR]);
  assert.equal(client.reset(3), Code.ENHANCE_YOUR_CALM);
  await client.send(encodeFrame(Type.HEADERS, 0, 5, Buffer.alloc(2_000)));
  assert.deepEqual(client.goAways(), [[3, Code.ENHANCE_YOUR_CALM]]);
});

test('streams send 16 KiB in turn, after control frames, and 256 KiB into the socket', async () => {
  const client = fixture().connect();
  client.isReading = false;
  await client.send(WIDE, call(1, 'Bytes', '500000'), call(3, 'Bytes', '500000'));
  assert.ok(client.socket.writableLength > 2 ** 17 && client.socket.writableLength <= 2 ** 18);
  const before = client.frames.length;
  await client.send(PING);
  await client.readAgain();
  assert.equal(client.frames[before]?.type, Type.PING);
  const sent = client.frames.filter(({ type }) => type === Type.DATA).map(({ id, payload }) => [id, payload.length]);
  assert.deepEqual(
    sent.slice(0, 60),
    times(60, (index) => [index % 2 ? 3 : 1, 16_384]),
  );
});

test("the client's windows are kept, also negative ones; errors need none", async () => {
  const client = fixture().connect();
  const steps: [Buffer[], number][] = [
    [[settings(Setting.INITIAL_WINDOW_SIZE, 10), call(1, 'Bytes', '100000')], 10],
    [[SHUT, windowFrame(1, 11)], 11],
    [[settings(Setting.INITIAL_WINDOW_SIZE, 200_000)], 65_535],
    [[windowFrame(0, 5), call(3, 'Unknown')], 65_540],
  ];
  for (const [frames, bytes] of steps) {
    await client.send(frames);
    assert.equal(client.body(1).length, bytes);
  }
  assert.equal(client.status(3), Status.Unimplemented);
});

test('senders pause at the unsent bytes of their stream or connection, until their own have left', async () => {
  const { connect, begun } = fixture({ unsent_bytes_max: 400_000 });
  const client = connect();
  await client.send(WIDE, SHUT, open(1, 'Chat'), open(3, 'Chat'));
  const taken = [0, 0, 0, 1, 1].map((index) => begun[index]?.call.send(Buffer.alloc(90_000)));
  assert.deepEqual(taken, [true, true, false, true, false]);
  await client.send(windowFrame(3, 200_000));
  assert.deepEqual(
    begun.map(({ events }) => events),
    [[], ['drained']],
  );
});

test('beyond the unsent bytes of all connections, the answer that has stood still the longest goes', async () => {
  const { connect, clock } = fixture({ unsent_total_bytes_max: 300_000 });
  const [reading, stalled] = [connect(), connect()];
  await stalled.send(SHUT, call(1, 'Bytes', '150000'));
  await clock.pass(2_000);
  await reading.send(WIDE, call(1, 'Bytes', '200000'));
  assert.deepEqual([stalled.reset(1), reading.status(1)], [Code.INTERNAL_ERROR, Status.OK]);
});

test('an answer or message that stands still for 60 s is given up; slow ones and open streams stay', async () => {
  const { connect, clock } = fixture();
  const client = connect();
  const reset = (): number[] => [1, 3, 5, 7, 9, 11].filter((id) => client.reset(id) === Code.INTERNAL_ERROR);
  await client.send(
    SHUT,
    call(1, 'Echo'),
    call(3, 'Echo'),
    unfinished(5),
    unfinished(7),
    call(9, 'Chat'),
    call(11, 'Wait'),
  );
  await clock.pass(60_000);
  assert.deepEqual(reset(), []);
  await client.send(windowFrame(3, 1), data(7, Buffer.of(0)));
  await clock.pass(2_000);
  assert.deepEqual(reset(), [1, 5]);
});

test('an idle connection gets a PING after 2 h, and has 20 s to answer', async () => {
  const { connect, clock } = fixture({ sweep_ms: 10_000 });
  const [alive, gone] = [connect(), connect()];
  await clock.pass(7_199_999);
  assert.deepEqual(alive.payloads(Type.PING), []);
  await clock.pass(20_000);
  await alive.send(encodeFrame(Type.PING, Flag.ACK, 0, alive.payloads(Type.PING)[0]));
  assert.ok(!gone.socket.destroyed);
  await clock.pass(1);
  assert.deepEqual([alive.socket.writable, gone.socket.destroyed], [true, true]);
});

test('a header list may have 64 KiB and 32 frames', async () => {
  const client = fixture().connect();
  const block = blockOf('/t/Echo');
  const long = (id: number, count: number): Buffer =>
    headers(id, block, indexed('x', 'y'.repeat(991)), ...times(count - 1, () => NEWEST_ENTRY));
  const split = (id: number, count: number): Buffer[] => [
    ...times(count - 1, (index) => encodeFrame(index === 0 ? Type.HEADERS : Type.CONTINUATION, 0, id)),
    encodeFrame(Type.CONTINUATION, Flag.END_HEADERS, id, block),
  ];
  await client.send(
    long(1, 63),
    long(3, 64),
    split(5, 32),
    [1, 3, 5].map((id) => last(id, message(''))),
  );
  assert.deepEqual(
    [1, 3, 5].map((id) => client.field(id, ':status')),
    ['200', '431', '200'],
  );
  await client.send(split(7, 33));
  assert.deepEqual(client.goAways(), [[5, Code.ENHANCE_YOUR_CALM]]);
});

test('a preface or header block may take 10 s', async () => {
  const { connect, clock, server } = fixture();
  const begins = [encodeFrame(Type.HEADERS, 0, 1, NEWEST_ENTRY), open(1, 'Echo').subarray(0, 12)];
  const clients = [PREFACE, ...begins.map((bytes) => Buffer.concat([GREETING, bytes]))].map((bytes) => connect(bytes));
  await clock.pass(10_000);
  assert.ok(clients.every(({ socket }) => socket.writable));
  await clients[1]?.send(encodeFrame(Type.CONTINUATION, 0, 1, NEWEST_ENTRY));
  await clock.pass(3_000);
  assert.deepEqual(server.usage(), NOTHING_HELD);
});

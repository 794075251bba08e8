/** gRPC on HTTP/2: statuses, metadata, deadlines, compression and streams. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Code, EMPTY, Flag, resetFrame, Type } from '../../../transport/http2/frames.js';
import { Status } from '../../../transport/grpc/status.js';
import { makeRandom } from '../../store/random-operations.js';
import { fixture, MESSAGE_BYTES_MAX } from './fixture.js';
import { call, data, last, message, open, times } from './wire.js';

test("a wrong call is answered with grpc-go's error in one frame, and does not run", async () => {
  const gzip = { 'grpc-encoding': 'gzip' };
  const fine = message('x');
  const wrong: [Record<string, string>, Buffer, number, RegExp][] = [
    [{ ':path': '/t/No' }, fine, Status.Unimplemented, /^unknown method No for service t$/],
    [{ ':path': '/u/No' }, fine, Status.Unimplemented, /^unknown service u$/],
    [{ ':path': 't/Echo' }, fine, Status.Unimplemented, /^malformed method name: "t\/Echo"$/],
    [{ ':method': 'GET' }, fine, Status.Internal, /should be POST/],
    [{ 'grpc-timeout': '-5S' }, fine, Status.Internal, /malformed grpc-timeout/],
    [{ 'grpc-timeout': 'S' }, fine, Status.Internal, /malformed grpc-timeout/],
    [{ 'grpc-timeout': '0n' }, fine, Status.DeadlineExceeded, /deadline exceeded/],
    [{ 'x-bin': '!' }, fine, Status.Internal, /malformed binary metadata/],
    [{ 'grpc-encoding': 'zstd' }, fine, Status.Unimplemented, /Decompressor is not installed/],
    [{}, Buffer.of(0, 0, 32, 0, 1), Status.ResourceExhausted, /larger than max \(2097153 vs. 2097152\)/],
    [gzip, message(gzipSync(Buffer.alloc(MESSAGE_BYTES_MAX + 1)), 1), Status.ResourceExhausted, /after decompression/],
    [gzip, message('no gzip', 1), Status.Internal, /failed to decompress/],
    [{}, message('x', 1), Status.Internal, /compressed flag set/],
    [{}, message('x', 2), Status.Internal, /payload format 2/],
    [{}, fine.subarray(0, 5), Status.Internal, /unexpected EOF/],
    [{}, EMPTY, Status.Internal, /no request message/],
    [{}, Buffer.concat([fine, fine]), Status.Internal, /multiple request messages/],
  ];
  for (const [fields, body, code, text] of wrong) {
    const { connect, begun, errors } = fixture();
    const client = connect();
    await client.send(open(1, 'Echo', fields), last(1, body));
    assert.match(client.field(1, 'grpc-message') ?? '', text);
    const sent = client.frames.filter(({ id }) => id === 1).map(({ type, flags }) => [type, flags]);
    assert.deepEqual(sent, [[Type.HEADERS, Flag.END_HEADERS | Flag.END_STREAM]]);
    assert.deepEqual([client.status(1), begun, errors], [code, [], []]);
  }
});

test('a method that throws ends only its call', async () => {
  const { connect, errors } = fixture({ calls_max: 1 });
  const client = connect();
  await client.send(call(1, 'Throw'), call(3, 'Echo'));
  assert.deepEqual([client.status(1), client.status(3), errors.length], [Status.Internal, Status.OK, 1]);
});

test('a status follows the messages; its text is escaped, and cut to fit 4 KiB', async () => {
  const { connect, begun } = fixture();
  const client = connect();
  await client.send(call(1, 'Feed', 'go', { 'x-bin': 'AP8' }), call(3, 'Wait'));
  const { call: feed, events } = begun[0] ?? assert.fail();
  assert.equal(feed.metadata('x-bin'), 'AP8');
  feed.sendParts([Buffer.from('a'), EMPTY, Buffer.from('b')]);
  feed.end({ code: Status.Aborted, message: `5%\n${'€'.repeat(5_000)}` });
  feed.send(Buffer.from('too late'));
  begun[1]?.call.end({ code: Status.Unimplemented, message: ' '.repeat(5_000) });
  await client.send();
  assert.deepEqual([client.body(1), events, feed.signal.aborted], [message('ab'), ['closed'], false]);
  assert.match(decodeURIComponent(client.field(1, 'grpc-message') ?? ''), /^5%\n€{400,450}$/);
  assert.match(client.field(3, 'grpc-message') ?? '', /^%20 +%20$/);
});

test('a call is counted once, with the status that its client saw', async () => {
  const { connect, begun, clock, meters } = fixture();
  const client = connect();
  await client.send(call(1, 'Wait', 'abc'), call(3, 'Wait', 'd'), call(5, 'Wait', '', { 'grpc-timeout': '1S' }));
  await client.send(resetFrame(3, Code.CANCEL));
  await clock.pass(1_000);
  for (const each of begun) {
    each.call.send(Buffer.from('ok'));
    each.call.end();
  }
  const { started, handled, took_s, ...traffic } = meters.find(({ path }) => path === '/t/Wait') ?? assert.fail();
  assert.deepEqual([started, took_s.sum], [3, 2]);
  for (const code of [Status.OK, Status.Canceled, Status.DeadlineExceeded]) assert.equal(handled[code], 1);
  assert.deepEqual([traffic.received, traffic.received_bytes, traffic.sent, traffic.sent_bytes], [3, 4, 1, 2]);
});

test('each call ends at its own deadline', async () => {
  const { connect, begun, clock } = fixture();
  const random = makeRandom(3);
  const seconds = times(150, () => 1 + random(20));
  const client = connect();
  await client.send(seconds.map((each, at) => call(2 * at + 1, 'Wait', '', { 'grpc-timeout': `${each}S` })));
  // A method may take its signal before the deadline, or only after it.
  const early = begun.map(({ call }) => (random(2) === 0 ? call.signal : undefined));
  for (let at = 0; at < seconds.length; at += 3) begun[at]?.call.end();
  for (let now = 1; now <= 20; now++) {
    await clock.pass(1_000);
    assert.deepEqual(
      early.map((signal) => signal?.aborted),
      seconds.map((each, at) => early[at] && at % 3 !== 0 && each <= now),
    );
  }
  assert.deepEqual(
    begun.map(({ call }) => call.signal.aborted),
    seconds.map((_, at) => at % 3 !== 0),
  );
  assert.equal(client.status(3), Status.DeadlineExceeded);
});

test('deadlines may have any length, and calls share one timer', async (t) => {
  const { connect, begun, clock } = fixture();
  const client = connect();
  const timers = t.mock.method(clock, 'setTimeout');
  const given = ['99999999H', '2M', '123456789012m', '5000000u'];
  await client.send(given.map((each, at) => call(2 * at + 1, 'Wait', '', { 'grpc-timeout': each })));
  assert.deepEqual(
    begun.map(({ call }) => call.remaining_ms),
    [99_999_999 * 3_600_000, 120_000, 123_456_789_012, 5_000],
  );
  assert.equal(timers.mock.callCount(), 1);
});

test('a paused stream goes on in order, and may send after the client has finished', async () => {
  const { connect, begun } = fixture();
  const client = connect();
  const bytes = Buffer.concat(['a', 'b', 'c', 'd'].map((each) => message(each)));
  await client.send(open(1, 'Pause'), data(1, bytes.subarray(0, 15)), last(1, bytes.subarray(15)));
  const { call: paused, messages, events } = begun[0] ?? assert.fail();
  for (const expected of ['a', 'ab', 'abc', 'abcd']) {
    assert.deepEqual([messages.join(''), events], [expected, []]);
    paused.resume();
    await client.send();
  }
  paused.send(Buffer.from('e'));
  await client.send();
  await client.send(resetFrame(1, Code.CANCEL));
  assert.deepEqual([client.body(1), events, paused.signal.aborted], [message('e'), ['finished', 'closed'], true]);
});

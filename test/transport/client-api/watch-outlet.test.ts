/** A watch stream to our client follows the link. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultWatch } from '../../../common/api/default-requests.js';
import type { Header } from '../../../common/api/store-types.js';
import { type WatchMessage, watchResponse } from '../../../common/api/watch-types.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { revision } from '../../../common/raft-types.js';
import type { Sessions } from '../../../transport/client-api/sessions.js';
import type { RequestHandlerOptions, RequestMessage } from '../../../transport/client-api/types.js';
import { Outlets } from '../../../transport/client-api/watch/lanes.js';
import { openWatch } from '../../../transport/client-api/watch/open.js';
import type { WatchStream } from '../../../transport/ports/client-api.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { wholeOf } from '../../../transport/wire/piece-headers.js';
import type { Assembly } from '../../../transport/wire/pieces.js';
import { encodeOpening } from '../../../transport/wire/watch-requests.js';
import { decodeWatchMessage } from '../../../transport/wire/watch-responses.js';
import { manualClock } from '../../client/manual-clock.js';

const header = { cluster_id: 1n, member_id: 1n, revision: 2, raft_term: 1, raft_index: 1 } as Header;
const revisions = { create_revision: revision(2), mod_revision: revision(2), version: 1 };
const USUAL = { takesMarks: true, round_trip_ms: 80, event_bytes: 1_000_000 };

function responseOf(bytes: number) {
  const kv = { key: NUL, value: new Uint8Array(bytes), ...revisions, lease: 0n };
  return watchResponse([1], 2, { events: [{ event: { type: 'put', kv, cause: 'user' }, prev_kv: null }] });
}

const linkOf = (bytes_per_ms: number) => ({ bytes_per_ms, free_ms: 0, queue_ms: 0 });

function memberWith(bytes_per_ms: number) {
  const clock = manualClock();
  return { clock, outlets: new Outlets(clock), link: linkOf(bytes_per_ms) };
}
type Member = ReturnType<typeof memberWith>;

/** Sends events as a hub would, with heartbeats, to a client at the other end of the member's link. */
function streamOf({ clock, outlets, link }: Member, events: number, changes: Partial<typeof USUAL> = {}) {
  const { takesMarks, round_trip_ms, event_bytes } = { ...USUAL, ...changes };
  const sessions: Sessions = new Map();
  const client = { acknowledges: true, events: 0, marks: 0, silence_ms: 0, isEnded: false };
  let received_ms = clock.now_ms();
  let assembly: Assembly | undefined;
  const receive = (body: Uint8Array, headers: ReadonlyMap<string, string>, session = ''): void => {
    const joined = wholeOf({ subject: '', body, headers }, assembly);
    assembly = joined.assembly;
    if (joined.whole === undefined) return;
    client.silence_ms = Math.max(client.silence_ms, clock.now_ms() - received_ms);
    received_ms = clock.now_ms();
    if (headers.has(headerNames.mark)) {
      client.marks++;
      const returned = { ...opening, header: (name: string) => headers.get(name) ?? '' };
      if (client.acknowledges) sessions.get(session)?.receive(body, returned);
      return;
    }
    const message = decodeWatchMessage(joined.whole.body);
    client.events += message.responses.length;
    assert.equal(message.number, client.events + 1);
  };
  const announced: string[] = [headerNames.pieces, headerNames.answersHeartbeats];
  if (takesMarks) announced.push(headerNames.marks);
  const create = { ...defaultWatch({ key: NUL, range_end: EMPTY }), fragment: true };
  const opening: RequestMessage = {
    endpoint: 'watch.create',
    term: null,
    body: encodeOpening({ create, window_bytes: 8 * 2 ** 20 }, 'msgpack'),
    header: (name) => (announced.includes(name) ? 'yes' : ''),
    reply: (body, headers, session) => {
      link.free_ms = Math.max(link.free_ms, clock.now_ms()) + body.length / link.bytes_per_ms;
      link.queue_ms = Math.max(link.queue_ms, link.free_ms - clock.now_ms());
      clock.setTimeout(() => receive(body, headers, session), link.free_ms - clock.now_ms() + round_trip_ms);
      return true;
    },
  };
  let stream!: WatchStream;
  let number = 1;
  const send = (message: Partial<WatchMessage>): void => {
    client.isEnded = stream.send({ header, number, responses: [], heartbeat: null, ended: '', ...message }) === 0;
    if (client.isEnded) stream.close();
  };
  const put = (bytes: number): void => send({ number: ++number, responses: [responseOf(bytes)] });
  const sendEvents = (): void => {
    while (number <= events && !stream.isCongested) put(event_bytes);
  };
  const beat = (): void => {
    send({ heartbeat: { leader: true, behind: [] } });
    sendEvents();
    clock.setTimeout(beat, limits.watch_heartbeat_ms);
  };
  const watching = (opened: WatchStream) => {
    stream = opened;
    return { received: sendEvents, gone: () => undefined };
  };
  const adapter = { sessionName: () => 'session', maxPayload: () => 2 ** 20, unsentBytes: () => 0 };
  openWatch(
    { ...adapter, clock, handlers: { watching } } as unknown as RequestHandlerOptions,
    sessions,
    outlets,
    opening,
  );
  send({});
  beat();
  return { clock, link, outlets, client, stream, put };
}

const streamOver = (bytes_per_ms: number, events: number, changes: Partial<typeof USUAL> = {}) =>
  streamOf(memberWith(bytes_per_ms), events, changes);

async function idleStreams(member: Member, length: number) {
  const streams = Array.from({ length }, () => streamOf(member, 0));
  await member.clock.pass(100);
  return streams;
}

test('a narrow link is filled, its queue stays short, and the client keeps hearing from the member', async () => {
  const { clock, client, link } = streamOver(250, 9);
  await clock.pass(40_000);
  assert.equal(client.events, 9);
  assert.ok(link.queue_ms < 500 && client.silence_ms < 1_500, JSON.stringify(client));
});

test('a narrow link that is short is not taken for a fast one', async () => {
  const { clock, client, link } = streamOver(250, 3, { round_trip_ms: 2 });
  await clock.pass(14_000);
  assert.ok(client.events === 3 && link.queue_ms < 700, JSON.stringify(client));
});

test('a long, fast link is used', async () => {
  const { clock, client } = streamOver(125_000, 100);
  await clock.pass(2_500);
  assert.equal(client.events, 100);
});

test('a client that never acknowledges a mark gets its events', async () => {
  const { clock, client } = streamOver(10_000, 3);
  client.acknowledges = false;
  await clock.pass(4_000);
  assert.equal(client.events, 3);
});

test('a stream waits while acknowledgements are lost, and then goes on', async () => {
  const { clock, client } = streamOver(1_000, 3);
  await clock.pass(200);
  client.acknowledges = false;
  await clock.pass(5_000);
  assert.equal(client.events, 0);
  client.acknowledges = true;
  await clock.pass(6_000);
  assert.equal(client.events, 3);
});

test('a client that does not ask for marks gets none and is not held back', async () => {
  const { clock, client } = streamOver(10_000, 3, { takesMarks: false });
  await clock.pass(500);
  assert.deepEqual([client.events, client.marks], [3, 0]);
});

test('a stream holds little memory, and frees it when it closes', () => {
  const { stream, outlets } = streamOver(250, 9);
  assert.ok(outlets.queued_bytes > 0 && outlets.queued_bytes < 2_100_000);
  stream.close();
  assert.equal(outlets.queued_bytes, 0);
});

for (const held_bytes of [0, limits.watch_unsent_bytes_max]) {
  test(`many streams fill a link and keep its queue short, while others hold ${held_bytes} bytes`, async () => {
    const member = memberWith(1_250);
    member.outlets.count(held_bytes);
    const streams = await idleStreams(member, 60);
    for (const { put } of streams) put(100_000);
    await member.clock.pass(6_000);
    assert.ok(streams.every(({ client }) => client.events === 1));
    assert.ok(member.link.queue_ms < 400, `${member.link.queue_ms}`);
  });
}

test('small events and near clients do not wait for a turn', async () => {
  const member = memberWith(1_250);
  for (const { put } of await idleStreams(member, 60)) put(100_000);
  const small = streamOf(member, 0);
  const near = streamOf({ ...member, link: linkOf(1e6) }, 3, { round_trip_ms: 1 });
  await member.clock.pass(200);
  assert.equal(near.client.events, 3);
  small.put(1_000);
  await member.clock.pass(300);
  assert.equal(small.client.events, 1);
});

for (const [when, after_ms, within_ms] of [
  ['before an event', 0, 600],
  ['in the line', 100, 1_600],
] as const) {
  test(`clients that freeze ${when} do not hold up another`, async () => {
    const member = memberWith(12_500);
    const healthy = streamOf(member, 0);
    const frozen = await idleStreams(member, 60);
    for (const { put } of [...frozen, healthy]) put(100_000);
    await member.clock.pass(after_ms);
    for (const { client } of frozen) client.acknowledges = false;
    await member.clock.pass(within_ms);
    assert.equal(healthy.client.events, 1);
  });
}

test('clients with a narrow link each are served side by side', async () => {
  const member = memberWith(125);
  const streams = Array.from({ length: 30 }, () =>
    streamOf({ ...member, link: linkOf(125) }, 1, { event_bytes: 400_000 }),
  );
  await member.clock.pass(7_000);
  assert.ok(streams.every(({ client }) => client.events === 1));
});

test('a long queue ahead of the first event does not end the pacing', async () => {
  const { clock, link, outlets, put } = streamOver(1_250, 0);
  await clock.pass(100);
  link.free_ms = clock.now_ms() + 6_000;
  put(1_000_000);
  await clock.pass(5_500);
  assert.ok(outlets.queued_bytes > 900_000);
});

test('without memory, only a far stream with a large event ends', async () => {
  const member = memberWith(10_000);
  const near = streamOf(member, 0, { round_trip_ms: 1 });
  const small = streamOf(member, 0);
  const large = streamOf(member, 0);
  await member.clock.pass(100);
  member.outlets.count(limits.watch_queued_bytes_max);
  near.put(1_000_000);
  small.put(1_000);
  large.put(1_000_000);
  await member.clock.pass(500);
  assert.deepEqual([near.client.events, small.client.events, large.client.isEnded], [1, 1, true]);
  assert.equal(member.outlets.queued_bytes, limits.watch_queued_bytes_max);
});

test('a frozen client loses its stream early only when its memory is wanted', async () => {
  const { clock, client, outlets } = streamOver(1_000, 3);
  await clock.pass(200);
  client.acknowledges = false;
  await clock.pass(6_000);
  assert.equal(client.isEnded, false);
  outlets.count(limits.watch_queued_bytes_max / 2);
  await clock.pass(1_000);
  assert.equal(client.isEnded, true);
});

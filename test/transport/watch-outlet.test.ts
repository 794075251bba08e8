/** A watch stream to our client follows the link. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultWatch } from '../../common/api/default-requests.js';
import type { Header } from '../../common/api/store-types.js';
import { watchResponse } from '../../common/api/watch-types.js';
import { EMPTY, NUL } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { revision } from '../../common/raft-types.js';
import type { Sessions } from '../../transport/client-api/sessions.js';
import type { RequestHandlerOptions, RequestMessage } from '../../transport/client-api/types.js';
import { openWatch } from '../../transport/client-api/watch.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { headerNames } from '../../transport/wire/codec.js';
import { wholeOf } from '../../transport/wire/piece-headers.js';
import type { Assembly } from '../../transport/wire/pieces.js';
import { encodeOpening, encodeWatchRequest } from '../../transport/wire/watch-requests.js';
import { decodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { manualClock } from '../client/manual-clock.js';

const header = { cluster_id: 1n, member_id: 1n, revision: 2, raft_term: 1, raft_index: 1 } as Header;
const revisions = { create_revision: revision(2), mod_revision: revision(2), version: 1 };
const kv = { key: NUL, value: new Uint8Array(1_000_000), ...revisions, lease: 0n };
const MEGABYTE = watchResponse([1], 2, { events: [{ event: { type: 'put', kv, cause: 'user' }, prev_kv: null }] });
const USUAL = { held_bytes: 0, window_bytes: 8 * 2 ** 20, round_trip_ms: 80 };

/** Sends `megabytes` events as a hub would, with heartbeats, to a client at the other end of a link. */
function streamOver(bytes_per_ms: number, megabytes: number, changes: Partial<typeof USUAL> = {}) {
  const { held_bytes, window_bytes, round_trip_ms } = { ...USUAL, ...changes };
  const clock = manualClock();
  const sessions: Sessions = new Map();
  const memory = { bytes: held_bytes };
  const client = { acknowledges: true, events: 0, marks: 0, queue_ms: 0, silence_ms: 0 };
  let received_ms = clock.now_ms();
  let assembly: Assembly | undefined;
  const receive = (body: Uint8Array, headers: ReadonlyMap<string, string>, session = ''): void => {
    if (session !== '0') {
      client.marks++;
      if (client.acknowledges) sessions.get(session)?.receive(encodeWatchRequest({ type: 'end' }, 'msgpack'));
      return;
    }
    const joined = wholeOf({ subject: '', body, headers }, assembly);
    assembly = joined.assembly;
    if (joined.whole === undefined) return;
    client.silence_ms = Math.max(client.silence_ms, clock.now_ms() - received_ms);
    received_ms = clock.now_ms();
    const message = decodeWatchMessage(joined.whole.body);
    client.events += message.responses.length;
    if (message.number > 0) assert.equal(message.number, client.events + 1);
  };
  let free_ms = 0;
  const create = { ...defaultWatch({ key: NUL, range_end: EMPTY }), fragment: true };
  const opening: RequestMessage = {
    endpoint: 'watch.create',
    term: null,
    body: encodeOpening({ create, window_bytes }, 'msgpack'),
    header: (name) => (name === headerNames.pieces || name === headerNames.answersHeartbeats ? 'yes' : ''),
    reply: (body, headers, session) => {
      free_ms = Math.max(free_ms, clock.now_ms()) + body.length / bytes_per_ms;
      client.queue_ms = Math.max(client.queue_ms, free_ms - clock.now_ms());
      clock.setTimeout(() => receive(body, headers, session), free_ms - clock.now_ms() + round_trip_ms);
      return true;
    },
  };
  let stream!: WatchStream;
  let number = 1;
  const sendEvents = (): void => {
    while (number <= megabytes && !stream.isCongested)
      stream.send({ header, number: ++number, responses: [MEGABYTE], heartbeat: null, ended: '' });
  };
  const beat = (): void => {
    stream.send({ header, number, responses: [], heartbeat: { leader: true, behind: [] }, ended: '' });
    sendEvents();
    clock.setTimeout(beat, limits.watch_heartbeat_ms);
  };
  const watching = (opened: WatchStream) => {
    stream = opened;
    return { received: sendEvents, gone: () => undefined };
  };
  let names = 0;
  const adapter = { sessionName: () => String(names++), maxPayload: () => 2 ** 20, unsentBytes: () => 0 };
  openWatch(
    { ...adapter, clock, handlers: { watching } } as unknown as RequestHandlerOptions,
    sessions,
    memory,
    opening,
  );
  beat();
  return { clock, client, stream, sessions, memory };
}

test('a narrow link is filled, its queue stays short, and the client keeps hearing from the member', async () => {
  const { clock, client } = streamOver(250, 9);
  await clock.pass(40_000);
  assert.equal(client.events, 9);
  assert.ok(client.queue_ms < 500 && client.silence_ms < 1_500, JSON.stringify(client));
});

test('a narrow link that is short is not taken for a fast one', async () => {
  const { clock, client } = streamOver(250, 3, { round_trip_ms: 2 });
  await clock.pass(14_000);
  assert.ok(client.events === 3 && client.queue_ms < 700, JSON.stringify(client));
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

test('another client gets no marks', async () => {
  const { clock, client } = streamOver(10_000, 3, { window_bytes: 4_000_000 });
  await clock.pass(500);
  assert.deepEqual([client.events, client.marks], [3, 0]);
});

test('a stream holds little memory, and frees it when it closes', () => {
  const { stream, sessions, memory } = streamOver(250, 9);
  assert.ok(memory.bytes > 0 && memory.bytes < 2_100_000);
  stream.close();
  assert.deepEqual([memory.bytes, sessions.size], [0, 0]);
});

test('while other streams hold all memory, a stream takes none, and goes on', async () => {
  const held_bytes = limits.watch_unsent_bytes_max + 1;
  const { clock, client, memory } = streamOver(10_000, 3, { held_bytes });
  assert.equal(memory.bytes, held_bytes);
  await clock.pass(900);
  assert.equal(client.events, 3);
});

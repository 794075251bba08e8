/** Random frames against tight bounds, while methods act at random. HTTP2_FUZZ_ROUNDS sets the number of seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomFrames } from './random-frames.js';
import { Code, Flag, Type } from '../../../transport/http2/frames.js';
import { turn } from '../../client/manual-clock.js';
import { makeRandom } from '../../store/random-operations.js';
import { fixture, NOTHING_HELD } from './fixture.js';

const PATHS = ['Echo', 'Wait', 'Chat', 'Pause', 'Feed', 'Unknown'].map((method) => `/t/${method}`);
const TIGHT = {
  streams_max: 8,
  calls_max: 1,
  granted_bytes_max: 100_000,
  unfinished_bytes_max: 50_000,
  unsent_bytes_max: 20_000,
  unsent_total_bytes_max: 80_000,
  stall_ms: 4_000,
};

async function runSeed(seed: number): Promise<void> {
  const random = makeRandom(seed);
  const isDamaged = seed % 2 === 0;
  const next = randomFrames(random, PATHS, isDamaged ? 20 : 0);
  const { connect, server, clock, begun, errors } = fixture(TIGHT);
  const client = connect();
  for (let step = 0; step < 150 && client.socket.writable; step++) {
    const bytes = next();
    const cut = random(bytes.length);
    client.socket.push(bytes.subarray(0, cut));
    const recent = begun.at(-1 - random(3))?.call;
    const actions: (() => unknown)[] = [
      () => recent?.send(Buffer.alloc(random(50_000))),
      () => recent?.resume(),
      () => recent?.pause(),
      () => recent?.end(),
      () => (client.isReading = false),
      () => client.readAgain(),
      () => clock.pass(random(2_000)),
      () => step > 100 && server.close(5_000),
    ];
    await actions[random(2 * actions.length)]?.();
    client.socket.push(bytes.subarray(cut));
    assert.ok(server.usage().unfinished_bytes <= TIGHT.unfinished_bytes_max);
  }
  await client.readAgain();
  client.socket.destroy();
  await turn();
  for (const { call, events } of begun) {
    call.end();
    assert.equal(events.indexOf('closed'), events.length - 1, 'closed comes once, and last');
    if (isDamaged) continue;
    const id = Number(call.metadata('x-id'));
    assert.notEqual(client.reset(id), Code.REFUSED_STREAM, 'a call that has begun is not refused');
    for (const [lastId, code] of client.goAways()) assert.ok(id <= lastId && code === Code.NO_ERROR);
  }
  const ended = new Set<number>();
  for (const { type, flags, id } of client.frames) {
    const isResponse = type === Type.DATA || type === Type.HEADERS;
    assert.ok(!(isResponse && ended.has(id)), 'nothing is sent on an ended stream');
    if (type === Type.RST_STREAM || (isResponse && flags & Flag.END_STREAM)) ended.add(id);
  }
  assert.deepEqual([errors, server.usage()], [[], NOTHING_HELD]);
}

test('random frames cause no exception, no leak, and no refusal of a call that has begun', async () => {
  for (let seed = 1; seed <= Number(process.env.HTTP2_FUZZ_ROUNDS ?? 100); seed++) {
    await runSeed(seed).catch((error: Error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
});

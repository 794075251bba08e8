/** The answers of a batch, the turns of the event loop and the sending of large answers come in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { concatBytes, EMPTY } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import { type ClusterId, memberId, revision } from '../../../common/raft-types.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { BatchResponses } from '../../../transport/client-api/batch-responses.js';
import type { LargeAnswer } from '../../../transport/client-api/large-responses.js';
import type { Outbound } from '../../../transport/client-api/responses.js';
import type { RequestMessage } from '../../../transport/client-api/types.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { decodeBatchAnswers } from '../../../transport/wire/batch.js';
import { encodeInSlices } from '../../../transport/wire/sliced-encoding.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';
import { collectingInto } from './collecting-handlers.js';

const header = { cluster_id: 1n as ClusterId, member_id: memberId(2n), revision: 3, raft_term: 4, raft_index: 5 };
const MAX_PAYLOAD = 2 ** 20;

const answers = [1, 5_000, 5_000, 300_000, 300_000].map((bytes): Answer => {
  const kv = { key: EMPTY, create_revision: 1, mod_revision: 1, version: 1, value: new Uint8Array(bytes), lease: 0n };
  const body = { revision: revision(3), kvs: [kv], more: false, count: 1 };
  return { ok: true, header, result: { op: 'kv.range', body } };
});

function encoded({ body }: LargeAnswer): Uint8Array {
  if (body instanceof Uint8Array) return body;
  const slices = encodeInSlices(body, 'msgpack', MAX_PAYLOAD, Infinity);
  for (;;) {
    const step = slices.next();
    if (step.done === true) return concatBytes(step.value?.parts ?? []);
  }
}

function runSeed(seed: number): void {
  const chance = createChance(seed);
  const numbers = Array.from({ length: chance.below(1, 6) }, (_, number) => number);
  const unanswered = new Set(numbers);
  let isDone = false;
  const reply = (body: Uint8Array): boolean => {
    assert.ok(!isDone, 'nothing follows the last message');
    const message = decodeBatchAnswers(body, () => 'kv.range');
    for (const { number } of message.answers) assert.ok(unanswered.delete(number), 'a request is answered once');
    isDone = message.done;
    return true;
  };
  const turns: (() => void)[] = [];
  const sendings: (() => void)[] = [];
  const send = (answer: LargeAnswer): void => {
    if (answer.body instanceof Uint8Array || chance.happens(0.8)) reply(encoded(answer));
    else answer.refuse(errorOf('RequestTooManyRequests'));
    answer.ended();
  };
  const outbound: Outbound = {
    clock: only<Clock>({ soon: (run) => void turns.push(run), now_ms: () => 0, wall_ms: () => 0 }),
    handlers: collectingInto([]),
    maxPayload: () => MAX_PAYLOAD,
    unsentBytes: () => 0,
    large: only<Outbound['large']>({
      admitUnpaced: () => chance.happens(0.3),
      send: (answer) => void sendings.push(() => send(answer)),
    }),
    notices: only<Outbound['notices']>({ delete: () => undefined }),
  };
  const message: RequestMessage = { endpoint: 'batch', term: null, body: EMPTY, header: () => '', reply };
  const batch = new BatchResponses(message, 'msgpack', numbers.length, new Map(), outbound);
  const arrivals = numbers.map((number) => () => batch.add({ number, answer: chance.pick(answers) }));

  const queues = [arrivals, turns, sendings];
  while (queues.some(({ length }) => length > 0)) chance.pick(queues).shift()?.();
  assert.deepEqual([isDone, [...unanswered]], [true, []]);
}

test('each request is answered once, and the batch ends with its last answer', () => forSeeds(150, runSeed));

/** Requests in pieces at the request handler: lost pieces, bounds, and the term that they belong to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText, toText } from '../../../common/base/bytes.js';
import { term } from '../../../common/raft-types.js';
import { largeRequestBounds } from '../../../transport/client-api/large-requests.js';
import { RequestHandler } from '../../../transport/client-api/request-handler.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { partsOf, pieceHeaders } from '../../../transport/wire/piece-headers.js';
import { manualClock } from '../../client/manual-clock.js';
import { collectingInto, idleQueue } from './collecting-handlers.js';

const MiB = 1024 * 1024;
const put = fromText('{"key":"k","value":"0123456789"}');

function openHandler() {
  const pending: PendingRequest[] = [];
  const clock = manualClock();
  let sessions = 0;
  const handler = new RequestHandler({
    queue: idleQueue(),
    handlers: collectingInto(pending),
    clock,
    sessionName: () => String(++sessions),
    request_bytes_max: 32 * MiB,
    maxPayload: () => MiB,
    unsentBytes: () => 0,
  });
  /** What `send` was answered at once. */
  const answerTo = (send: (reply: (body: Uint8Array) => boolean) => void): string => {
    const answers: string[] = [];
    send((body) => answers.push(Buffer.from(body).toString()) > 0);
    return answers.join();
  };
  const announce = (bytes: number) => {
    const header = (name: string) => (name === headerNames.requestBytes ? String(bytes) : '');
    const body = fromText('{}');
    const answer = answerTo((reply) => handler.receive({ endpoint: 'kv.put', term: term(7), body, header, reply }));
    const session = String(sessions);
    const send = (number: number, total: number, piece: Uint8Array = new Uint8Array(1)): string => {
      const headers = pieceHeaders(number, total, piece);
      const ofPiece = (name: string) => headers.get(name) ?? '';
      return answerTo((reply) => handler.receiveAtSession(session, { body: piece, header: ofPiece, reply }));
    };
    return { answer, send };
  };
  return { pending, clock, announce };
}

test('[safety] a request is handled once, after its last piece, in the term of its announcement', () => {
  const { pending, announce } = openHandler();
  const { send } = announce(put.length);
  const pieces = partsOf(put, 12);
  for (const [index, piece] of pieces.entries()) {
    assert.equal(pending.length, 0);
    assert.equal(send(index + 1, 3, piece), index < 2 ? '{}' : '');
  }
  assert.deepEqual(
    pending.map(({ term: its, request }) => [its, request.op === 'kv.put' && toText(request.body.value)]),
    [[7, '0123456789']],
  );
});

test('[safety] a piece that is repeated after the last gets no answer, and the request is not handled again', () => {
  const { pending, announce } = openHandler();
  const { send } = announce(put.length);
  const pieces = partsOf(put, 12);
  const sendAll = () => pieces.map((piece, index) => send(index + 1, 3, piece));
  sendAll();
  assert.deepEqual(sendAll(), ['', '', '']);
  assert.equal(pending.length, 1);
});

test('a lost piece, or more bytes than announced, fail the request at once', () => {
  const { pending, announce } = openHandler();
  const { send } = announce(put.length);
  send(1, 3);
  assert.match(send(3, 3), /Unavailable.*piece 3 of 3 out of order/);
  assert.match(announce(10).send(1, 1, put), /exceed 10 bytes/);
  assert.match(announce(1024 * MiB).answer, /request is too large/);
  assert.equal(pending.length, 0);
});

test('incomplete requests are bounded in time, number and bytes; the one that waited the longest goes', async () => {
  const { clock, announce } = openHandler();
  const idle = announce(2);
  await clock.pass(largeRequestBounds.idle_ms + 1);
  assert.match(idle.send(1, 2), /no longer kept/);

  const [first, second] = Array.from({ length: largeRequestBounds.count_max + 1 }, () => announce(2));
  assert.match(first?.send(1, 2) ?? '', /no longer kept/);
  assert.equal(second?.send(1, 2), '{}');

  const piece = new Uint8Array(32 * MiB);
  const large = Array.from({ length: largeRequestBounds.bytes_max / piece.length + 1 }, () => announce(64 * MiB));
  for (const { send } of large) send(1, 3, piece);
  assert.match(large[0]?.send(2, 3) ?? '', /no longer kept/);
  assert.equal(large.at(-1)?.send(2, 3), '{}');
});

/**
 * The request handler and the clients' link under seeded requests of all sizes, with repeated pieces, a full queue, and
 * clients that stall or leave. A client that stays gets each answer once, and in the end nothing is held.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QuorateError } from '../../../common/api/errors.js';
import { EMPTY, fromText, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { RequestQueue } from '../../../common/overload/request-queue.js';
import { type ClusterId, memberId, revision } from '../../../common/raft-types.js';
import { BaseLink } from '../../../transport/base-link.js';
import { RequestHandler } from '../../../transport/client-api/request-handler.js';
import type { SessionMessage } from '../../../transport/client-api/types.js';
import { createMessageBudgets, type HeldMessages } from '../../../transport/held-messages.js';
import type { Answer, PendingRequest, Request } from '../../../transport/ports/client-api.js';
import { LinkError, type LinkMessage } from '../../../transport/ports/link.js';
import type { Endpoint } from '../../../transport/subjects.js';
import { decodeBatchAnswers, encodeBatch } from '../../../transport/wire/batch.js';
import { DECLINED, decodeAnswer, encodeRequest, headerNames, NO_HEADERS } from '../../../transport/wire/codec.js';
import { acknowledgement, partsOf, pieceHeaders, pieceNumbering } from '../../../transport/wire/piece-headers.js';
import { manualClock } from '../../client/manual-clock.js';
import { rangeRequest, txnRequest } from '../../store/kv-steps.js';
import { makeRandom, oneOf, type Random } from '../../store/random-operations.js';
import { setLimits } from '../../support/limits.js';
import { collectingInto } from './collecting-handlers.js';

const KiB = 1024;
const TIMEOUT_MS = 20_000;
const SESSION = 'session.';
const header = { cluster_id: 1n as ClusterId, member_id: memberId(2n), revision: 3, raft_term: 4, raft_index: 5 };
/** As pairs, and the bytes of each value. The largest comes in hundreds of pieces. */
const SIZES = ['1x1', '1x1', '1x1', '1x5000', '1x40000', '1x300000', '1200x1', '2x300000'];

const readOf = (size: string): Request => ({ op: 'kv.range', body: rangeRequest(size) });
const keyOf = ({ op, body }: Request): string => (op === 'kv.range' && toText(body.key)) || '1x1';

function answerTo(size: string): Answer {
  const [count = 0, bytes = 0] = size.split('x').map(Number);
  const value = new Uint8Array(bytes);
  const kv = { key: fromText(size), create_revision: 1, mod_revision: 1, version: 1, value, lease: 0n };
  const body = { revision: revision(3), kvs: Array<typeof kv>(count).fill(kv), more: false, count };
  return { ok: true, header, result: { op: 'kv.range', body } };
}

/** The size of an answer, or `refused` if the member had no room for the request. */
function outcomeOf(answer: Answer): string {
  if (!answer.ok) return /too many requests/.test(answer.error.message) ? 'refused' : answer.error.message;
  if (!('result' in answer) || answer.result.op !== 'kv.range') return 'truncated';
  const { kvs } = answer.result.body;
  return `${kvs.length}x${kvs[0]?.value.length}`;
}

function openMember(random: Random) {
  const clock = manualClock();
  const budgets = createMessageBudgets(1_024 * KiB);
  const load = { isHeavy: false, busy_ms: 0 };
  const max_payload = oneOf(random, [4 * KiB, 32 * KiB, 1_024 * KiB]);
  const serve = ({ request, answer }: PendingRequest): void => {
    if (load.isHeavy) load.busy_ms += limits.client_slice_ms;
    const respond = () => answer(answerTo(keyOf(request)));
    if (random(2) === 0) clock.soon(respond);
    else clock.setTimeout(respond, random(30));
  };
  let sessions = 0;
  const handler = new RequestHandler({
    queue: new RequestQueue({ ...clock, now_ms: () => clock.now_ms() + load.busy_ms }),
    handlers: { ...collectingInto([]), received: (requests) => requests.forEach(serve) },
    clock,
    sessionName: () => String(++sessions),
    request_bytes_max: limits.request_bytes_max,
    budgets,
    maxPayload: () => max_payload,
    unsentBytes: () => (load.isHeavy && random(4) === 0 ? limits.answers_unsent_bytes_max : 0),
  });
  return { clock, budgets, load, max_payload, handler, subscriptions: new Set<string>() };
}

type Member = ReturnType<typeof openMember>;
type Habit = 'stays' | 'stalls' | 'declines' | 'is unreachable';

class Link extends BaseLink {
  readonly connected = true;
  readonly max_payload = Infinity;
  habit: Habit = 'stays';

  constructor(
    private readonly member: Member,
    private readonly inbox: string,
    private readonly random: Random,
  ) {
    super(member.clock);
  }

  publish(subject: string, body: Uint8Array, headers = NO_HEADERS): boolean {
    this.send('', { subject, body, headers });
    return true;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  protected send(token: string, { subject, body, headers }: LinkMessage): undefined {
    const { handler, subscriptions } = this.member;
    const message: SessionMessage = {
      body,
      inbox: this.inbox,
      header: (name) => headers.get(name) ?? '',
      reply: this.replyTo(token),
      listen: (session) => void subscriptions.add(SESSION + session),
      unlisten: (session) => void subscriptions.delete(SESSION + session),
    };
    this.clock.soon(() => {
      if (!subject.startsWith(SESSION)) handler.receive({ ...message, endpoint: subject as Endpoint, term: null });
      else if (subscriptions.has(subject)) handler.receiveAtSession(subject.slice(SESSION.length), message);
    });
  }

  protected acknowledge(reply: string, received: LinkMessage): void {
    if (this.habit !== 'stalls') this.publish(reply, acknowledgement(received));
  }

  protected offlineError(): LinkError {
    return new LinkError('closed', 'the connection was closed');
  }

  private replyTo(token: string): SessionMessage['reply'] {
    const numbered = pieceNumbering(() => 'member');
    const pieces: LinkMessage[] = [];
    return (body, headers, session) => {
      if (this.habit !== 'stays' && this.random(8) === 0) this.end(token)?.resolve();
      if (this.habit === 'is unreachable' && !this.isOpen(token)) return false;
      const message = { subject: '', body, headers: numbered(headers), reply: session && SESSION + session };
      this.deliver(token, message);
      if (headers.has(headerNames.piece)) pieces.push(message);
      if (pieces.length > 0 && this.random(8) === 0) this.deliver(token, oneOf(this.random, pieces));
      return true;
    };
  }

  private deliver(token: string, message: LinkMessage): void {
    this.clock.soon(() => {
      const isTaken = this.receive(token, () => message);
      if (!isTaken && message.reply && this.habit !== 'stalls') this.publish(message.reply, EMPTY, DECLINED);
    });
  }
}

const headersOf = (random: Random): Map<string, string> =>
  new Map([
    [headerNames.pieces, 'yes'],
    [headerNames.acknowledges, oneOf(random, ['yes', 'yes', ''])],
    [headerNames.timeoutMs, String(TIMEOUT_MS)],
  ]);

/** Sends a request for each size, and resolves with their outcomes. */
type Call = (link: Link, sizes: readonly string[], random: Random) => Promise<readonly string[]>;

const alone: Call = async (link, [size = ''], random) => {
  const { body } = await link.request(
    'kv.range',
    encodeRequest(readOf(size), 'msgpack'),
    headersOf(random),
    TIMEOUT_MS,
  );
  return [outcomeOf(decodeAnswer('kv.range', body))];
};

const inPieces: Call = async (link, [size = ''], random) => {
  const whole = encodeRequest(readOf(size), 'msgpack');
  const headers = headersOf(random);
  const announcement = new Map([...headers, [headerNames.requestBytes, String(whole.length)]]);
  const { reply: session = '' } = await link.request('kv.range', fromText('{}'), announcement, TIMEOUT_MS);
  const parts = partsOf(whole, Math.ceil(whole.length / 3));
  let answer: Uint8Array = EMPTY;
  for (const [at, part] of parts.entries()) {
    if (link.habit !== 'stays' && random(3) === 0) return [];
    const numbered = new Map([...headers, ...pieceHeaders(at + 1, parts.length, part)]);
    answer = (await link.request(session, part, numbered, TIMEOUT_MS)).body;
  }
  return [outcomeOf(decodeAnswer('kv.range', answer))];
};

const inBatch: Call = async (link, sizes, random) => {
  const txn = txnRequest(
    [],
    Array.from({ length: 20 }, () => ({ range: rangeRequest('k') })),
  );
  const requestOf = (size: string): Request => (size === '1x1' ? { op: 'kv.txn', body: txn } : readOf(size));
  const requests = sizes.map((size, number) => ({ number, since: 0, request: requestOf(size) }));
  const outcomes = sizes.map(() => '');
  const receive = ({ body }: LinkMessage): 'more' | 'done' => {
    try {
      const { answers, done } = decodeBatchAnswers(body, () => 'kv.range');
      for (const { number, answer } of answers) outcomes[number] += outcomeOf(answer);
      return done ? 'done' : 'more';
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      outcomes.fill(outcomeOf({ ok: false, error }));
      return 'done';
    }
  };
  const body = encodeBatch({ client: null, requests }, 'msgpack');
  await link.requestMany('batch', body, headersOf(random), TIMEOUT_MS, receive);
  return outcomes;
};

const isEmpty = (held: HeldMessages): boolean => held.fits({ pairs: Infinity, bytes: limits.answers_unsent_bytes_max });

for (let seed = 1; seed <= 6; seed++) {
  test(`a client that stays gets each answer once, and nothing is held in the end, seed ${seed}`, async (t) => {
    setLimits(t, { queued_requests_max: 2, large_answers_encoding_max: 2 });
    const random = makeRandom(seed);
    const member = openMember(random);
    const { clock, handler, budgets, load } = member;
    const links = ['a', 'b', 'c'].map((inbox) => new Link(member, inbox, random));

    const check = async (link: Link): Promise<void> => {
      const call = oneOf(random, [alone, inPieces, inBatch, inBatch]);
      const sizes = Array.from({ length: call === inBatch ? 1 + random(4) : 1 }, () => oneOf(random, SIZES));
      const called = call(link, sizes, random);
      if (link.habit !== 'stays') return void called.catch(() => undefined);
      // Two answers of many pairs do not fit the budget together.
      const mayBeRefused = (size: string): boolean => load.isHeavy || size === '1200x1';
      const outcomes = await called;
      assert.deepEqual(
        outcomes,
        sizes.map((size, at) => (outcomes[at] === 'refused' && mayBeRefused(size) ? 'refused' : size)),
      );
    };

    for (let round = 0; round < 4; round++) {
      load.isHeavy = round % 2 === 0;
      for (const link of links)
        link.habit = oneOf(random, ['stays', 'stays', 'stays', 'stalls', 'declines', 'is unreachable'] as const);
      let isOver = false;
      const checks = Promise.all(Array.from({ length: 12 }, () => check(oneOf(random, links))));
      void checks.catch(() => undefined).then(() => (isOver = true));
      while (!isOver) await clock.pass(10);
      await checks;

      for (let second = 0; second < (3 * TIMEOUT_MS) / 1_000; second++) await clock.pass(1_000);
      assert.ok(handler.isIdle());
      assert.deepEqual([...handler.sessions.keys(), ...member.subscriptions], []);
      assert.ok(isEmpty(budgets.answers) && isEmpty(budgets.transactions));
    }
  });
}

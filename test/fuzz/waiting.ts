/**
 * Malformed requests to the endpoints that wait or stream: locks, elections, their observers
 * and streams of watches. Each is answered in time; a loser leaves no key; a stream outlives what is
 * wrong.
 */
import assert from 'node:assert/strict';
import { decode } from '@msgpack/msgpack';
import type { ErrorCode } from '../../common/api/errors.js';
import { clusterSubject } from '../../transport/subjects.js';
import { encodingOf, headerNames, requestFields } from '../../transport/wire/codec.js';
import { openingFields } from '../../transport/wire/watch-requests.js';
import type { RawAnswer, RawNats, RawStream } from './raw-nats.js';
import { refusals } from './service.js';
import { wrongFields, wrongShapes } from './inputs.js';

/** Far beyond any request's own. */
const deadline_ms = 60_000;
/** The longest wait of a contender that cannot win. */
const CONTEND_MS = 30;
/** They wait side by side. */
const TOGETHER = 16;
const HELD = 'held';

type Waiting = 'lock.lock' | 'election.campaign' | 'election.observe';
type Fields = Readonly<Record<string, unknown>>;

const read = (asked: Uint8Array, { body }: RawAnswer): Fields =>
  (encodingOf(asked) === 'msgpack' ? decode(body, { useBigInt64: true }) : JSON.parse(body.toString())) as Fields;

const shown = (body: Uint8Array): string => Buffer.from(body).toString('base64').slice(0, 200);

/** `Unavailable`: nobody leads for a moment, or leads no more. */
const expected: ReadonlySet<unknown> = new Set<unknown>([...refusals, 'DeadlineExceeded', 'Unavailable']);

/** The error, undefined where it was served. */
function judge(answer: Fields, what: string): ErrorCode | undefined {
  const error = answer['error'] as { code: ErrorCode; message: string } | undefined;
  if (error === undefined) return undefined;
  assert.ok(expected.has(error.code), `${error.code}: ${error.message}, for ${what}`);
  return error.code;
}

/* ---- contenders ------------------------------------------------------------------------------------------------- */

export interface Contests {
  readonly won: number;
  readonly late: number;
  readonly refused: number;
}

export async function fuzzContests(raw: RawNats, cluster: string): Promise<Contests> {
  const send = (endpoint: Waiting | 'kv.range', body: Uint8Array | string, headers: string) =>
    raw.ask(clusterSubject(cluster, endpoint), body, `NATS/1.0\r\n${headers}\r\n`, deadline_ms);
  const keys = async (): Promise<{ readonly term: unknown; readonly keys: readonly string[] }> => {
    for (;;) {
      const body = Buffer.from('{"key":"\\u0000","range_end":"\\u0000","keys_only":true}');
      const answer = await send('kv.range', body, '');
      assert.ok(answer !== undefined);
      if (answer.body.length === 0) continue;
      const { header, kvs, error } = read(body, answer) as { header: Fields; kvs: Fields[]; error?: unknown };
      if (error === undefined) return { term: header['raft_term'], keys: kvs.map(({ key }) => JSON.stringify(key)) };
    }
  };
  for (const endpoint of ['lock.lock', 'election.campaign'] as const) {
    for (let held = false; !held;) {
      const first = await send(endpoint, `{"name":"${endpoint} ${HELD}","ttl_ms":600000}`, '');
      assert.ok(first !== undefined);
      held = first.body.toString().includes(HELD);
    }
  }
  const before = await keys();
  const mine = new Set(before.keys);
  const sum = { won: 0, late: 0, refused: 0 };
  const contend = async (endpoint: Waiting, body: Uint8Array, wait_ms = CONTEND_MS): Promise<void> => {
    const answer = await send(endpoint, body, `${headerNames.timeoutMs}: ${wait_ms}\r\n`);
    const what = `${endpoint} ${shown(body)}`;
    assert.ok(answer !== undefined, `no answer within ${deadline_ms} ms to ${what}`);
    if (answer.headers.startsWith('NATS/1.0 503')) return;
    const fields = read(body, answer);
    const error = judge(fields, what);
    if (error === undefined) {
      const { key } = (fields['leader'] ?? fields) as Fields;
      if (key !== undefined) mine.add(JSON.stringify(key instanceof Uint8Array ? keyText(key) : key));
      sum.won++;
    } else if (error === 'DeadlineExceeded') sum.late++;
    else sum.refused++;
  };
  for (const endpoint of ['lock.lock', 'election.campaign', 'election.observe'] as const) {
    const bodies = [...wrongShapes(), ...wrongFields(requestFields[endpoint], 'name', `${endpoint} ${HELD}`)];
    const next = bodies.values();
    const work = async (): Promise<void> => {
      for (const body of next) await contend(endpoint, body);
    };
    await Promise.all(Array.from({ length: TOGETHER }, work));
  }
  // On a busy machine even a free lock is not won within CONTEND_MS.
  await contend('lock.lock', Buffer.from('{"name":"free","ttl_ms":600000}'), deadline_ms / 2);
  const after = await keys();
  const left = after.keys.filter((key) => !mine.has(key));
  // [safety] A refused or late contender is in no queue; after a leader change its short lease removes it.
  if (after.term === before.term) assert.deepEqual(left, []);
  return sum;
}

/** As JSON shows it: text where it is text. */
function keyText(key: Uint8Array): unknown {
  const text = Buffer.from(key).toString();
  return Buffer.from(text).equals(Buffer.from(key)) ? text : { base64: Buffer.from(key).toString('base64') };
}

/* ---- streams ---------------------------------------------------------------------------------------------------- */

export interface Streams {
  readonly opened: number;
  readonly refused: number;
  /** Words to a stream. */
  readonly sent: number;
}

export async function fuzzStreams(raw: RawNats, cluster: string): Promise<Streams> {
  const sum = { opened: 0, refused: 0, sent: 0 };
  const open = async (body: Uint8Array): Promise<{ stream: RawStream; subject: string } | undefined> => {
    for (;;) {
      const stream = raw.stream(clusterSubject(cluster, 'watch.create'), body);
      const answer = await stream.next(deadline_ms);
      assert.ok(answer !== undefined, `no answer within ${deadline_ms} ms to watch.create ${shown(body)}`);
      if (answer.reply !== '') return { stream, subject: answer.reply };
      stream.close();
      if (answer.headers.startsWith('NATS/1.0 503')) continue;
      const code = judge(read(body, answer), `watch.create ${shown(body)}`);
      assert.ok(code !== undefined, `an answer that is neither an error nor a stream: ${answer.body.toString()}`);
      if (code !== 'Unavailable') return undefined;
    }
  };
  for (const body of [...wrongShapes(), ...wrongFields(openingFields, 'key', 'k')]) {
    const opened = await open(body);
    if (opened === undefined) {
      sum.refused++;
      continue;
    }
    sum.opened++;
    raw.tell(opened.subject, 'nobody', '{"end":{}}');
    opened.stream.close();
  }
  const good = Buffer.from('{"key":"k"}');
  let current = await open(good);
  for (const body of wordsToStreams()) {
    assert.ok(current !== undefined);
    raw.tell(current.subject, 'nobody', body);
    sum.sent++;
    if (!mayEnd(body)) {
      await stillResponds(raw, current, sum.sent, shown(body));
      continue;
    }
    raw.tell(current.subject, 'nobody', '{"end":{}}');
    current.stream.close();
    current = await open(good);
  }
  if (current !== undefined) raw.tell(current.subject, 'nobody', '{"end":{}}');
  return sum;
}

/** An empty message is how NATS reports that a stream has no subscriber any more. */
const mayEnd = (body: Uint8Array): boolean =>
  body.length === 0 || Buffer.from(body.subarray(0, 7)).toString() === '{"end":';

function* wordsToStreams(): Iterable<Uint8Array> {
  yield* wrongShapes();
  yield* wrongFields(['create', 'cancel', 'progress', 'acknowledge', 'end'], 'progress', '');
  for (const [request, fields] of [
    ['create', openingFields],
    ['cancel', ['watch_id']],
    ['acknowledge', ['number']],
  ] as const) {
    for (const body of wrongFields(fields, 'watch_id', '7')) {
      if (encodingOf(body) === 'json') yield Buffer.from(`{"${request}":${Buffer.from(body).toString()}}`);
    }
  }
}

/** Sends an unknown request and awaits its refusal. Requests are handled in order, so earlier ones did no harm. */
async function stillResponds(
  raw: RawNats,
  { stream, subject }: { readonly stream: RawStream; readonly subject: string },
  number: number,
  what: string,
): Promise<void> {
  raw.tell(subject, 'nobody', `{"mark${number}":1}`);
  const until_ms = performance.now() + deadline_ms;
  for (;;) {
    const answer = await stream.next(deadline_ms);
    assert.ok(answer !== undefined && performance.now() < until_ms, `no word of a stream after ${what}`);
    if (answer.body.includes(`mark${number}`)) return;
  }
}

/** Requests as people type them: `prefix`, and fields that must not be ignored. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText, toText } from '../../../common/base/bytes.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import { limits } from '../../../common/limits.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { realClock } from '../../../server/system/clock.js';
import { RequestHandler } from '../../../transport/client-api/request-handler.js';
import type { PendingRequest, WatchOpening } from '../../../transport/ports/client-api.js';
import type { Endpoint } from '../../../transport/subjects.js';
import { decodeDrill } from '../../../transport/wire/inspection.js';
import { type Encoding, parse, print } from '../../../transport/wire/values.js';
import { collectingInto, idleQueue } from './collecting-handlers.js';

/** Returns the body that the node gets, or the text of the refusal. */
function send(endpoint: Endpoint, fields: object, encoding: Encoding = 'json', headers: Record<string, string> = {}) {
  const pending: PendingRequest[] = [];
  let opening: WatchOpening | undefined;
  let refusal = '';
  const watching = (_: unknown, given: WatchOpening) => {
    opening = given;
    return { received: () => undefined, gone: () => undefined };
  };
  const handler = new RequestHandler({
    queue: idleQueue(),
    handlers: { ...collectingInto(pending), watching },
    clock: realClock,
    sessionName: () => 'session',
    request_bytes_max: limits.request_bytes_max,
    maxPayload: () => 1 << 20,
    unsentBytes: () => 0,
  });
  const reply = (body: Uint8Array) => {
    type Failed = { error?: { message: string }; answers?: Failed[] };
    const answer = parse('answer', body) as Failed;
    refusal = (answer.answers?.[0] ?? answer).error?.message ?? '';
    return true;
  };
  const body = print(fields as Value, encoding);
  handler.receive({ endpoint, term: null, body, header: (name) => headers[name] ?? '', reply });
  return { body: (pending[0]?.request.body ?? opening?.create) as Record<string, unknown>, refusal };
}

const at = (value: unknown, ...path: readonly (string | number)[]): unknown =>
  path.reduce((inner, name) => (inner as Record<string, unknown>)[name], value);
const span = (range: unknown) => [toText((range as KeyRange).key), toText((range as KeyRange).range_end)];

const selections: readonly (readonly [Endpoint, (keys: object) => object, readonly (string | number)[]])[] = [
  ['kv.range', (keys) => keys, []],
  ['kv.delete', (keys) => keys, []],
  ['kv.txn', (keys) => ({ compare: [keys] }), ['compare', 0]],
  ['kv.txn', (keys) => ({ success: [{ range: keys }] }), ['success', 0, 'range']],
  ['kv.txn', (keys) => ({ failure: [{ delete: keys }] }), ['failure', 0, 'delete']],
  ['watch.create', (keys) => keys, ['ranges', 0]],
  ['watch.create', (keys) => ({ ...keys, ranges: [{ key: 'other' }] }), ['ranges', 0]],
  ['watch.create', (keys) => ({ ranges: [keys] }), ['ranges', 0]],
  ['watch.history', (keys) => keys, ['ranges', 0]],
  ['auth.rolegrantpermission', (keys) => ({ name: 'role', perm: keys }), ['perm']],
  ['auth.rolerevokepermission', (keys) => ({ role: 'role', ...keys }), []],
];

for (const [endpoint, request, path] of selections) {
  test(`prefix becomes a range in ${endpoint} ${JSON.stringify(request({}))}`, () => {
    const selected = (keys: object) => span(at(send(endpoint, request(keys)).body, ...path));
    assert.deepEqual(selected({ key: 'jobs/', prefix: true }), ['jobs/', 'jobs0']);
    assert.deepEqual(selected({ key: '', prefix: true }), ['\0', '\0']);
    assert.deepEqual(selected({ key: 'a', range_end: 'c', prefix: false }), ['a', 'c']);
    assert.match(send(endpoint, request({ prefix: true })).refusal, /key is not provided/);
    assert.match(send(endpoint, request({ key: 'a', range_end: 'c', prefix: true })).refusal, /range_end and prefix/);
    assert.match(send(endpoint, request({ prefix: 'jobs/' })).refusal, /"prefix".*true or false/);
  });
}

test('the target of a comparison follows from its operand, also from a zero, at any depth and in a batch', () => {
  const cases = [
    [{}, 'version'],
    [{ version: 2 }, 'version'],
    [{ mod_revision: 7 }, 'mod'],
    [{ create_revision: 0 }, 'create'],
    [{ value: '' }, 'value'],
    [{ lease: '0' }, 'lease'],
    [{ target: 'create' }, 'create'],
    [{ version: 2, create_revision: 0, mod_revision: 0, value: '', lease: '0' }, 'version'],
    [{ version: 0, create_revision: 0, mod_revision: 0, value: '', lease: '0' }, 'version'],
    [{ target: 'mod', mod_revision: 7, version: 0, create_revision: 0, value: '', lease: '0' }, 'mod'],
  ] as const;
  for (const [fields, target] of cases) {
    const txn = { compare: [{ key: 'a', ...fields }] };
    assert.equal(at(send('kv.txn', txn).body, 'compare', 0, 'target'), target);
    const nested = send('kv.txn', { failure: [{ txn }] }, 'msgpack').body;
    assert.equal(at(nested, 'failure', 0, 'txn', 'compare', 0, 'target'), target);
    const batched = send('batch', { requests: [{ number: 1, op: 'kv.txn', body: txn }] }).body;
    assert.equal(at(batched, 'compare', 0, 'target'), target);
  }
});

const compare = (fields: object) => ({ compare: [{ key: 'a', ...fields }] });
const ignored: readonly (readonly [Endpoint, object, RegExp])[] = [
  ['kv.txn', compare({ target: 'version', mod_revision: 7 }), /compare\[0\].*"mod_revision" is given.*to "mod"/],
  ['kv.txn', compare({ target: 'create', version: 2 }), /"version" is given, but the target "create"/],
  ['kv.txn', compare({ version: 1, value: 'blue' }), /"version" and "value" are given/],
  ['kv.txn', compare({ version: 0, mod_revision: 7 }), /"version" and "mod_revision" are given/],
  ['kv.txn', { success: [{ range: { key: 'a', count_only: true, max_mod_revision: 3 } }] }, /"max_mod_revision"/],
  ['kv.range', { key: 'a', count_only: true, min_create_revision: 3 }, /"min_create_revision".*"count_only"/],
];

for (const [endpoint, fields, text] of ignored) {
  test(`${endpoint} ${JSON.stringify(fields)} is refused, unless our client sends it`, () => {
    for (const encoding of ['json', 'msgpack'] as const) assert.match(send(endpoint, fields, encoding).refusal, text);
    assert.equal(send(endpoint, fields, 'msgpack', { 'Quorate-Pieces': 'yes' }).refusal, '');
  });
}

// A follower or a gateway forwards the comparison of an etcd client like this.
test('a comparison from our client keeps the default target', () => {
  const { body } = send('kv.txn', compare({ mod_revision: 7 }), 'msgpack', { 'Quorate-Pieces': 'yes' });
  assert.equal(at(body, 'compare', 0, 'target'), 'version');
});

test('a whole key is compared by its last change', () => {
  const { body } = send('kv.txn', compare({ version: 2, create_revision: 3, mod_revision: 7, value: 'blue' }));
  assert.equal(at(body, 'compare', 0, 'target'), 'mod');
});

const redundant: readonly (readonly [Endpoint, object])[] = [
  ['kv.txn', compare({ target: 'create', version: 0 })],
  ['kv.txn', compare({ target: 'mod', mod_revision: 7, version: 2, lease: '5' })],
  ['kv.txn', compare({ create_revision: 0, mod_revision: 0 })],
  ['kv.txn', { success: [{ put: { key: 'a', lease: '7', ttl: 0 } }] }],
  ['kv.range', { key: 'a', count_only: true, min_mod_revision: 1, max_mod_revision: -1 }],
  ['kv.put', { key: 'a', ignore_lease: true, ttl_ms: 0 }],
  ['lock.lock', { name: 'a', lease: '7', ttl: 5 }],
  ['lock.lock', { name: 'a', ttl: -1 }],
  ['election.campaign', { name: 'a', lease: '7', ttl_ms: 5 }],
  ['auth.useradd', { name: 'a', password: 'p', options: { no_password: true } }],
  ['auth.userchangepassword', { name: 'a', password: 'p', hashed_password: 'h' }],
  ['watch.create', { key: 'a', initial_after: 'a' }],
  ['batch', { since: 3, requests: [{ number: 1, op: 'kv.put', body: { key: 'a' } }] }],
];

for (const [endpoint, fields] of redundant) {
  test(`${endpoint} ${JSON.stringify(fields)} means the same, whoever sends it`, () => {
    const { body } = send(endpoint, fields, 'msgpack', { 'Quorate-Pieces': 'yes' });
    assert.deepEqual(send(endpoint, fields, 'msgpack'), { body, refusal: '' });
  });
}

test('a drill without a duration ignores one', () => {
  assert.doesNotThrow(() => decodeDrill('stop', fromText('{"for_ms":5000}')));
});

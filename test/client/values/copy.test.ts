/** A decoded copy: what a response does to it, and how it gets over a failure. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, openView, type WatchResponse } from '../../../client/index.js';
import { textCodec } from '../../../client/values/codec.js';
import { applyResponse, emptyCopy } from '../../../client/values/copy.js';
import { mirror, readOnce } from '../../../client/values/mirror.js';
import { errorOf } from '../../../common/api/errors.js';
import { fromText } from '../../../common/base/bytes.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { follow } from '../client-of.js';

const source = { key: 'k', prefix: true, decode: textCodec.decode };
const keeps = (value: string): boolean => value !== 'skipped';

/** `a=1` is a put, and `a` a deletion. */
function responseOf(changes: string): WatchResponse {
  const events = changes.split(' ').map((change) => {
    const [key = '', value] = change.split('=');
    const kv = { key: fromText(key), value: fromText(value ?? ''), modRevision: 2 };
    return { type: value === undefined ? 'delete' : 'put', kv };
  });
  return { header: { revision: 2 }, events } as never;
}

test('a copy counts the bytes of what it keeps, and a response that is too large leaves it as it was', async () => {
  const copy = emptyCopy<string>();
  const checkSize = (_keys: number, bytes: number): void => assert.ok(bytes <= 9, 'too large');
  const apply = (changes: string) =>
    applyResponse(copy, responseOf(changes), { ...source, keeps, checkSize }, (values) => values);
  await apply('a=123 b=1 c=1 d=1 a=12 c d=skipped');
  assert.deepEqual([[...copy.values.keys()], copy.bytes], [['a', 'b'], 5]);
  const before = structuredClone(copy);
  await assert.rejects(apply('a=3 b a=45 e=1 e=123456789'), /too large/);
  assert.deepEqual(structuredClone(copy), before);
});

test('a single read gives the values that are kept', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await Promise.all([client.kv.put('k1', 'skipped'), client.kv.put('k2', 'kept')]);
  const found = await readOnce(client, 'the read', { ...source, keeps }, {});
  assert.deepEqual(
    found.map(({ key }) => key),
    ['k2'],
  );
});

test('a validator that is slower than the first patience gets its time in the end', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const calls: PromiseWithResolvers<{ value: unknown }>[] = [];
  const validate = () => calls[calls.push(Promise.withResolvers()) - 1]?.promise ?? assert.fail();
  await using view = await openView(client, 'k', { schema: { '~standard': { validate } } });
  const failed = follow(view.failed);
  await client.kv.put('k', '1');
  await cluster.advance('25s');
  assert.equal(calls.length, 2);
  calls[1]?.resolve({ value: 1 });
  await cluster.advance('1s');
  assert.deepEqual([view.get('k'), view.stale, failed.state], [1, false, 'open']);
});

test('a failure that lasts is reported once, and is tried again after pauses that grow to a limit', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const tries: number[] = [];
  const watch: Client['watch'] = () => {
    tries.push(Number(cluster.now));
    throw errorOf('PermissionDenied');
  };
  const [onFailure, stop] = [t.mock.fn(), new AbortController()];
  const steps = follow(Array.fromAsync(mirror({ ...client, watch }, { ...source, signal: stop.signal, onFailure })));
  await cluster.advance('20s');
  const pauses = tries.slice(1).map((at_ms, before) => Math.round((at_ms - (tries[before] ?? 0)) / 500) / 2);
  assert.deepEqual([pauses, onFailure.mock.callCount()], [[0.5, 1, 2, 4, 5, 5], 1]);
  stop.abort();
  await cluster.advance(1);
  assert.equal(steps.state, 'ok');
});

/** The inspection feed shows none of the clients' values, and bounds the size of everything else. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redact } from '../../../actors/inspector/redact.js';
import { fromText } from '../../../common/base/bytes.js';

test('[safety] values, passwords and tokens are never shown; keys and lengths are', () => {
  const reported = redact({
    request: { key: fromText('config/a'), value: fromText('hunter2'), lease: 7n },
    entries: [{ kind: 'command', data: fromText('hunter2') }],
    // As a text it would be one that a careless decoder had made.
    kv: { key: fromText('a'), value: 'hunter2' },
    nats_password: 'hunter2',
    authToken: 'hunter2',
    nested: new Map([['credentials', { nkey_seed: 'hunter2' }]]),
  });
  assert.deepEqual(reported, {
    request: { key: 'config/a', value: '‹7 bytes›', lease: '0000000000000007' },
    entries: [{ kind: 'command', data: '‹7 bytes›' }],
    kv: { key: 'a', value: '‹hidden›' },
    nats_password: '‹hidden›',
    authToken: '‹hidden›',
    nested: { credentials: { nkey_seed: '‹hidden›' } },
  });
});

test('a buffer is bytes too, and a key that is no text is shown by its length', () => {
  assert.deepEqual(redact({ value: Buffer.from('hunter2'), key: new Uint8Array([0xff, 0]) }), {
    value: '‹7 bytes›',
    key: '‹2 bytes›',
  });
});

test('long values are truncated, and show their size', () => {
  const reported = redact({
    list: Array.from({ length: 1_000 }, (_, n) => n),
    text: 'x'.repeat(10_000),
    map: new Map(Array.from({ length: 1_000 }, (_, n) => [BigInt(n), n])),
    set: new Set([1, 2]),
  }) as Record<string, unknown>;
  assert.deepEqual(reported['list'], [0, 1, 2, 3, 4, 5, 6, 7, '… 992 more']);
  assert.equal(reported['text'], `${'x'.repeat(120)}… (10000 characters)`);
  assert.equal((reported['map'] as Record<string, unknown>)['…'], '960 more');
  assert.deepEqual(reported['set'], [1, 2]);
  assert.ok(JSON.stringify(reported).length < 4_000);
});

test('deep nesting, cycles and class instances are cut off', () => {
  const loop: Record<string, unknown> = {};
  loop['again'] = loop;
  class Store {
    readonly secret = 'hunter2';
  }
  const reported = JSON.stringify(redact({ loop, store: new Store(), call: function shut() {}, none: null }));
  assert.ok(!reported.includes('hunter2'), reported);
  assert.match(reported, /‹Store›/);
  assert.match(reported, /‹function shut›/);
  assert.match(reported, /… 1 field"/);
});

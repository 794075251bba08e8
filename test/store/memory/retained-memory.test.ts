/** What a store keeps for long must not keep the buffers alive that it came in: no bound counts those. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultWatch } from '../../../common/api/default-requests.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import type { Revision } from '../../../common/raft-types.js';
import { recordResult } from '../../../store/tables/recorded-result.js';
import { makeValueCache } from '../../../store/state/value-cache.js';
import { decodeOpening, encodeOpening } from '../../../transport/wire/watch-requests.js';
import { kv } from '../../compliance/kv-fixture.js';
import { bytesOf, put } from '../kv-steps.js';

const pinnedBytes = (views: readonly Uint8Array[]): number =>
  [...new Set(views.map(({ buffer }) => buffer))].reduce((sum, { byteLength }) => sum + byteLength, 0);

test('recorded outcomes keep no commands alive', () => {
  const outcomes = Array.from({ length: 1_000 }, (_, n) => {
    encodeCommand({ request: null, refused: null, operation: put('key', new Uint8Array(2_000)) });
    return recordResult({ type: 'lease.revoke', body: { revision: n as Revision } }) as Uint8Array;
  });
  assert.ok(pinnedBytes(outcomes) < 200_000);
});

test('cached records that are read again and again keep neither their messages nor their neighbours alive', () => {
  const bytes_max = 1_000_000;
  const cache = makeValueCache(bytes_max);
  const location = { main: 0, sub: 0 };
  const keys: string[] = [];
  const readAll = () => keys.map((key) => cache.get(key, location)?.value as Uint8Array);
  for (let n = 0; n < 200; n++) {
    const message = new Uint8Array(64 * 1024);
    keys.push(`resting/${n}`);
    cache.setNewest(`resting/${n}`, { ...kv('', ''), key: message.subarray(0, 8), value: message.subarray(8, 16) });
    for (let i = 0; i < 20; i++) cache.setNewest('busy', { ...kv('busy', ''), value: message.subarray(0, 2_000) });
    readAll();
  }
  assert.ok(pinnedBytes(readAll()) <= bytes_max);
});

test('the keys of a watcher do not keep the message alive that created it', () => {
  const create = { ...defaultWatch({ key: bytesOf('a'), range_end: bytesOf('b') }), initial_after: bytesOf('a') };
  const { ranges, initial_after } = decodeOpening(encodeOpening({ create, window_bytes: 0 }, 'msgpack')).opening.create;
  assert.equal(pinnedBytes([initial_after, ...ranges.flatMap(({ key, range_end }) => [key, range_end])]), 3);
});

/** HPACK: blocks of other encoders, invalid blocks, and the table against a model. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { Code } from '../../../transport/http2/frames.js';
import { HpackDecoder } from '../../../transport/http2/hpack/decoder.js';
import { encodeHeaders } from '../../../transport/http2/hpack/encoder.js';
import { makeRandom } from '../../store/random-operations.js';
import { indexed } from './wire.js';

interface Story {
  readonly cases: readonly { readonly wire: string; readonly headers: readonly Record<string, string>[] }[];
}

function stories(): [string, Story][] {
  const checkout = process.env.HPACK_TEST_CASE;
  const sample = new URL('../../../../test/transport/http2/hpack-test-case/stories.json.gz', import.meta.url);
  if (checkout === undefined)
    return Object.entries(JSON.parse(String(gunzipSync(readFileSync(sample)))) as Record<string, Story>);
  return readdirSync(checkout, { recursive: true, encoding: 'utf8' })
    .filter((path) => /story_\d+\.json$/.test(path) && !path.startsWith('raw-data'))
    .map((path) => [path, JSON.parse(readFileSync(join(checkout, path), 'utf8')) as Story]);
}

const pairsOf = (decoder: HpackDecoder, block: Uint8Array): string[][] =>
  decoder.decode(Buffer.from(block)).fields.map(({ name, value }) => [name, value]);

test('decodes what other encoders wrote', (t) => {
  let blocks = 0;
  for (const [path, { cases }] of stories()) {
    const decoder = new HpackDecoder(Infinity);
    for (const { wire, headers } of cases) {
      assert.deepEqual(
        pairsOf(decoder, Buffer.from(wire, 'hex')),
        headers.flatMap((each) => Object.entries(each)),
        path,
      );
      blocks++;
    }
  }
  assert.ok(blocks > 200);
  t.diagnostic(`${blocks} blocks`);
});

test('refuses invalid blocks', () => {
  const invalid: [string, RegExp][] = [
    ['80', /index 0/],
    ['be', /index 62/],
    ['3fe21f', /size is 4097/],
    ['8220', /before the first field/],
    ['ffffffffff7f', /5 bytes/],
    ['ff', /ends within/],
    ['010561', /5 bytes, but/],
    ['0184ffffffff', /EOS/],
    ['0181ff', /padding/],
    ['018118', /padding/],
  ];
  for (const [hex, message] of invalid) {
    assert.throws(() => new HpackDecoder(Infinity).decode(Buffer.from(hex, 'hex')), {
      code: Code.COMPRESSION_ERROR,
      message,
    });
  }
});

test('the table holds the newest fields that fit 4 KiB', () => {
  const random = makeRandom(1);
  const decoder = new HpackDecoder(Infinity);
  const model: [string, string][] = [];
  const at = (index: number): Buffer => (index < 127 ? Buffer.of(0x80 | index) : Buffer.of(0xff, index - 127));
  for (let round = 0; round < 1_000; round++) {
    const field: [string, string] = round < 200 ? ['', ''] : [`n${round}`, 'v'.repeat(random(random(30) ? 20 : 4_000))];
    decoder.decode(indexed(...field));
    model.unshift(field);
    while (model.flat().join('').length + 32 * model.length > 4_096) model.pop();
    const index = random(model.length);
    assert.deepEqual(pairsOf(decoder, at(62 + index)), [model[index]]);
    assert.throws(() => decoder.decode(at(62 + model.length)));
  }
});

test('encoded blocks decode to their fields, up to 4 KiB', () => {
  for (const length of [0, 1, 126, 127, 128, 254, 255, 256, 1_900]) {
    const fields: [string, string][] = [
      [':status', '200'],
      ['via', 'é'.repeat(length)],
      ['x', 'y'.repeat(length)],
    ];
    assert.deepEqual(pairsOf(new HpackDecoder(Infinity), encodeHeaders(fields)), fields);
  }
  assert.throws(() => encodeHeaders([['x', 'y'.repeat(4_064)]]), /4097 bytes; the limit is 4096/);
});

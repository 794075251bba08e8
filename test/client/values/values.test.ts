/** Text and JSON values: their types, what is refused, and values as other programs write them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as v from 'valibot';
import { z } from 'zod';
import { InvalidValueError, QuorateError, type ValueEvent } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const cluster = await testCluster({ members: 1 });
const root = await cluster.client();
let namespaces = 0;
const fresh = () => root.namespace(`${++namespaces}/`);

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const sameType = <A, B>(_proof: Same<A, B>): void => undefined;

async function take<T>(events: AsyncIterable<ValueEvent<T>>, count: number): Promise<ValueEvent<T>[]> {
  const taken = [];
  for await (const event of events) if (taken.push(event) === count) break;
  return taken;
}

test('text is stored exactly, with put options, inside its namespace', async () => {
  const { text } = root.namespace('exact/');
  const { header, lease } = await text.put('é', '\uFEFFa 😀\r\n', { ttlMs: 60_000 });
  const [createRevision, modRevision] = [header.revision, header.revision];
  const entry = { key: 'é', value: '\uFEFFa 😀\r\n', createRevision, modRevision, version: 1, lease };
  assert.deepEqual(await text.entry('é'), entry);
  await text.put('é', '');
  assert.deepEqual([await root.text.get('exact/é'), await text.get('none')], ['', undefined]);
  assert.equal(await text.get('é', { revision: modRevision }), entry.value);
  await assert.rejects(text.put('k', 5 as never), /"k" was not stored: it is number; it must be a string/);
  await assert.rejects(text.put('k', '😀'.slice(0, 1)), /lone surrogate/);
  await assert.rejects(text.get('', { prefix: true } as never), /get has no option "prefix"/);
});

test('Zod and Valibot: the input is stored, and the output is read', async () => {
  const client = fresh();
  const zod = client.json(z.object({ n: z.string().transform((text) => text.length) }));
  const valibot = client.json(
    v.object({
      n: v.pipe(
        v.string(),
        v.transform((text) => text.length),
      ),
    }),
  );
  sameType<Awaited<ReturnType<typeof zod.get>>, { n: number } | undefined>(true);
  sameType<Parameters<typeof zod.put>[1], { n: string }>(true);
  sameType<Awaited<ReturnType<typeof valibot.get>>, { n: number } | undefined>(true);
  sameType<Parameters<typeof valibot.put>[1], { n: string }>(true);
  const unchecked = client.json<{ n: string }>();
  sameType<Awaited<ReturnType<typeof unchecked.get>>, { n: string } | undefined>(true);
  for (const values of [zod, valibot]) {
    await values.put('k', { n: 'abc' });
    // @ts-expect-error The output is no input.
    const refusal: unknown = await values.put('k', { n: 3 }).catch((error: unknown) => error);
    assert(refusal instanceof InvalidValueError && refusal instanceof QuorateError);
    assert.deepEqual([refusal.code, refusal.key, refusal.issues.length], ['InvalidArgument', 'k', 1]);
    assert.match(refusal.message, /"k" was not stored: n: /);
    assert.deepEqual([await values.get('k'), await unchecked.get('k')], [{ n: 3 }, { n: 'abc' }]);
  }
  assert.throws(() => client.json(JSON.parse as never), /must be a Standard Schema/);
});

test('a value that would not read back is not stored', async () => {
  const client = fresh();
  const circle: unknown[] = [];
  circle.push(circle);
  const unfit = [undefined, Promise.resolve(), new Map(), new Set(), NaN, Infinity, () => 1, new Date(NaN)];
  for (const value of [...unfit, Buffer.from('a'), new Error('e'), circle]) {
    await assert.rejects(client.json().put('k', value), InvalidValueError);
    await assert.rejects(client.json().put('k', { deep: [value] }), InvalidValueError);
  }
  await assert.rejects(client.json(z.date()).put('k', new Date(0)), InvalidValueError);
  assert.equal(await client.text.get('k'), undefined);
  await client.json(z.coerce.date()).put('k', new Date(0));
  assert.deepEqual(await client.json(z.coerce.date()).get('k'), new Date(0));
  await client.json().put('k', { a: undefined, b: null });
  assert.equal(await client.text.get('k'), '{"b":null}');
});

test('what editors add is accepted, and other faults are named without the value', async () => {
  const client = fresh();
  await client.kv.put('k', '\uFEFF{\r\n  "a": 1\r\n}\r\n');
  assert.deepEqual(await client.json().get('k'), { a: 1 });
  const faults: [string | Uint8Array, RegExp][] = [
    ['', /it is empty/],
    [Buffer.from('\uFEFF{}', 'utf16le'), /UTF-16/],
    [Buffer.from('\uFEFF{}', 'utf16le').swap16(), /UTF-16/],
    [Buffer.from('{}', 'utf16le'), /UTF-16/],
    [Buffer.from('"é"', 'latin1'), /not valid UTF-8/],
    ['hunter2', /not valid JSON$/],
    ['{"a":1,}', /not valid JSON at position 7/],
  ];
  for (const [value, message] of faults) {
    const { header } = await client.kv.put('k', value);
    await assert.rejects(client.json().get('k'), { key: 'k', revision: header.revision, message });
  }
});

test('a list sets invalid values apart, and pages past them', async () => {
  const client = fresh();
  const notUtf8 = Buffer.from('p/\xff', 'latin1');
  for (const key of ['p/a', 'p/c', notUtf8, 'q']) await client.kv.put(key, '1');
  await client.kv.put('p/b', 'x');
  const numbers = client.json(z.number());
  const first = await numbers.list('p/', { limit: 2 });
  const rest = await numbers.list('p/', { after: first.next, revision: first.header.revision });
  const shown = [first, rest].map(({ entries, invalid, more, count }) => [
    [...entries.map(({ key }) => key), ...invalid.map(({ reason }) => reason)],
    more,
    count,
  ]);
  assert.deepEqual(shown, [
    [['p/a', 'it is not valid JSON'], true, 4],
    [['p/c', 'its key is not UTF-8'], false, 2],
  ]);
  assert.equal((await numbers.list('', { after: 'p/b' })).count, 3);
});

test('a watch keeps its order under a slow validator, and outlasts invalid values', async () => {
  const client = fresh();
  const slowForSmall = v.pipeAsync(
    v.number(),
    v.checkAsync(async (n) => {
      for (let turns = n; turns < 5; turns++) await new Promise(setImmediate);
      if (n === 3) throw new Error('the validator broke');
      return true;
    }),
  );
  await client.text.put('w/a', '1');
  await using watcher = client.json(slowForSmall).watch('w/', { prefix: true, initialState: true, prevKv: true });
  await watcher.created;
  await Promise.all(['2', '3', '4'].map((value) => client.text.put('w/a', value)));
  await client.kv.delete('w/a');
  const events = await take(watcher, 5);
  assert.deepEqual(
    events.map((event) => [
      event.type,
      event.key,
      event.type === 'put' && [event.value, event.initial],
      event.previous,
    ]),
    [
      ['put', 'w/a', [1, true], undefined],
      ['put', 'w/a', [2, false], 1],
      ['invalid', 'w/a', false, 2],
      ['put', 'w/a', [4, false], undefined],
      ['delete', 'w/a', false, 4],
    ],
  );
  const [again] = await take(client.text.watch('w/a', { startRevision: events[2]?.revision }), 1);
  assert.equal(again?.type === 'put' && again.value, '3');
});

test('await using ends a watcher and a client, but not the client of a namespace', async () => {
  const client = await cluster.client();
  const [raw, typed] = [client.watch('k'), client.text.watch('k')];
  {
    await using _namespace = client.namespace('n/');
    await using _raw = raw;
    await using _typed = typed;
  }
  for (const ended of [raw, typed]) for await (const _ of ended) assert.fail('an event');
  await client.text.put('k', 'still open');
  await client[Symbol.asyncDispose]();
  await assert.rejects(client.text.get('k'), /the client is closed/);
});

test('compareAndSet writes only a valid value, and only over the revision given', async () => {
  await using own = await testCluster({ members: 1 });
  const counts = (await own.client()).namespace('n/').json(z.number().min(0));
  const { header, lease } = await counts.compareAndSet('k', 0, 1, { ttlMs: 60_000, timeoutMs: 1_000 });
  assert.equal((await counts.entry('k'))?.lease, lease);
  await assert.rejects(counts.compareAndSet('k', header.revision, -1), /was not stored/);
  const rivals = await Promise.all(
    [0, header.revision, header.revision].map((revision, at) => counts.compareAndSet('k', revision, 10 + at)),
  );
  assert.deepEqual([rivals.map(({ succeeded }) => succeeded), await counts.get('k')], [[false, true, false], 11]);
});

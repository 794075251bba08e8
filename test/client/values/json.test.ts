/** Wherever the client stores JSON, a value comes back as it was given, or is refused before anything is written. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import * as quorate from '../../../client/index.js';
import { parse, stringify } from '../../../client/values/json.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { follow } from '../client-of.js';

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

class Price extends Money {
  readonly currency = 'EUR';
}

class Point {
  readonly x = 1;
  get length(): number {
    return this.x;
  }
}

const LOSSES: readonly (readonly [unknown, string])[] = [
  [new Map([[1, 2]]), 'it is of type Map'],
  [{ deep: [{ ids: new Set([1]) }] }, '"ids" is of type Set'],
  [runInNewContext('({ other: new WeakMap() })'), '"other" is of type WeakMap'],
  [[1, undefined], '"1" is undefined'],
  [{ ratio: NaN }, '"ratio" is NaN'],
  [{ limit: -Infinity }, '"limit" is -Infinity'],
  [{ run: () => 1 }, '"run" is a function'],
  [{ kind: Symbol('x') }, '"kind" is a symbol'],
  [{ error: new Error('x') }, '"error" is of type Error'],
  [{ pattern: /x/ }, '"pattern" is of type RegExp'],
  [{ user: Promise.resolve() }, '"user" is of type Promise'],
  [{ body: Buffer.from('x') }, '"body" is binary data'],
  [{ at: new Date(NaN) }, '"at" is an invalid Date'],
  [{ price: new Money() }, '"price" is an instance of Money without public fields'],
  [{ price: new Price() }, '"price" is an instance of Price with private fields'],
];

test('each loss is named, with a remedy', () => {
  for (const [value, reason] of LOSSES) assert.throws(() => stringify(value), new RegExp(`${reason}, .*toJSON`));
});

test('what programs commonly store is written as JSON.stringify writes it', () => {
  const harmless: unknown[] = [
    undefined,
    null,
    0,
    '',
    [],
    {},
    Object.create(null),
    runInNewContext('({ a: {}, b: [] })'),
  ];
  harmless.push({ absent: undefined }, new Date(0), new URL('nats://a'), new Point(), { constructor: { name: 'x' } });
  harmless.push(Object.assign(new Map(), { toJSON: () => [] }));
  for (const value of harmless) assert.equal(stringify(value), JSON.stringify(value));
});

test('an integer keeps its digits, and a number that a program has stored stays a number', () => {
  const integers = ['9007199254740993', '1152921504606846976', '18446744073709551615', `1${'0'.repeat(400)}`];
  for (const digits of [...integers, ...integers.map((each) => `-${each}`)]) {
    assert.equal(parse(digits), BigInt(digits));
    for (const text of [`[${digits}]`, `[0,${digits}]`, `{"a":${digits},"b":"${digits}"}`])
      assert.equal(stringify(parse(text)), text);
  }
  const numbers = [2 ** 53, 2 ** 60, -1e20, 1e21, 1.7e18 + 1e6, 0.1 + 0.2, 1234567890123456.5];
  assert.deepEqual(parse(stringify(numbers)), numbers);
  assert.deepEqual(parse('[ 9007199254740993, 1.00000000000000000, 1e2]'), [9007199254740993n, 1, 100]);
});

async function runTask(client: quorate.Client, input: unknown, output: unknown): Promise<quorate.Task> {
  const tasks = quorate.createTaskScheduler(client, 'tasks');
  await tasks.schedule('a', input);
  follow(tasks.work({ name: 'w', run: ({ work }) => output ?? work, onError: () => undefined }));
  const task = (await Array.fromAsync(tasks.follow('a'))).at(-1) as quorate.Task;
  assert.equal(task.attempt, 1, 'the work is not repeated');
  if (task.state === 'Failed') throw new Error(task.failures[0]?.error);
  return task;
}

/** Each stores a value, and reads it back. */
const PLACES: Readonly<Record<string, (client: quorate.Client, value: unknown) => Promise<unknown>>> = {
  'json()': async (client, value) => {
    await client.json().put('k', value);
    return client.json().get('k');
  },
  'compareAndSet and a view': async (client, value) => {
    await client.json().compareAndSet('k', 0, value);
    return (await quorate.openView(client, 'k', { as: 'json' })).get('k');
  },
  'a configuration': async (client, value) => {
    await (await quorate.openConfig<unknown>(client, 'k', (each) => each, { initial: 0 })).save(value);
    return (await quorate.openConfig(client, 'k', (each) => each)).current;
  },
  "an endpoint's metadata": async (client, metadata) => {
    const registry = quorate.createServiceRegistry(client, 'service');
    await registry.register({ id: 'a', address: 'a:1', metadata });
    return (await registry.list())[0]?.metadata;
  },
  "a task's input": async (client, value) => (await runTask(client, value, undefined)).result,
  "a task's result": async (client, value) => (await runTask(client, null, value)).result,
};

for (const [place, roundTrip] of Object.entries(PLACES)) {
  test(place, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    const kept = { id: 1234567890123456789n, list: [1.5, 'text', null] };
    assert.deepEqual(await roundTrip(client.namespace('kept/'), kept), kept);
    for (const [at, [value, reason]] of LOSSES.entries()) {
      // A task may return the Promise.all of calls that return nothing.
      if (place === "a task's result" && reason.endsWith('is undefined')) continue;
      const storing = roundTrip(client.namespace(`lost/${at}/`), { lossy: value });
      await assert.rejects(storing, /which JSON cannot represent/);
    }
    assert.doesNotMatch(JSON.stringify(await client.text.list('lost/')), /\\"lossy\\":/);
  });
}

test('a schema checks a large integer as readers will get it', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const seen: unknown[] = [];
  const validate = (value: unknown) => (seen.push(value), { value });
  await (await cluster.client()).json({ '~standard': { validate } }).put('k', 2n ** 53n + 1n);
  assert.deepEqual(seen, [2n ** 53n + 1n]);
});

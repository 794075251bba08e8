/** A transaction commits all of its function's writes or none, and the pages of a list hold each key once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { type Client, type ListOptions, type Stm, transact } from '../../../client/index.js';
import { GET_OPTIONS } from '../../../client/arguments/option-names.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';

const KEYS = ['a', 'b', 'c'];

async function touch(stm: Stm, key: string, between?: () => Promise<unknown>): Promise<void> {
  await stm.get(key);
  await between?.();
  stm.put(key, 'new');
}

const leave = (work: Promise<unknown>): void => void work;

/** Each function has written `a` before, and goes on to write the other keys. */
const FUNCTIONS: readonly (readonly [name: string, commits: boolean, rest: (stm: Stm) => unknown])[] = [
  ['awaits all', true, (stm) => Promise.all([touch(stm, 'b'), touch(stm, 'c', turn)])],
  ['uses forEach', false, (stm) => ['b', 'c'].forEach((key) => leave(touch(stm, key)))],
  [
    'uses forEach, and waits after its reads',
    false,
    (stm) => ['b', 'c'].forEach((key) => leave(touch(stm, key, turn))),
  ],
  ['forgets an await', false, (stm) => touch(stm, 'b').then(() => leave(touch(stm, 'c')))],
  ['chains a write to a revision', false, (stm) => leave(stm.revision('b').then(() => stm.delete('b')))],
  [
    'leaves work that needs no read',
    true,
    (stm) =>
      ['b', 'c'].forEach((key) =>
        leave(
          Promise.all([1])
            .then(Array)
            .then(Array)
            .then(() => stm.put(key, 'new')),
        ),
      ),
  ],
  [
    'has begun a read that it does not need',
    true,
    (stm) => {
      leave(stm.get('unused'));
      for (const key of KEYS) stm.put(key, 'new');
    },
  ],
];

for (const [name, commits, rest] of FUNCTIONS) {
  test(`a transaction whose function ${name} commits ${commits ? 'all' : 'nothing'}`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    const apply = async (stm: Stm): Promise<void> => {
      await touch(stm, 'a');
      const more = rest(stm);
      if (more !== undefined) await more;
    };
    for (const prefetch of [[], KEYS]) {
      for (const key of KEYS) await client.kv.put(key, 'old');
      const committing = transact(client, apply, { prefetch });
      await (commits ? committing : assert.rejects(committing, /still waited for a read, so nothing was written/));
      await cluster.advance('1s');
      const { entries } = await client.text.list('');
      assert.deepEqual(new Set(entries.map(({ value }) => value)), new Set([commits ? 'new' : 'old']));
    }
  });
}

/** The paging loop of the manual. */
async function pagesOf({ text }: Client, prefix: string, options: ListOptions): Promise<string[]> {
  let page = await text.list(prefix, options);
  const { revision } = page.header;
  const keys = page.entries.map(({ key }) => key);
  while (page.more) {
    await text.put(`${prefix}new ${keys.length}`, '');
    page = await text.list(prefix, { ...options, after: page.next, revision });
    keys.push(...page.entries.map(({ key }) => key));
    assert.ok(keys.length < 100, 'the pages end');
  }
  return keys;
}

for (const sortTarget of GET_OPTIONS.sortTarget as readonly ListOptions['sortTarget'][]) {
  test(`pages sorted by ${sortTarget} are ${sortTarget === 'key' ? 'the whole list' : 'refused'}`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const root = await cluster.client();
    const keys = createChance(1).shuffled(['\0', 'a', 'p', 'p/', 'p/\0', 'p/a', 'p/a\0', 'p/b', 'p0', 'z']);
    for (const client of [root.namespace('n/'), root]) {
      for (const key of keys) await client.kv.put(key, key);
      for (const sortOrder of GET_OPTIONS.sortOrder as readonly ListOptions['sortOrder'][]) {
        for (const [prefix, limit] of [
          ['p/', 1],
          ['p/', 3],
          ['', 7],
        ] as const) {
          const whole = (await client.text.list(prefix, { sortTarget, sortOrder })).entries.map(({ key }) => key);
          const paging = pagesOf(client, prefix, { sortTarget, sortOrder, limit });
          if (sortTarget === 'key') assert.deepEqual(await paging, whole);
          else await assert.rejects(paging, /cannot continue a list sorted by/);
          await client.kv.delete(`${prefix}new`, { prefix: true });
        }
      }
    }
  });
}

test('a descending list stays within its prefix, wherever it begins', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const { text } = await cluster.client();
  const keys = ['\0', 'a', 'p/', 'p/a', 'q'];
  for (const key of keys) await text.put(key, '');
  for (const prefix of ['', 'p/']) {
    for (const after of ['', 'b', 'z', ...keys]) {
      const { entries } = await text.list(prefix, { sortOrder: 'descend', after });
      const expected = keys.filter((key) => key.startsWith(prefix) && key < after).reverse();
      assert.deepEqual(
        entries.map(({ key }) => key),
        expected,
      );
    }
  }
});

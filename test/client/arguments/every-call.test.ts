/** Every public call has a row, knows the options of its type, and takes its arguments as they were at the call. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { openSession } from '../../../client/index.js';
import { type TestCluster, testCluster } from '../../../test-kit/testing/index.js';
import { findFunctions } from '../callbacks/find-callbacks.js';
import { CALLS, NO_ROW, Options, required, type Stage, start } from './calls.js';

const { calls } = findFunctions(['client/index.ts']);

test('every public call has a row, or a reason why it needs none', () => {
  const needsRow = (name: string): boolean => !Object.keys(NO_ROW).some((excused) => name.startsWith(excused));
  assert.deepEqual(Object.keys(CALLS).sort(), [...calls.keys()].filter(needsRow).sort());
});

/** Options of `connect` that only simulations pass. */
const INTERNAL = new Set(['link', 'clock', 'random']);

async function stageOn(cluster: TestCluster): Promise<Stage> {
  const client = await cluster.client();
  await client.kv.put('k', '1');
  return { client, session: await openSession(client) };
}

/** The call's outcome and the store's contents, if it gets its strings as buffers, which `reuse` gets afterwards. */
async function effectsOf(prepare: (typeof CALLS)[string], reuse: (bytes: Buffer) => unknown): Promise<string> {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const stage = await stageOn(cluster);
  const prepared = await prepare(stage);
  const given = prepared.slice(1).map((each) => (typeof each === 'string' ? Buffer.from(each) : required(each)));
  const outcome = start(prepared, given);
  for (const each of given) if (Buffer.isBuffer(each)) reuse(each);
  await cluster.advance(100);
  const effects = [String(outcome.error), outcome.result, (await stage.client.text.list('')).entries];
  // The test runner numbers each promise.
  return inspect(effects, { depth: 5 }).replace(/async_id_symbol\): \d+/g, '');
}

for (const [name, prepare] of Object.entries(CALLS)) {
  // The rows of `Stm` make their calls only later.
  if (!name.startsWith('Stm.')) {
    test(`${name} takes buffers as they were at the call`, async () => {
      assert.equal(await effectsOf(prepare, (bytes) => bytes.fill('z')), await effectsOf(prepare, String));
    });
  }

  test(`${name} knows its options, and takes null for none`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const prepared = await prepare(await stageOn(cluster));
    const [, ...right] = prepared;
    const startWith = (more: object) =>
      start(
        prepared,
        right.map((each) => (each instanceof Options ? { ...more, ...each.required } : each)),
      );
    const known = right.some((each) => each instanceof Options) ? new Set(calls.get(name)).difference(INTERNAL) : [];
    const slips = [...known].map((option) => [option, startWith({ [option.toUpperCase()]: 1 })] as const);
    await cluster.advance(100);
    for (const [option, { error }] of slips) assert.match(String(error), new RegExp(`did you mean .*\\b${option}\\b`));

    if (name === 'connect') return;
    const optional = ['signal', 'timeoutMs'].filter((each) => calls.get(name)?.has(each)).map((each) => [each, null]);
    const understood = startWith(Object.fromEntries(optional));
    await cluster.advance(100);
    assert.doesNotMatch(String(understood.error), /client: |TypeError|within null/);
  });
}

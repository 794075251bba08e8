/** An argument of any public call is understood as it was at the call, or it is refused before anything is written. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { type Client, openSession, QuorateError } from '../../../client/index.js';
import { type TestCluster, testCluster } from '../../../test-kit/testing/index.js';
import { findFunctions } from '../callbacks/find-callbacks.js';
import { CALLS, NO_ROW, Options, type Prepared, type Stage } from './calls.js';

const { calls } = findFunctions(['client/index.ts']);

test('every public call has a row, or a reason why it needs none', () => {
  const needsRow = (name: string): boolean => !Object.keys(NO_ROW).some((excused) => name.startsWith(excused));
  assert.deepEqual(Object.keys(CALLS).sort(), [...calls.keys()].filter(needsRow).sort());
});

/** No call can make sense of this. */
const NONSENSE = Symbol('SECRET');
/** Options of other calls, which would widen or change a call that passed them on. */
const BORROWED = { prefix: true, keysOnly: true, limit: 1, ignoreValue: true };

/** Options of `connect` that only simulations pass. */
const INTERNAL = new Set(['link', 'clock', 'random']);

/** Calls without options, to which no option of another call could be meant to apply. */
const IGNORES_SURPLUS =
  /^(TxnBuilder|Client|KeepAlive|Watcher|View|Comparison|WorkReporter|Registration|diffValues|op.txn|observeLeader)\b/;

const required = (given: unknown): unknown => (given instanceof Options ? given.required : given);

type Mistake = readonly [given: readonly unknown[], message: RegExp];

function mistakesIn(name: string, right: readonly unknown[]): Mistake[] {
  const plain = right.map(required);
  const takesOptions = right.some((each) => each instanceof Options);
  const surplus: Mistake[] =
    takesOptions || IGNORES_SURPLUS.test(name) ? [] : [[[...plain, BORROWED], /takes no options/]];
  const wrong = right.flatMap((argument, at): Mistake[] => {
    const instead = (wrong: unknown, message = /./): Mistake => [plain.with(at, wrong), message];
    // A note is for people, and JSON keeps it however it was cut.
    if (argument === 'note') return [instead(NONSENSE), instead({})];
    if (typeof argument === 'string') return [instead(NONSENSE), instead({}), instead('half of 😀'.slice(0, -1))];
    if (!(argument instanceof Options)) return [instead(NONSENSE)];
    const known = new Set(calls.get(name)).difference(INTERNAL);
    const adding = (options: object, message?: RegExp) => instead({ ...argument.required, ...options }, message);
    const borrowed = Object.entries(BORROWED).filter(([option]) => !known.has(option));
    return [
      ...[60_000, true, new AbortController().signal, new Map()].map((wrong) => instead(wrong)),
      ...[...known].map((option) =>
        adding({ [option.toUpperCase()]: 1 }, new RegExp(`did you mean .*\\b${option}\\b`)),
      ),
      ...[...known].filter((option) => option !== 'initial').map((option) => adding({ [option]: NONSENSE })),
      ...borrowed.map(([option, value]) => adding({ [option]: value }, new RegExp(`no option "${option}"`))),
    ];
  });
  return [...wrong, ...surplus];
}

interface Outcome {
  result?: unknown;
  error?: unknown;
}

/** What has come of the call so far. A generator throws when it is read. */
function start([call]: Prepared, given: readonly unknown[]): Outcome {
  const outcome: Outcome = {};
  const run = async (): Promise<void> => {
    const result = (await call(...(given as never[]))) as Partial<AsyncIterator<unknown>> | undefined;
    if (typeof result?.next === 'function') await result.next();
    outcome.result = result;
  };
  run().catch((error: unknown) => (outcome.error = error));
  return outcome;
}

const isRefused = (error: unknown): boolean => error instanceof QuorateError && error.code === 'InvalidArgument';

async function contentsOf({ kv, lease, auth }: Client): Promise<unknown> {
  return [(await kv.get('k')).header.revision, (await lease.list()).leases.length, (await auth.status()).authRevision];
}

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

  test(`${name} refuses what it does not understand`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const stage = await stageOn(cluster);
    const { client } = stage;
    const prepared = await prepare(stage);
    const [, ...right] = prepared;
    const before = await contentsOf(client);

    const mistakes = mistakesIn(name, right).map(([given, message]) => ({
      given,
      message,
      outcome: start(prepared, given),
    }));
    await cluster.advance(100);
    const isNamed = ({ outcome: { error }, message }: (typeof mistakes)[number]): boolean =>
      isRefused(error) && message.test(String(error));
    const missed = mistakes.filter((mistake) => !isNamed(mistake));
    const shown = missed.map(
      ({ given, outcome }) =>
        `${inspect(given.slice(-2), { depth: 1, breakLength: Infinity })}: ${String(outcome.error)}`,
    );
    assert.deepEqual(shown, []);
    assert.deepEqual(await contentsOf(client), before);

    if (name === 'connect') return;
    const optional = ['signal', 'timeoutMs'].filter((each) => calls.get(name)?.has(each)).map((each) => [each, null]);
    const understood = start(
      prepared,
      right.map((each) => (each instanceof Options ? { ...Object.fromEntries(optional), ...each.required } : each)),
    );
    await cluster.advance(100);
    assert.doesNotMatch(String(understood.error), /client: |TypeError|within null/);
  });
}

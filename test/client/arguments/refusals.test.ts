/** An argument that a public call does not understand is refused before anything is written. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { type Client, openSession, QuorateError } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { CALLS, Options, required, start } from './calls.js';

/** No call can make sense of this. */
const NONSENSE = Symbol('SECRET');
/** Options of other calls, which would widen or change a call that passed them on. */
const BORROWED = { prefix: true, keysOnly: true, limit: 1, ignoreValue: true };

/** Calls without options, to which no option of another call could be meant to apply. */
const IGNORES_SURPLUS =
  /^(TxnBuilder|Client|KeepAlive|Watcher|View|Comparison|WorkReporter|Registration|diffValues|op.txn|observeLeader)\b/;

type Mistake = readonly [given: readonly unknown[], message: RegExp];

function mistakesIn(name: string, right: readonly unknown[], known: readonly string[]): Mistake[] {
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
    const adding = (options: object, message?: RegExp) => instead({ ...argument.required, ...options }, message);
    const borrowed = Object.entries(BORROWED).filter(([option]) => !known.includes(option));
    const noOptions = [60_000, true, new AbortController().signal, new Map(), new Date(0), Promise.resolve({})];
    return [
      ...noOptions.map((wrong) => instead(wrong)),
      ...known.filter((option) => option !== 'initial').map((option) => adding({ [option]: NONSENSE })),
      ...borrowed.map(([option, value]) => adding({ [option]: value }, new RegExp(`no option "${option}"`))),
    ];
  });
  return [...wrong, ...surplus];
}

async function contentsOf({ kv, lease, auth }: Client): Promise<unknown> {
  return [(await kv.get('k')).header.revision, (await lease.list()).leases.length, (await auth.status()).authRevision];
}

const cluster = await testCluster({ members: 1, seed: 1 });
after(() => cluster.close());
const root = await cluster.client();

for (const [name, prepare] of Object.entries(CALLS)) {
  test(`${name} refuses what it does not understand`, async () => {
    const client = root.namespace(`${name}/`);
    await client.kv.put('k', '1');
    const prepared = await prepare({ client, session: await openSession(client) });
    const [, ...right] = prepared;
    const before = await contentsOf(client);

    const unknown = right.map((each) => (each instanceof Options ? { ...each.required, '???': 1 } : each));
    const asked = right.some((each) => each instanceof Options) ? start(prepared, unknown) : {};
    await cluster.advance(1);
    assert.doesNotMatch(String(asked.error), /link|clock|random/);
    const known = /takes an object with (.*)/.exec(String(asked.error))?.[1]?.split(/, | or /) ?? [];
    const mistakes = mistakesIn(name, right, known).map(([given, message]) => ({
      given,
      message,
      outcome: start(prepared, given),
    }));
    await cluster.advance(100);
    const missed = mistakes.filter(({ outcome: { error }, message }) => {
      const isRefused = error instanceof QuorateError && error.code === 'InvalidArgument';
      return !isRefused || !message.test(error.message);
    });
    const shown = missed.map(
      ({ given, outcome }) =>
        `${inspect(given.slice(-2), { depth: 1, breakLength: Infinity })}: ${String(outcome.error)}`,
    );
    assert.deepEqual(shown, []);
    assert.deepEqual(await contentsOf(client), before);
  });
}

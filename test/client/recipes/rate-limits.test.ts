/** Calls of a recipe that are made together all succeed, and keep their order, whichever requests a limit rejects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine } from 'xstate';
import { HIDDEN } from '../../../client/hidden.js';
import * as quorate from '../../../client/index.js';
import { limitError } from '../../../common/api/errors.js';
import { toText } from '../../../common/base/bytes.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { forSeeds } from '../../support/seeds.js';
import { follow } from '../client-of.js';
import { modelCluster } from '../model-client.js';
import { numbers } from './crowd.js';

const CALLS = 12;

/** Prepares a recipe, and returns its call. */
type Row<T> = (session: quorate.Session) => Promise<(number: number) => Promise<T>>;

const markOf = (number: number): string => `#${number}#`;

/** Each call stores its mark. */
const WRITERS: Readonly<Record<string, Row<unknown>>> = {
  enqueue: async ({ client }) => {
    const queue = quorate.createQueue(client, 'q');
    return (number) => queue.enqueue(markOf(number));
  },
  'enqueue with a priority': async ({ client }) => {
    const queue = quorate.createPriorityQueue(client, 'q');
    return (number) => queue.enqueue(markOf(number), 1);
  },
  schedule: async ({ client }) => {
    const tasks = quorate.createTaskScheduler(client, 't');
    return (number) => tasks.schedule(String(number), markOf(number));
  },
  'start and send': async ({ client }) => {
    const flow = quorate.createWorkflow(client, 'w', createMachine({ context: { mark: markOf(0) } }));
    return (number) => (number === 0 ? flow.start('a', undefined) : flow.send('a', { type: markOf(number) }));
  },
  save: async ({ client }) => {
    const config = await quorate.openConfig(client, 'c', String, { initial: '' });
    return (number) => config.save(markOf(number));
  },
  proclaim: async (session) => {
    const election = quorate.createElection(session, 'e');
    await election.campaign('');
    return (number) => election.proclaim(markOf(number));
  },
  update: async ({ client }) => {
    const registration = await quorate.createServiceRegistry(client, 's').register({ id: 'a', address: 'first' });
    return (number) => registration.update({ address: markOf(number) });
  },
  report: async ({ client }) => {
    const work = await quorate.startWork(client, 'p');
    return (number) => work.report(number === CALLS - 1 ? 100 : number, markOf(number));
  },
};

/** Each call queues with a key of its own. */
const LOCKS: Readonly<Record<string, Row<quorate.HeldLock>>> = {
  semaphore: async (session) => () => quorate.createSemaphore(session, 'l', 2).acquire(),
  'reader-writer lock': async (session) => (number) =>
    quorate.createRwMutex(session, 'l')[number % 2 === 0 ? 'read' : 'write'].acquire(),
  mutex: async ({ client }) => {
    const sessions = await Promise.all(numbers(CALLS).map(() => quorate.openSession(client)));
    return (number) => quorate.createMutex(sessions[number] ?? assert.fail(), 'l').acquire();
  },
};

function marksIn(request: Request): number[] {
  const text = JSON.stringify(request, (_, value: unknown) => {
    if (typeof value === 'bigint') return undefined;
    return value instanceof Uint8Array ? toText(value) : value;
  });
  return (text.match(/(?<=#)\d+(?=#)/g) ?? []).slice(0, 1).map(Number);
}

/** Returns the results of the calls, and the marks in the order in which they were stored. */
async function play<T>(chance: Chance, row: Row<T>) {
  const cluster = modelCluster();
  const call = await row(await quorate.openSession(cluster.client));
  const rejectedGroups = new Set<unknown>();
  const marks: number[] = [];
  // As a member does, it rejects the rest of a group too.
  cluster.before = (_, options) => {
    const group = options?.[HIDDEN]?.group ?? {};
    if (chance.happens(0.3)) rejectedGroups.add(group);
    if (rejectedGroups.has(group)) throw limitError(1, 'over the rate');
  };
  cluster.after = (request) => void marks.push(...marksIn(request));
  const outcome = follow(Promise.all(numbers(CALLS).map(call)));
  await cluster.clock.pass(60_000);
  assert.ifError(outcome.error);
  return { results: outcome.value ?? assert.fail('a call hangs'), marks };
}

const ascending = (list: readonly number[]): number[] => list.toSorted((a, b) => a - b);

for (const [name, row] of Object.entries(WRITERS)) {
  test(`[safety] calls of ${name} are stored in their order`, (t) =>
    forSeeds(4, async (seed) => {
      // The model sends no heartbeats, so a configuration logs an outage.
      t.mock.method(console, 'error', () => undefined);
      const { marks } = await play(createChance(seed), row);
      assert.deepEqual(marks, ascending(marks));
      assert.equal(marks.at(-1), CALLS - 1);
    }));
}

for (const [name, row] of Object.entries(LOCKS)) {
  test(`the callers of a ${name} queue in their order`, () =>
    forSeeds(3, async (seed) => {
      const { results } = await play(createChance(seed), async (session) => {
        const acquire = await row(session);
        return async (number) => {
          await using held = await acquire(number);
          return held.fencingToken;
        };
      });
      assert.deepEqual(results, ascending(results));
    }));
}

test('the timeout of a call ends its wait for a rate, and a limit of 0 is not waited for', async () => {
  for (const [name, limit, timeoutMs] of [
    ['a rate', 1, 1_000],
    ['a limit of 0', 0, undefined],
  ] as const) {
    const cluster = modelCluster();
    const refusal = limitError(limit, name);
    cluster.before = () => Promise.reject(refusal);
    const call = follow(quorate.createQueue(cluster.client, 'q').enqueue('', { timeoutMs }));
    await cluster.clock.pass(timeoutMs ?? 0);
    assert.equal(call.error?.message, refusal.message);
  }
});

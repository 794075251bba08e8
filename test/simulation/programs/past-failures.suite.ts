/** Scripts of the faults that seeds have found in recipes. Unlike a seed, a script outlasts changes to the product. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine } from 'xstate';
import { hiddenOf } from '../../../client/hidden.js';
import {
  type Client,
  connect,
  createDoubleBarrier,
  createRwMutex,
  createTaskScheduler,
  createWorkflow,
  openSession,
  startWork,
} from '../../../client/index.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { playCluster, type Stage } from '../engine/cluster-script.js';
import { TroubledLink } from './troubled-link.js';

type Script = (stage: Stage, client: Client, lanes: TroubledLink['lanes']) => Promise<void>;

async function connectTo(stage: Stage, timeoutMs: number) {
  const { cluster } = stage;
  const process = createIncarnation(cluster.world);
  const random = cluster.world.chance.fork();
  const link = new TroubledLink(cluster, process, random);
  await stage.leader(cluster.members);
  const client = await connect({ clusterName: 'simulated', link, clock: process.clock, random, timeoutMs });
  return { client, lanes: link.lanes };
}

async function play(timeoutMs: number, script: Script): Promise<void> {
  const withClient = async (stage: Stage): Promise<void> => {
    const { client, lanes } = await connectTo(stage, timeoutMs);
    await script(stage, client, lanes);
  };
  assert.ifError(await playCluster(1, undefined, withClient, 1));
}

test('a request for a reader-writer lock that arrives after the release leaves no key', () =>
  play(100, async (stage, client, { requests }) => {
    const session = await stage.done(openSession(client));
    requests.detour(700);
    const held = await stage.done(createRwMutex(session, 'rw').write.acquire());
    await stage.done(held.release());
    await stage.pass(2_000);
    assert.equal((await stage.done(client.kv.get('rw/', { prefix: true }))).count, 0);
  }));

test('a report of progress that arrives after the last one does not take that with it', () =>
  play(5_000, async (stage, client, { requests, responses }) => {
    const reporter = await stage.done(startWork(client, 'work'));
    requests.detour(5);
    responses.stall(2_000);
    const late = reporter.report(50);
    await stage.pass(10);
    await stage.done(Promise.all([late, reporter.report(100)]));
    assert.deepEqual(await stage.done(client.json().get('work')), { percent: 100, note: '' });
  }));

test('a participant that has given up does not open a double barrier for a later one', () =>
  play(5_000, async (stage, client, { requests }) => {
    const session = await stage.done(openSession(client));
    const enter = (timeoutMs: number) =>
      assert.rejects(createDoubleBarrier(session, 'rounds', 2).enter({ timeoutMs }), { code: 'DeadlineExceeded' });
    const { get } = client.kv;
    const holdUpOpening: typeof get = async (...given) => {
      const found = await get(...given);
      if (found.count === 2) requests.detour(2);
      return found;
    };
    Object.assign(client.kv, { get: holdUpOpening });
    await stage.done(Promise.all([enter(50), enter(50)]));
    await stage.pass(50);
    await stage.done(enter(2_000));
  }));

test("an event that comes during a worker's slow read does not beat an older timer", () =>
  play(5_000, async (stage, client, { requests }) => {
    const states = { open: { on: { pay: 'paid' }, after: { 3_000: 'expired' } }, paid: {}, expired: {} };
    const machine = createMachine({ initial: 'open', states });
    const sender = createWorkflow((await connectTo(stage, 5_000)).client, 'orders', machine);
    void createWorkflow(client, 'orders', machine).work();
    await stage.done(sender.start('1'));
    await stage.pass(2_500);
    const { txn } = client.kv;
    const holdUpOnce: typeof txn = (...given) => {
      Object.assign(client.kv, { txn });
      requests.stall(1_000);
      return txn(...given);
    };
    Object.assign(client.kv, { txn: holdUpOnce });
    await stage.done(sender.send('1', { type: 'wake' }));
    await stage.pass(700);
    await stage.done(sender.send('1', { type: 'pay' }));
    await stage.pass(1_000);
    assert.equal((await stage.done(sender.snapshot('1')))?.value, 'expired');
  }));

test('a task is not early if its moment is the latest that its producer takes the time to be', () =>
  play(5_000, async (stage, client, { requests }) => {
    const tasks = createTaskScheduler(client, 'tasks');
    const started = Promise.withResolvers<number>();
    void tasks.work({ name: 'worker', run: () => started.resolve(Date.now()) });
    requests.stall(200);
    const { latest_ms } = await stage.done(hiddenOf(client).time.read({}));
    await stage.done(tasks.schedule('soon', null, { at: new Date(latest_ms) }));
    assert.ok((await stage.done(started.promise)) >= latest_ms);
  }));

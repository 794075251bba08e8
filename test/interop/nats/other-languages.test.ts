/**
 * The Go and Python programs of examples/ follow, register and lead through faults, and Python gives work to TypeScript
 * workers. The guide quotes the Python.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import type { Msg } from 'nats';
import { createMachine } from 'xstate';
import { createServiceRegistry, createTaskScheduler, createWorkflow } from '../../../client/index.js';
import { blocks } from '../../examples/blocks.js';
import { insist } from '../../process/chaos/patience.js';
import { leaderOf } from '../../process/support/cluster.js';
import { endWithThisProcess } from '../../process/support/processes.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { projectRoot } from '../../support/directories.js';
import { Program } from '../../support/programs.js';
import { inTime, until } from '../../support/until.js';
import { checkExchange } from './described-client.js';
import { buildGo, python, pythonEnvironment, pythonProducer, withGo, withPython } from './programs.js';

async function runThroughFaults(t: TestContext, program: string, ...args: string[]): Promise<void> {
  const cluster = await withCluster({ clusterName: 'quorate' }, t);
  const client = await cluster.connect();
  const env = { ...pythonEnvironment, QUORATE_SERVERS: cluster.servers.join() };
  const tokens: { readonly name: string; readonly token: number }[] = [];
  const start = (name: string) => {
    const child = spawn(program, [...args, name], { env, stdio: ['ignore', 'pipe', 'ignore'] });
    endWithThisProcess(child);
    const running = { name, child, exited: once(child, 'exit'), config: '' };
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith('config')) running.config = line;
      else tokens.push({ name, token: Number(line.split(' ').at(-1)) });
    });
    cluster.beforeStop(() => child.kill('SIGKILL'));
    return running;
  };
  const programs = [start('a'), start('b')];
  const registry = createServiceRegistry(client, 'services');
  const untilAllWork = async (value: string): Promise<void> => {
    await insist(() => client.kv.put('config/state', value));
    const seen = tokens.length;
    await until(`both show "${value}"`, () => programs.every(({ config }) => config.includes(value)));
    await until('one leads', () => tokens.length > seen);
    const addresses = async () => (await insist(() => registry.list())).map(({ address }) => address).join();
    await until('both are registered', async () => (await addresses()) === 'a:8080,b:8080');
  };
  await client.kv.put('config/old', 'obsolete');
  await untilAllWork('started');

  const leader = await leaderOf(client, cluster.names);
  await cluster.kill(leader);
  await untilAllWork('without the leader');
  await cluster.start(leader);

  await cluster.stopNats();
  await cluster.startNats();
  await untilAllWork('after a restart of NATS');

  for (const { child } of programs) child.kill('SIGSTOP');
  // A waiting request takes the first change with it. The next request finds the others compacted.
  await insist(() => client.kv.put('config/state', 'frozen'));
  await insist(() => client.kv.delete('config/old'));
  const { header } = await insist(() => client.kv.delete('services/', { prefix: true }));
  await insist(() => client.kv.compact(header.revision));
  for (const { child } of programs) child.kill('SIGCONT');
  await untilAllWork('after a compaction');
  for (const { config } of programs) assert.doesNotMatch(config, /obsolete/);

  const contenders = async () => (await insist(() => client.kv.get('boss/', { prefix: true }))).count;
  const stop = async ({ name, child, exited }: ReturnType<typeof start>): Promise<void> => {
    child.kill('SIGTERM');
    child.kill('SIGCONT');
    assert.deepEqual(await inTime(`${name} exits`, exited), [0, null]);
  };
  const holder = programs.find(({ name }) => name === tokens.at(-1)?.name);
  const successor = programs.find((each) => each !== holder);
  assert.ok(holder && successor);
  await stop(holder);
  assert.ok((await contenders()) < 2, 'it has resigned');
  await until('the other leads', () => tokens.at(-1)?.name === successor.name);

  // A frozen standby gets its signal together with a response, and must obey it all the same.
  const standby = start('c');
  await until('a third waits', async () => (await contenders()) === 2);
  standby.child.kill('SIGSTOP');
  await stop(successor);
  await stop(standby);

  for (const [at, { name, token }] of tokens.slice(1).entries()) {
    const before = tokens[at];
    assert.ok(token > (before?.token ?? 0) || (token === before?.token && name === before.name));
  }
}

async function runOnFullStore(t: TestContext, program: string, ...args: string[]): Promise<void> {
  let quota = '64MiB';
  const flags = () => ({ 'quota-backend-bytes': quota });
  const cluster = await withCluster({ clusterName: 'quorate', nodes: 1, steadyLeader: true, flags }, t);
  const client = await cluster.connect();
  await client.kv.put('config/state', 'full');
  // Well beyond the quota: a store that was filled to the last byte may have room for a small key a moment later.
  for (let i = 0; i < 25; i++) await client.kv.put(`filler/${i}`, randomBytes(200_000));
  quota = '4MiB';
  await cluster.kill('n1', 'SIGTERM');
  await cluster.start('n1');
  const spy = await cluster.connectNats();
  const timeouts = new Set<string | undefined>();
  const senders = new Set<string | undefined>();
  spy.subscribe('quorate.kv.put', {
    callback: (_, { headers }) => {
      timeouts.add(headers?.get('Quorate-Timeout-Ms'));
      senders.add(headers?.get('Quorate-Sender'));
    },
  });
  const requests: Msg[] = [];
  const subjects = ['kv.put', 'watch.history', 'election.campaign', 'election.resign'].map((op) => `quorate.${op}`);
  for (const subject of subjects) spy.subscribe(subject, { callback: (_, message) => void requests.push(message) });
  await spy.flush();

  const env = { ...pythonEnvironment, QUORATE_SERVERS: cluster.servers.join() };
  const running = new Program(program, [...args, 'a'], { wholeEnv: env });
  cluster.beforeStop(() => running.child.kill('SIGKILL'));
  await running.printed(/kv.put failed: .*space exceeded/);
  await running.printed(/election.campaign failed: .*space exceeded/);
  await running.printed(/config .*full/);

  const { header } = await client.kv.delete('filler/', { prefix: true });
  await client.kv.compact(header.revision, { physical: true });
  await running.printed(/leading with token/);
  await until('it is registered', async () => (await client.kv.get('services/a')).count === 1);
  assert.deepEqual([...timeouts], ['3000']);
  assert.match([...senders].join(' '), /^\S{22,}$/);

  running.child.kill('SIGTERM');
  await until('it has sent each request', () =>
    subjects.every((each) => requests.some(({ subject }) => subject === each)),
  );
  for (const request of requests) checkExchange(request.subject, request.string());
}

test('Python', withPython, (t) => runThroughFaults(t, 'python3', python));
test('Python outlives a full store', withPython, (t) => runOnFullStore(t, 'python3', python));

test('Python gives work to TypeScript workers', withPython, async (t) => {
  const cluster = await withCluster({ clusterName: 'quorate', nodes: 1, steadyLeader: true }, t);
  const client = await cluster.connect();
  const env = { ...pythonEnvironment, QUORATE_SERVERS: cluster.servers.join() };
  const produce = async (...args: string[]) =>
    (await promisify(execFile)('python3', [pythonProducer, ...args], { env })).stdout.trim();
  const stop = new AbortController();
  const { signal } = stop;
  const workers: Promise<void>[] = [];
  cluster.beforeStop(() => {
    stop.abort();
    return Promise.all(workers);
  });

  await t.test('a task starts when it is due, and its name is taken', async () => {
    const tasks = createTaskScheduler(client, 'mail');
    const ran: unknown[] = [];
    assert.equal(await produce('task', 'tomorrow', '86400000'), 'True');
    assert.equal(await produce('task', 'now', '0'), 'True');
    assert.equal(await produce('task', 'now', '0'), 'False');
    workers.push(tasks.work({ name: 'worker', run: ({ work }) => ran.push(work), signal }));
    assert.equal(await produce('task', 'soon/ü', '300'), 'True');
    await until('two have run', () => ran.length >= 2);
    assert.deepEqual(ran, [{ to: 'now' }, { to: 'soon/ü' }]);
  });

  await t.test('an event is applied once, in its place among the timers', async () => {
    const machine = createMachine({
      initial: 'open',
      states: {
        open: { on: { pay: 'due' } },
        due: { after: { 1: 'late' }, on: { ship: 'early' } },
        late: { on: { ship: 'shipped' } },
        early: { type: 'final' },
        shipped: { type: 'final' },
      },
    });
    const orders = createWorkflow(client, 'orders', machine);
    const id = 'ü/50%2F';
    await orders.start(id);
    assert.equal(await produce('event', id, 'pay', 'a/%'), 'True');
    assert.equal(await orders.send(id, { type: 'pay' }, { eventId: 'a/%' }), false);
    assert.equal(await produce('event', id, 'ship', 'b'), 'True');
    // Only the times of the two events can tell the worker that the timer came between them.
    workers.push(orders.work({ signal }));
    await until('it is done', async () => (await orders.snapshot(id))?.status === 'done');
    assert.equal((await orders.snapshot(id))?.value, 'shipped');
    assert.equal(await produce('event', id, 'ship', 'b'), 'False');
    await assert.rejects(produce('event', id, 'ship', 'c'), /is unknown, or has finished/);
    await assert.rejects(produce('event', 'other', 'ship', 'c'), /is unknown, or has finished/);
  });
});

test('Go', withGo, async (t) => runThroughFaults(t, await buildGo()));
test('Go outlives a full store', withGo, async (t) => runOnFullStore(t, await buildGo()));

test("the guide's code is that of the Python programs", () => {
  const quoted = blocks(readFileSync(join(projectRoot, 'docs', 'other-languages.md'), 'utf8'), 'python');
  assert.ok(quoted.length > 0);
  const code = [python, pythonProducer].map((file) => readFileSync(file, 'utf8')).join('');
  for (const block of quoted) assert.ok(code.includes(block), block);
});

/** A small program for each function that a program can hand to the client. contract.test.ts makes it misbehave. */
import { createMachine } from 'xstate';
import * as quorate from '../../../client/index.js';
import type { Client, ConnectOptions, Inspect } from '../../../client/index.js';
import type { LimitValues } from '../../../common/api/limit-rules.js';
import { testCluster } from '../../../test-kit/testing/index.js';

export interface Stage {
  readonly client: Client;
  /** Makes the function under test. It does what `behave` does, unless the test makes it misbehave. */
  readonly callback: <Result = undefined>(behave?: (...given: never[]) => Result) => (...given: unknown[]) => Result;
  /** Aborts when the program is to stop. */
  readonly signal: AbortSignal;
  readonly sleep: (span_ms: number) => Promise<void>;
  readonly connect: (options: ConnectOptions) => Promise<Client>;
  readonly setRules: (rules: Record<string, LimitValues>) => void;
}

export interface Row {
  /** As `findCallbacks` names it. */
  readonly name: string;
  /** Tells rows of the same name apart. */
  readonly where?: string;
  /**
   * - `listener`: nothing depends on it.
   * - `stopper`: the same, but its failure may end the call that it was given to.
   * - `needed`: the client waits for it. The program stores `done` only if it has succeeded.
   * - `timed`: the same, and it is reported if it hangs.
   */
  readonly role: 'listener' | 'stopper' | 'needed' | 'timed';
  /** The program runs in another cluster's time, so the test has to wait for it. */
  readonly hasOwnCluster?: true;
  readonly run: (stage: Stage) => Promise<unknown>;
}

const STAND_IN = 'it stands in for a part of the platform, without which the client can neither work nor report';

/** By the beginning of their names. */
export const NO_CALLBACKS: Readonly<Record<string, string>> = {
  'Clock.': STAND_IN,
  'Random.': STAND_IN,
  'ClientLink.': STAND_IN,
  'LinkStream.': STAND_IN,
  'WorkflowOptions.migrate':
    'like a part of the machine, it must return at once, and its failure sets the instance aside',
  'TestClusterOptions.': 'its failure must fail the test, even one that never closes its cluster',
  'NatsConnectionLike.': 'the methods of a NATS library; transport/nats/ turns their failures into errors of calls',
};

const done = () => ({ state: 'done', items: [1, 2] });

const failing = (): never => {
  throw new Error('the work has failed');
};

const untilAborted = ({ signal }: { signal: AbortSignal }) =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

const schemaOf = ({ callback }: Stage): quorate.Schema => ({
  '~standard': { validate: callback((value: unknown) => ({ value: structuredClone(value) })) },
});

/** Stores what a reader has after a valid, an invalid and another valid value. */
async function follow({ client, sleep }: Stage, read: () => unknown): Promise<void> {
  for (const text of ['1', 'not JSON', '2']) {
    await client.kv.put('value', text);
    await sleep(100);
  }
  await client.json().put('read', read());
}

async function followConfig(stage: Stage, options: quorate.ConfigOptions<number>): Promise<void> {
  const config = await quorate.openConfig(stage.client, 'value', Number, { initial: 0, ...options });
  await follow(stage, () => config.current);
}

async function followView(stage: Stage, options: quorate.ViewOptions, listener = (): unknown => undefined) {
  const view = await quorate.openView(stage.client, 'value', { as: 'json', ...options });
  const counts: number[] = [];
  view.onChange(listener);
  view.onChange((changes) => counts.push(changes.length));
  await follow(stage, () => [view.get('value'), counts]);
}

async function work(stage: Stage, options: Partial<quorate.LastingWorkerOptions>, records?: quorate.RecordOptions) {
  const tasks = quorate.createTaskScheduler(stage.client, 'jobs', records);
  await tasks.schedule('a', { items: [1, 2] }, { attemptsMax: 2 });
  await tasks.work({ name: 'worker', run: done, signal: stage.signal, ...options });
}

async function holdLock({ client }: Stage, create: (session: quorate.Session) => quorate.Lock): Promise<void> {
  const lock = create(await quorate.openSession(client));
  await lock.lock();
  await client.kv.txn().if(lock.isOwner()).then(quorate.op.put('guarded', 'done')).commit();
  await lock.unlock();
}

const lockRow = (where: string, create: (session: quorate.Session, inspect: Inspect) => quorate.Lock): Row => ({
  name: 'RecipeOptions.inspect',
  where,
  role: 'listener',
  run: (stage) => holdLock(stage, (session) => create(session, stage.callback())),
});

const connectionRows: readonly Row[] = [
  {
    name: 'ConnectOptions.onCall',
    role: 'listener',
    run: async ({ connect, callback }) => (await connect({ onCall: callback() })).kv.put('key', 'done'),
  },
  {
    name: 'ConnectOptions.onCall()',
    role: 'listener',
    run: async ({ connect, callback }) => (await connect({ onCall: () => callback() })).kv.put('key', 'done'),
  },
  {
    name: 'KeepAlive.onRenewed(listener)',
    role: 'listener',
    run: async ({ client, callback, sleep }) => {
      const { id } = await client.lease.grant(3_000);
      const keepAlive = client.lease.keepAlive(id);
      let renewals = 0;
      keepAlive.onRenewed(callback());
      keepAlive.onRenewed(() => renewals++);
      await sleep(5_000);
      await client.json().put('renewals', renewals, { lease: id });
    },
  },
  {
    name: 'SnapshotOptions.onProgress',
    role: 'stopper',
    // A cluster in memory begins a snapshot, but has no file to write it to.
    run: ({ client, callback }) => client.maintenance.snapshot({ onProgress: callback() }),
  },
  {
    name: 'UndoPlanOptions.onProgress',
    role: 'stopper',
    run: async ({ client, callback }) => {
      const { header } = await client.kv.put('first', '');
      await Promise.all(Array.from({ length: 130 }, (_, n) => client.kv.put(`keys/${n}`, '')));
      let report = (_: string): unknown => undefined;
      const options = { to: header.revision, prefix: true, onProgress: (line: string) => report(line) };
      const plan = await quorate.planUndo(client, 'keys/', options);
      report = callback();
      await plan.write();
    },
  },
  {
    name: 'UndoPlanOptions.readCompacted',
    role: 'needed',
    run: async ({ client, callback }) => {
      const first = await client.kv.put('key', 'done');
      const { header } = await client.kv.put('key', 'wrong');
      await client.kv.compact(header.revision);
      const readCompacted = callback(async () => [{ key: Buffer.from('key'), value: Buffer.from('done'), lease: 0n }]);
      await (await quorate.planUndo(client, 'key', { to: first.header.revision, readCompacted })).write();
    },
  },
];

const valueRows: readonly Row[] = [
  {
    name: 'Schema.~standard.validate',
    where: 'put',
    role: 'timed',
    run: (stage) => stage.client.json(schemaOf(stage)).put('key', done()),
  },
  {
    name: 'Schema.~standard.validate',
    where: 'view',
    role: 'timed',
    run: async (stage) => {
      const view = await quorate.openView(stage.client, 'key', { schema: schemaOf(stage) });
      await view.reached(await stage.client.json().put('key', { a: 1 }));
      for (const error of view.invalid.values()) throw error;
      await stage.client.kv.put('result', 'done');
    },
  },
  {
    name: 'openConfig(validate)',
    where: 'save',
    role: 'timed',
    run: async ({ client, callback }) => {
      const validate = callback((value: unknown) => structuredClone(value));
      const config = await quorate.openConfig(client, 'key', validate, { initial: done() });
      await config.save(config.current);
    },
  },
  {
    name: 'openConfig(validate)',
    where: 'watch',
    role: 'timed',
    run: async (stage) => {
      const validate = stage.callback(() => 'done');
      const config = await quorate.openConfig(stage.client, 'value', validate, { initial: 'initial' });
      await follow(stage, () => config.current);
    },
  },
  { name: 'ConfigOptions.onChange', role: 'listener', run: (s) => followConfig(s, { onChange: s.callback() }) },
  { name: 'ConfigOptions.onInvalid', role: 'listener', run: (s) => followConfig(s, { onInvalid: s.callback() }) },
  { name: 'ConfigOptions.onRejected', role: 'listener', run: (s) => followConfig(s, { onRejected: s.callback() }) },
  {
    name: 'ConfigOptions.onRejected',
    where: 'after a failure of onChange',
    role: 'listener',
    run: (stage) => followConfig(stage, { onChange: failing, onRejected: stage.callback() }),
  },
  { name: 'View.onChange(listener)', role: 'listener', run: (s) => followView(s, {}, s.callback()) },
  { name: 'ViewOptions.onInvalid', role: 'listener', run: (s) => followView(s, { onInvalid: s.callback() }) },
  {
    name: 'ViewOptions.onListenerError',
    role: 'listener',
    run: (stage) => followView(stage, { onListenerError: stage.callback() }, failing),
  },
  {
    name: 'RecordOptions.onInvalid',
    where: 'registry',
    role: 'stopper',
    run: async ({ client, callback }) => {
      await client.kv.put('service/a', 'not JSON');
      const endpoints = await quorate.createServiceRegistry(client, 'service', { onInvalid: callback() }).list();
      await client.json().put('listed', endpoints);
    },
  },
  {
    name: 'transact(apply)',
    role: 'needed',
    run: ({ client, callback }) => {
      const compute = callback(() => 'done');
      return quorate.transact(client, async (stm) => {
        const buffer = Buffer.from('done');
        stm.put('key', buffer);
        await Promise.resolve(compute(buffer));
      });
    },
  },
];

const lockRows: readonly Row[] = [
  {
    name: 'SessionOptions.inspect',
    role: 'listener',
    run: async ({ client, callback }) => {
      const session = await quorate.openSession(client, { ttlMs: 3_000, inspect: callback() });
      await client.kv.put('key', 'done', { lease: session.lease });
    },
  },
  {
    name: 'PresenceOptions.inspect',
    role: 'listener',
    run: ({ client, callback }) => quorate.startWork(client, 'key', { ttlMs: 3_000, inspect: callback() }),
  },
  lockRow('mutex', (session, inspect) => quorate.createMutex(session, 'lock', { inspect })),
  lockRow('semaphore', (session, inspect) => quorate.createSemaphore(session, 'lock', 2, { inspect })),
  {
    name: 'exclusively(work)',
    role: 'needed',
    run: async ({ client, callback }) =>
      client.json().put('key', await quorate.exclusively(client, 'a', callback(done))),
  },
  {
    name: 'oncePerTick(work)',
    role: 'needed',
    run: ({ client, callback, signal }) => quorate.oncePerTick(client, 'a', callback(), { everyMs: 1_000, signal }),
  },
  {
    name: 'TickOptions.onError',
    role: 'timed',
    run: async ({ client, callback, signal }) => {
      let ticks = 0;
      const tick = () => (++ticks === 1 ? failing() : client.kv.put('key', 'done'));
      await quorate.oncePerTick(client, 'a', tick, { everyMs: 1_000, signal, onError: callback() });
    },
  },
];

async function runWorkflow({ client, signal }: Stage, options: quorate.WorkflowOptions, more = {}): Promise<void> {
  const machine = createMachine({
    context: { items: [1, 2] },
    initial: 'a',
    states: { a: { after: { 1: 'b' } }, b: { entry: failing } },
  });
  const workflow = quorate.createWorkflow(client, 'a', machine, options);
  await workflow.start('one');
  await workflow.work({ signal, onError: () => undefined, ...more });
}

const workerRows: readonly Row[] = [
  { name: 'WorkflowOptions.inspect', role: 'listener', run: (s) => runWorkflow(s, { inspect: s.callback() }) },
  { name: 'WorkflowWorkerOptions.onError', role: 'stopper', run: (s) => runWorkflow(s, {}, { onError: s.callback() }) },
  { name: 'WorkerOptions.run', role: 'needed', run: (s) => work(s, { run: s.callback(done) }) },
  { name: 'WorkerOptions.inspect', role: 'listener', run: (s) => work(s, { inspect: s.callback() }) },
  {
    name: 'WorkerOptions.onError',
    role: 'stopper',
    run: (stage) =>
      work(stage, { run: ({ attempt }) => (attempt === 1 ? failing() : done()), onError: stage.callback() }),
  },
  {
    name: 'WorkerOptions.onFull',
    role: 'stopper',
    run: async (stage) => {
      stage.setRules({ 'jobs/': { keys: 1 } });
      void stage.sleep(2_000).then(() => stage.setRules({}));
      await work(stage, { onFull: stage.callback() });
    },
  },
  {
    name: 'RecordOptions.onInvalid',
    where: 'worker',
    role: 'stopper',
    run: async (stage) => {
      await stage.client.kv.put('jobs/task/other', 'not JSON');
      await work(stage, {}, { onInvalid: stage.callback() });
    },
  },
  {
    name: 'sharePartitions(work)',
    role: 'needed',
    run: ({ client, callback, signal }) => quorate.sharePartitions(client, 'a', 2, callback(untilAborted), { signal }),
  },
  {
    name: 'PartitionOptions.onError',
    role: 'stopper',
    run: ({ client, callback, signal }) =>
      quorate.sharePartitions(client, 'a', 2, failing, { signal, onError: callback() }),
  },
  {
    name: 'PartitionOptions.inspect',
    role: 'listener',
    run: ({ client, callback, signal }) =>
      quorate.sharePartitions(client, 'a', 2, untilAborted, { signal, inspect: callback() }),
  },
];

const testKitRow: Row = {
  name: 'TestCluster.until(condition)',
  role: 'needed',
  hasOwnCluster: true,
  run: async ({ client, callback }) => {
    const cluster = await testCluster({ members: 1, seed: 1 });
    await cluster.until(callback(done), { within: '1s' }).finally(() => cluster.close());
    await client.kv.put('key', 'done');
  },
};

export const ROWS: readonly Row[] = [...connectionRows, ...valueRows, ...lockRows, ...workerRows, testKitRow];

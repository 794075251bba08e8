/** Nothing live goes stale in silence: each live thing meets each cause that can keep it from following. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { format } from 'node:util';
import * as quorate from '../../../client/index.js';
import { start } from '../../actors/requests/limits/limited-cluster.js';

type Client = quorate.Client;

interface Stage {
  readonly client: Client;
  readonly signal: AbortSignal;
  readonly schema: quorate.Schema;
  /** Reads an iterator in the background, and returns a function that gives its latest item. */
  readonly latestOf: <T>(items: AsyncIterable<T>) => () => T | undefined;
}

interface Thing {
  /** The exported functions that lead to it. */
  readonly calls: readonly string[];
  /** `copy`: it must follow again. `iterator`: it may throw instead. `key`: it keeps a key in the store. */
  readonly kind: 'copy' | 'iterator' | 'key';
  /** Makes the store differ from what the live thing has. */
  readonly change: (root: Client, n: number) => Promise<unknown>;
  /** Returns a function that says whether it has caught up with change `n`. */
  readonly open: (stage: Stage) => Promise<(n: number) => boolean> | ((n: number) => boolean);
}

const putNumber = (root: Client, n: number) => root.json().put('app/value', n);
const removeKeys = (root: Client) => root.kv.delete('app/', { prefix: true });

const THINGS: Readonly<Record<string, Thing>> = {
  view: {
    calls: ['openView'],
    kind: 'copy',
    change: putNumber,
    open: async ({ client, signal, schema }) => {
      const view = await quorate.openView(client, 'app/', { signal, schema, maxKeys: 5, maxBytes: 1_000 });
      return (n) => view.get('app/value') === n && !view.stale;
    },
  },
  configuration: {
    calls: ['openConfig'],
    kind: 'copy',
    change: putNumber,
    open: async ({ client, signal, schema }) => {
      const config = await quorate.openConfig(client, 'app/value', schema, { signal, initial: 0 });
      return (n) => config.current === n;
    },
  },
  'watch of a registry': {
    calls: ['createServiceRegistry'],
    kind: 'iterator',
    change: (root, n) => root.json().put('app/a', { Addr: `${n}` }),
    open: ({ client, signal, latestOf }) => {
      const latest = latestOf(quorate.createServiceRegistry(client, 'app').watch({ signal }));
      return (n) => latest()?.[0]?.address === `${n}`;
    },
  },
  'watch of a probe': {
    calls: ['createLivenessProbe'],
    kind: 'iterator',
    change: (root, n) => quorate.createLivenessProbe(root, 'app').join(`${n}`, { ttlMs: 3_600_000 }),
    open: ({ client, signal, latestOf }) => {
      const latest = latestOf(quorate.createLivenessProbe(client, 'app').watch({ signal }));
      return (n) => latest()?.name === `${n}`;
    },
  },
  'follower of progress': {
    calls: ['followWork'],
    kind: 'iterator',
    change: (root, percent) => root.json().put('app/work', { percent }),
    open: ({ client, signal, latestOf }) => {
      const latest = latestOf(quorate.followWork(client, 'app/work', signal));
      return (n) => latest()?.percent === n;
    },
  },
  'follower of a task': {
    calls: ['createTaskScheduler'],
    kind: 'iterator',
    change: (root, n) => {
      const tasks = quorate.createTaskScheduler(root, 'app');
      return n === 1 ? tasks.schedule('a', null) : tasks.cancel('a');
    },
    open: ({ client, signal, latestOf }) => {
      const latest = latestOf(quorate.createTaskScheduler(client, 'app').follow('a', { signal }));
      return (n) => latest()?.state === (n === 1 ? 'Scheduled' : 'Failed');
    },
  },
  'observer of a leader': {
    calls: ['observeLeader', 'createElection', 'resumeElection'],
    kind: 'iterator',
    change: (root, n) => root.text.put('app/694d77aa9e38260f', `${n}`, { ttlMs: 3_600_000 }),
    open: ({ client, signal, latestOf }) => {
      const latest = latestOf(quorate.observeLeader(client, 'app', signal));
      return (n) => Buffer.from(latest()?.value ?? []).toString() === `${n}`;
    },
  },
  registration: {
    calls: ['createServiceRegistry', 'startWork'],
    kind: 'key',
    change: removeKeys,
    open: async ({ client }) => {
      const registration = await quorate.createServiceRegistry(client, 'app').register({ id: 'a', address: 'a:80' });
      return () => registration.here;
    },
  },
  'name in a probe': {
    calls: ['createLivenessProbe'],
    kind: 'key',
    change: removeKeys,
    open: async ({ client }) => {
      const me = await quorate.createLivenessProbe(client, 'app').join('me');
      return () => me.here;
    },
  },
};

/** The functions that keep nothing up to date, by the reason. */
const NOT_LIVE = {
  'it gives one result': `connect diffValues keyExists keyMissing leaderOf planUndo transact
    createBarrier createDoubleBarrier createPriorityQueue createQueue createWorkflow`,
  'its signal reports a loss': `openSession createMutex createRwMutex createSemaphore
    exclusively oncePerTick sharePartitions`,
};

test('every exported function has a row, or a reason why it is not live', () => {
  const exported = Object.entries(quorate).filter(
    ([name, value]) => typeof value === 'function' && /^[a-z]/.test(name),
  );
  const excused = Object.values(NOT_LIVE).flatMap((names) => names.split(/\s+/));
  const listed = new Set([...Object.values(THINGS).flatMap(({ calls }) => calls), ...excused]);
  assert.deepEqual([...listed].sort(), exported.map(([name]) => name).sort());
});

async function startWorld(t: TestContext) {
  const log: string[] = [];
  t.mock.method(console, 'error', (...parts: unknown[]) => log.push(format(...parts)));
  const world = await start(t, {}, { members: 3 });
  const { run, client } = world;
  const permit = ({ auth }: Client) => auth.roleGrantPermission('app', 'app/', 'readwrite', { prefix: true });
  for (const name of ['root', 'app']) {
    await run(client.auth.userAdd(name, 'secret'));
    await run(client.auth.roleAdd(name));
    await run(client.auth.userGrantRole(name, name));
  }
  await run(permit(client));
  await run(client.auth.enable());
  const root = await world.open('root');
  const { host, link, clock, random } = world.cluster.connect('app');
  const app = await run(quorate.connect({ link, clock, random, username: 'app', userPassword: 'secret' }));
  return { ...world, host, log, root, app, permit, validator: { hangs: false } };
}

type World = Awaited<ReturnType<typeof startWorld>>;

interface Cause {
  /** The things or kinds that it can hit. Default: all. */
  readonly hits?: readonly string[];
  /** The store takes no change meanwhile. */
  readonly stopsWrites?: true;
  readonly logged: RegExp;
  readonly begin: (world: World) => unknown;
  readonly end: (world: World) => unknown;
}

const putAll = (root: Client, count: number, value: string) =>
  Promise.all(Array.from({ length: count }, (_, n) => root.json().put(`app/more/${n}`, value)));
const removeMore = ({ root }: World) => root.kv.delete('app/more/', { prefix: true });

const CAUSES: Readonly<Record<string, Cause>> = {
  'a lost connection': {
    logged: /./,
    begin: ({ host }) => host.cutOff(),
    end: ({ host }) => host.heal(),
  },
  'a lost quorum': {
    stopsWrites: true,
    logged: /./,
    begin: ({ cluster }) => cluster.members.slice(1).forEach((member) => member.cutOff()),
    end: ({ cluster }) => cluster.members.forEach((member) => member.heal()),
  },
  'a revoked permission': {
    logged: /permission denied/,
    begin: ({ root }) => root.auth.roleRevokePermission('app', 'app/', { prefix: true }),
    end: ({ root, permit }) => permit(root),
  },
  'a missing user': {
    logged: /authentication failed|permission denied/,
    begin: ({ root }) => root.auth.userDelete('app'),
    end: async ({ root }) => {
      await root.auth.userAdd('app', 'secret');
      await root.auth.userGrantRole('app', 'app');
    },
  },
  'a limit that allows no request': {
    logged: /allows 0/,
    begin: async ({ cluster, host, setRules }) => {
      setRules({ app: { watchers: 0, 'reads-per-second': 0, 'writes-per-second': 0 } });
      // A limit applies only to new watchers.
      host.cutOff();
      await new Promise<void>((resolve) => cluster.scheduler.world.after(5_000, resolve));
      host.heal();
    },
    end: ({ setRules }) => setRules({}),
  },
  'too many keys': {
    hits: ['view'],
    logged: /maxKeys is 5/,
    begin: ({ root }) => putAll(root, 6, ''),
    end: removeMore,
  },
  'too many bytes': {
    hits: ['view'],
    logged: /maxBytes is 1000/,
    begin: ({ root }) => putAll(root, 1, 'x'.repeat(1_000)),
    end: ({ root }) => putAll(root, 1, ''),
  },
  'a validator that hangs': {
    hits: ['copy'],
    logged: /validator has not returned/,
    begin: ({ validator }) => (validator.hangs = true),
    end: ({ validator }) => (validator.hangs = false),
  },
};

async function openThing(t: TestContext, thing: Thing) {
  const world = await startWorld(t);
  // The warning about a slow validator runs on the real clock.
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const thrown: unknown[] = [];
  const latestOf = <T>(items: AsyncIterable<T>): (() => T | undefined) => {
    let latest: T | undefined;
    const consume = async (): Promise<void> => {
      for await (const item of items) latest = item;
    };
    consume().catch((error: unknown) => thrown.push(error));
    return () => latest;
  };
  const validate = (value: unknown) => (world.validator.hangs ? new Promise<never>(() => undefined) : { value });
  const stage = { client: world.app, signal: t.signal, schema: { '~standard': { validate } }, latestOf };
  const hasCaughtUp = await world.run(Promise.resolve(thing.open(stage)));
  await world.run(thing.change(world.root, 1));
  await world.cluster.advance(1_000);
  assert.ok(hasCaughtUp(1));
  return { world, thrown, hasCaughtUp };
}

for (const [name, thing] of Object.entries(THINGS)) {
  for (const [causeName, cause] of Object.entries(CAUSES)) {
    if (cause.hits?.some((hit) => hit === name || hit === thing.kind) === false) continue;
    test(`a ${name} reports ${causeName}, and follows again`, async (t) => {
      const { world, thrown, hasCaughtUp } = await openThing(t, thing);
      const { cluster, run, log, root } = world;
      await run(Promise.resolve(cause.begin(world)));
      if (!cause.stopsWrites) await run(thing.change(root, 2));
      await cluster.advance(35_000);
      assert.ok(!hasCaughtUp(2), 'the cause has no effect');
      if (thing.kind === 'iterator' && thrown.length > 0) return assert.match(String(thrown[0]), cause.logged);
      assert.ok(log.length === 1 || log.length === 2, `a line for each kind of cause: ${log.join('\n')}`);
      assert.match(log.at(-1) ?? '', /^quorate: the .*"app.* is not up to date/);
      assert.match(log.at(-1) ?? '', cause.logged);
      const lines = log.length;

      await run(Promise.resolve(cause.end(world)));
      await cluster.advance(5_000);
      if (cause.stopsWrites && thing.kind !== 'key') await run(thing.change(root, 2));
      assert.ok(await cluster.until(() => hasCaughtUp(2), 40_000), 'it follows again');
      await cluster.advance(15_000);
      assert.match(log.slice(lines).join('\n'), /^quorate: the .* is up to date again$/);
    });
  }

  test(`a ${name} logs nothing at a change of leader, nor when its client closes in an outage`, async (t) => {
    const { world, hasCaughtUp } = await openThing(t, thing);
    const { cluster, host, run, log } = world;
    cluster.member('leader').cutOff();
    await cluster.advance(15_000);
    await run(thing.change(world.root, 2));
    await cluster.advance(1_000);
    assert.ok(hasCaughtUp(2));
    host.cutOff();
    await cluster.advance(5_000);
    await run(world.app.close());
    await cluster.advance(30_000);
    assert.deepEqual(log, []);
  });
}

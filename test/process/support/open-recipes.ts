/**
 * Every recipe opened, and left idle or in the middle of a wait, when its session or its client is closed. Run as a
 * program of its own, which must end by itself: it tells its parent what became of each promise.
 */
import { createMachine, fromPromise } from 'xstate';
import * as quorate from '../../../client/index.js';
import type { Client, Session } from '../../../client/index.js';

export interface OpenRecipesTask {
  /** Before all keys. */
  readonly prefix: string;
  readonly servers: readonly string[];
  readonly clusterName: string;
  /** The sessions are closed first, and what waits for them must be told before the client is closed. */
  readonly closes: 'sessions' | 'client';
}

/** What each promise came to, by recipe and what it waits for: the error's text, or `resolved`. */
export type Outcomes = Readonly<Record<string, string>>;

export type OpenRecipesNews = 'open' | Outcomes;

interface Stage {
  readonly client: Client;
  readonly session: Session;
  /** Holds what the session waits for. */
  readonly rival: Session;
  /** Of this recipe alone. */
  readonly key: string;
  /** Resolves once all is closed: for what is asked of it afterwards. */
  readonly closed: Promise<void>;
}

type Pending = Readonly<Record<string, Promise<unknown>>>;

async function endOf(iterable: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of iterable);
}

const never = new Promise<never>(() => undefined);

/** By the name of its export; the test looks after those that are missing here. */
export const recipes: Readonly<Record<string, (stage: Stage) => Promise<Pending>>> = {
  createBarrier: async ({ client, key }) => {
    const barrier = quorate.createBarrier(client, key);
    await barrier.hold();
    return { wait: barrier.wait() };
  },
  openConfig: async ({ client, key, closed }) => {
    const config = await quorate.openConfig(client, key, (value) => value, { initial: {} });
    return { save: closed.then(() => config.save({ a: 1 })) };
  },
  createDoubleBarrier: async ({ session, rival, key }) => {
    const entering = quorate.createDoubleBarrier(session, `${key}/entering`, 2).enter();
    const inside = [session, rival].map((each) => quorate.createDoubleBarrier(each, `${key}/leaving`, 2));
    await Promise.all(inside.map((barrier) => barrier.enter()));
    return { enter: entering, leave: inside[0]?.leave() ?? never };
  },
  createElection: async ({ session, rival, key }) => {
    await quorate.createElection(rival, key).campaign('rival');
    const election = quorate.createElection(session, key);
    return { campaign: election.campaign('own'), observe: endOf(election.observe()) };
  },
  leaderOf: async ({ client, key, closed }) => ({ ask: closed.then(() => quorate.leaderOf(client, key)) }),
  observeLeader: async ({ client, rival, key }) => {
    await quorate.createElection(rival, key).campaign('rival');
    return {
      leader: endOf(quorate.observeLeader(client, key)),
      nobody: endOf(quorate.observeLeader(client, `${key}/nobody`)),
    };
  },
  resumeElection: async ({ session, key, closed }) => {
    const election = quorate.createElection(session, key);
    const fencingToken = await election.campaign('own');
    const resumed = quorate.resumeElection(session, key, { key: election.key ?? '', fencingToken });
    return { proclaim: closed.then(() => resumed.proclaim('more')) };
  },
  createLivenessProbe: async ({ client, key }) => {
    const probe = quorate.createLivenessProbe(client, key);
    await probe.join('own');
    return { watch: endOf(probe.watch()) };
  },
  createMutex: async ({ session, rival, key }) => {
    await quorate.createMutex(rival, key).lock();
    return { lock: quorate.createMutex(session, key).lock({ timeoutMs: 600_000 }) };
  },
  exclusively: async ({ client, key, closed }) => {
    let begin: () => void = () => undefined;
    const begun = new Promise<void>((resolve) => (begin = resolve));
    const repeating = quorate.exclusively(client, key, () => (begin(), closed), { repeat: true });
    await begun;
    return { repeating };
  },
  oncePerTick: async ({ client, key }) => ({ job: quorate.oncePerTick(client, key, () => 0, { everyMs: 600_000 }) }),
  createPriorityQueue: async ({ client, key }) => ({ dequeue: quorate.createPriorityQueue(client, key).dequeue() }),
  createQueue: async ({ client, key }) => ({
    dequeue: quorate.createQueue(client, key).dequeue({ timeoutMs: 600_000 }),
  }),
  createRwMutex: async ({ session, rival, key }) => {
    await quorate.createRwMutex(rival, key).write.lock();
    const { read, write } = quorate.createRwMutex(session, key);
    return { read: read.lock(), write: write.lock() };
  },
  createSemaphore: async ({ session, rival, key }) => {
    await quorate.createSemaphore(rival, key, 1).lock();
    return { lock: quorate.createSemaphore(session, key, 1).lock() };
  },
  sharePartitions: async ({ client, key, closed }) => {
    let begin: () => void = () => undefined;
    const begun = new Promise<void>((resolve) => (begin = resolve));
    const worker = quorate.sharePartitions(client, key, 2, () => (begin(), closed));
    await begun;
    return { worker };
  },
  createServiceRegistry: async ({ client, key }) => {
    const registry = quorate.createServiceRegistry(client, key);
    await registry.register({ id: 'own', address: 'a:1' });
    return { watch: endOf(registry.watch()) };
  },
  planUndo: async ({ client, key, closed }) => {
    await client.kv.put(key, '');
    const plan = await quorate.planUndo(client, key, { to: 1, prefix: true });
    return { write: closed.then(() => plan.write()) };
  },
  transact: async ({ client, key, closed }) => ({
    commit: quorate.transact(client, async (stm) => {
      await stm.get(key);
      await closed;
      return stm.get(`${key}/more`);
    }),
  }),
  createTaskScheduler: async ({ client, session, key }) => {
    const scheduler = quorate.createTaskScheduler(client, key);
    const busy = quorate.createTaskScheduler(client, `${key}/busy`);
    await scheduler.schedule('for nobody', 1);
    await busy.schedule('for long', 1);
    let begin: () => void = () => undefined;
    const begun = new Promise<void>((resolve) => (begin = resolve));
    const working = busy.work(session, { name: 'own', run: () => (begin(), never) });
    await begun;
    const idle = quorate.createTaskScheduler(client, `${key}/idle`);
    return {
      follow: endOf(scheduler.follow('for nobody')),
      busy: working,
      idle: idle.work(session, { name: 'own', run: () => never }),
    };
  },
  createWorkflow: async ({ client, key }) => {
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
    const idle = quorate.createWorkflow(client, `${key}/idle`, createMachine({ after: { 3_600_000: {} } }));
    const busy = quorate.createWorkflow(
      client,
      key,
      createMachine({ invoke: { src: fromPromise(() => (begin(), never)) } }),
    );
    await Promise.all([idle.start('waits'), busy.start('invokes')]);
    const working = { idle: idle.work(), busy: busy.work() };
    await begun;
    return working;
  },
  startWork: async ({ client, key, closed }) => {
    const work = await quorate.startWork(client, key);
    return { report: closed.then(() => work.report(50)), follow: endOf(quorate.followWork(client, key)) };
  },
  followWork: async ({ client, key }) => ({ begin: endOf(quorate.followWork(client, key)) }),
  openView: async ({ client, key }) => {
    const view = await quorate.openView(client, key);
    return { failed: view.failed.then((reason) => Promise.reject(reason)), reached: view.reached(2 ** 40) };
  },
  openSession: async ({ client }) => {
    const { lost } = await quorate.openSession(client);
    return { lost: lost.then((reason) => Promise.reject(reason)) };
  },
};

const textOf = (error: unknown): string => {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message} (${textOf(error.cause)})`;
};

async function play(task: OpenRecipesTask): Promise<void> {
  const report = (news: OpenRecipesNews): void => void process.send?.(news);
  const client = await quorate.connect({ servers: task.servers, clusterName: task.clusterName, timeoutMs: 20_000 });
  let close: () => void = () => undefined;
  const closed = new Promise<void>((resolve) => (close = resolve));
  const sessions: Session[] = [];
  const outcomes: Record<string, string> = {};
  const settling: Promise<void>[] = [];
  const open = async ([name, recipe]: [string, (typeof recipes)[string]]): Promise<void> => {
    const [session, rival] = await Promise.all([quorate.openSession(client), quorate.openSession(client)]);
    sessions.push(session);
    const pending = await recipe({ client, session, rival, key: `${task.prefix}/${name}`, closed });
    for (const [what, promise] of Object.entries(pending)) {
      const settled = promise.then(
        () => 'resolved',
        (error: unknown) => textOf(error),
      );
      outcomes[`${name} ${what}`] = 'open';
      settling.push(settled.then((outcome) => void (outcomes[`${name} ${what}`] = outcome)));
    }
  };
  await Promise.all(Object.entries(recipes).map(open));
  process.once('message', () => {
    void (async () => {
      if (task.closes === 'sessions') await Promise.all(sessions.map((session) => session.close()));
      await client.close();
      close();
      // A promise that has not settled by now is shown as open.
      await Promise.race([Promise.all(settling), new Promise((resolve) => setTimeout(resolve, 5_000).unref())]);
      report(outcomes);
      process.disconnect?.();
    })();
  });
  report('open');
}

if (process.argv[2] !== undefined) await play(JSON.parse(process.argv[2]) as OpenRecipesTask);

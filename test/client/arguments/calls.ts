/** Every public call that takes arguments, with arguments that it understands. */
import { createMachine } from 'xstate';
import * as quorate from '../../../client/index.js';

export interface Stage {
  readonly client: quorate.Client;
  readonly session: quorate.Session;
}

/** Marks the place of the options, and holds those that the call requires. */
export class Options {
  constructor(readonly required: object = {}) {}
}

type Call = (...given: never[]) => unknown;
export type Prepared = readonly [call: Call, ...given: unknown[]];
type Row = (stage: Stage) => Prepared | Promise<Prepared>;

const OPTIONS = new Options();
const { compare, op } = quorate;
const work = (): void => undefined;
const endpoint = { id: 'a', address: 'a:80' };

/** Rows for methods of one object, each with its arguments. */
function methods(
  owner: string,
  make: (stage: Stage) => object | Promise<object>,
  table: Readonly<Record<string, readonly unknown[]>>,
): Record<string, Row> {
  const rows = Object.entries(table).map(([method, given]): [string, Row] => [
    owner === '' ? method : `${owner}.${method}`,
    async (stage) => {
      const object = (await make(stage)) as Record<string, Call>;
      return [(...all) => object[method]?.(...all), ...given];
    },
  ]);
  return Object.fromEntries(rows);
}

/** Rows for the package's functions whose first argument is a client or a session. */
function recipes(first: keyof Stage, table: Partial<Record<keyof typeof quorate, readonly unknown[]>>) {
  const rows = Object.entries(table).map(([name, given]): [string, Row] => [
    name,
    (stage) => [quorate[name as keyof typeof quorate] as Call, stage[first], ...given],
  ]);
  return Object.fromEntries(rows);
}

const inTransaction =
  (method: keyof quorate.Stm, ...given: unknown[]): Row =>
  ({ client }) => [(...all) => quorate.transact(client, (stm) => (stm[method] as Call)(...all)), ...given];

const inTxn =
  (part: 'if' | 'then' | 'else', given: unknown): Row =>
  ({ client }) => [(one) => client.kv.txn()[part](one).commit(), given];

const tasks = ({ client }: Stage) => quorate.createTaskScheduler(client, 'tasks');
const registry = ({ client }: Stage) => quorate.createServiceRegistry(client, 'service');

async function leading({ session }: Stage): Promise<quorate.Election> {
  const election = quorate.createElection(session, 'election');
  await election.campaign('first');
  return election;
}

export const CALLS: Readonly<Record<string, Row>> = {
  ...methods('Kv', ({ client }) => client.kv, {
    get: ['k', OPTIONS],
    put: ['k', 'v', OPTIONS],
    delete: ['k', OPTIONS],
    compact: [1, OPTIONS],
  }),
  ...methods('KvHistory', ({ client }) => client.kv, {
    history: ['k', OPTIONS],
    revisionAt: [new Date(0), OPTIONS],
    diff: ['k', new Options({ from: 1 })],
    undo: ['k', new Options({ to: 1 })],
  }),
  'TxnBuilder.if': inTxn('if', quorate.keyExists('k')),
  'TxnBuilder.then': inTxn('then', op.delete('k')),
  'TxnBuilder.else': inTxn('else', op.delete('k')),
  'TxnBuilder.commit': ({ client }) => [(options) => client.kv.txn().then(op.delete('k')).commit(options), OPTIONS],
  ...methods('Values', ({ client }) => client.text, {
    get: ['k', OPTIONS],
    entry: ['k', OPTIONS],
    list: ['k', OPTIONS],
    put: ['k', 'v', OPTIONS],
    compareAndSet: ['new', 0, 'v', OPTIONS],
    delete: ['k', OPTIONS],
    watch: ['k', OPTIONS],
  }),
  ...methods('Client', ({ client }) => client, { json: [undefined], watch: ['k', OPTIONS], namespace: ['n/'] }),
  ...methods('Leases', ({ client }) => client.lease, {
    grant: [5_000, OPTIONS],
    revoke: [7n, OPTIONS],
    keepAliveOnce: [7n, OPTIONS],
    keepAlive: [7n, OPTIONS],
    timeToLive: [7n, OPTIONS],
    list: [OPTIONS],
  }),
  ...methods('KeepAlive', ({ client, session }) => client.lease.keepAlive(session.lease), { onRenewed: [work] }),
  ...methods('Watcher', ({ client }) => client.watch('k'), { on: ['put', work] }),
  ...methods('Cluster', ({ client }) => client.cluster, {
    memberList: [OPTIONS],
    memberAdd: ['n9', OPTIONS],
    memberRemove: ['n9', OPTIONS],
    memberPromote: ['n9', OPTIONS],
    memberUpdate: ['n9', ['http://n9:2380'], OPTIONS],
    memberReplace: ['n9', OPTIONS],
  }),
  ...methods('Maintenance', ({ client }) => client.maintenance, {
    status: ['n1', OPTIONS],
    hashKv: ['n1', 0, OPTIONS],
    usage: ['n1', OPTIONS],
    defragment: ['n1', OPTIONS],
    moveLeader: ['n1', OPTIONS],
    snapshot: [OPTIONS],
  }),
  ...methods('Auth', ({ client }) => client.auth, {
    enable: [OPTIONS],
    disable: [OPTIONS],
    status: [OPTIONS],
    authenticate: ['user', 'password', OPTIONS],
    userAdd: ['user', 'password', OPTIONS],
    userGet: ['user', OPTIONS],
    userList: [OPTIONS],
    userDelete: ['user', OPTIONS],
    userChangePassword: ['user', 'password', OPTIONS],
    userGrantRole: ['user', 'role', OPTIONS],
    userRevokeRole: ['user', 'role', OPTIONS],
    roleAdd: ['role', OPTIONS],
    roleGet: ['role', OPTIONS],
    roleList: [OPTIONS],
    roleDelete: ['role', OPTIONS],
    roleGrantPermission: ['role', 'k', 'read', OPTIONS],
    roleRevokePermission: ['role', 'k', OPTIONS],
  }),
  ...methods('', () => quorate, { diffValues: ['a', 'b'], keyExists: ['k'], keyMissing: ['k'] }),
  ...methods('op', () => op, {
    get: ['k', OPTIONS],
    put: ['k', 'v', OPTIONS],
    delete: ['k', OPTIONS],
    txn: [[], [], []],
  }),
  ...methods('compare', () => compare, {
    version: ['k'],
    createRevision: ['k'],
    modRevision: ['k'],
    value: ['k'],
    lease: ['k'],
  }),
  ...methods('Comparable', () => compare.version('k'), { equals: [1], greater: [1] }),
  ...methods('Comparable', () => compare.value('k'), { less: ['v'] }),
  ...methods('Comparable', () => compare.lease('k'), { notEqual: [7n] }),
  ...methods('Comparison', () => quorate.keyExists('k'), { withRange: ['l'] }),
  ...recipes('client', {
    createBarrier: ['name'],
    createLivenessProbe: ['name'],
    createPriorityQueue: ['name'],
    createQueue: ['name'],
    createServiceRegistry: ['name', OPTIONS],
    createTaskScheduler: ['name', OPTIONS],
    createWorkflow: ['name', createMachine({}), OPTIONS],
    exclusively: ['name', work, OPTIONS],
    followWork: ['name', new AbortController().signal, OPTIONS],
    leaderOf: ['name', OPTIONS],
    observeLeader: ['name', new AbortController().signal],
    oncePerTick: ['name', work, new Options({ everyMs: 60_000 })],
    openConfig: ['k', Number, OPTIONS],
    openSession: [OPTIONS],
    openView: ['k', OPTIONS],
    planUndo: ['k', new Options({ to: 1 })],
    sharePartitions: ['name', 1, () => new Promise(work), OPTIONS],
    startWork: ['name', OPTIONS],
    transact: [work, OPTIONS],
  }),
  ...recipes('session', {
    createDoubleBarrier: ['name', 1],
    createElection: ['name', OPTIONS],
    createMutex: ['name', OPTIONS],
    createRwMutex: ['name', OPTIONS],
    createSemaphore: ['name', 1, OPTIONS],
  }),
  resumeElection: async (stage) => {
    const { key, fencingToken } = await leading(stage);
    return [quorate.resumeElection, stage.session, 'election', { key, fencingToken }, OPTIONS];
  },
  ...methods('Barrier', ({ client }) => quorate.createBarrier(client, 'k'), {
    hold: [OPTIONS],
    release: [OPTIONS],
    wait: [OPTIONS],
  }),
  'Config.save': async ({ client }) => {
    const config = await quorate.openConfig(client, 'k', (value) => value);
    return [(value, options) => config.save(value, options), 2, OPTIONS];
  },
  ...methods('DoubleBarrier', ({ session }) => quorate.createDoubleBarrier(session, 'd', 1), {
    enter: [OPTIONS],
    leave: [OPTIONS],
  }),
  ...methods('Election', ({ session }) => quorate.createElection(session, 'e'), { campaign: ['v', OPTIONS] }),
  ...methods('Election', leading, { proclaim: ['v', OPTIONS], leader: [OPTIONS], observe: [OPTIONS] }),
  ...methods('LivenessProbe', ({ client }) => quorate.createLivenessProbe(client, 'alive'), {
    join: ['a', OPTIONS],
    alive: [OPTIONS],
    watch: [OPTIONS],
  }),
  ...methods('Lock', ({ session }) => quorate.createMutex(session, 'lock'), {
    acquire: [OPTIONS],
    lock: [OPTIONS],
    tryLock: [OPTIONS],
  }),
  ...methods('Queue', ({ client }) => quorate.createQueue(client, 'q'), { enqueue: ['v', OPTIONS] }),
  ...methods('Dequeuing', ({ client }) => quorate.createQueue(client, 'q'), { dequeue: [OPTIONS] }),
  ...methods('PriorityQueue', ({ client }) => quorate.createPriorityQueue(client, 'q'), { enqueue: ['v', 1, OPTIONS] }),
  ...methods('ServiceRegistry', registry, { register: [endpoint, OPTIONS], list: [OPTIONS], watch: [OPTIONS] }),
  ...methods('Registration', (stage) => registry(stage).register(endpoint), { update: [{ address: 'b:80' }, OPTIONS] }),
  ...methods('TaskScheduler', tasks, { list: [OPTIONS], retry: ['a', OPTIONS], cancel: ['a', OPTIONS] }),
  ...methods('TaskScheduler', tasks, {
    schedule: ['a', 1, OPTIONS],
    task: ['a', OPTIONS],
    delete: ['a', OPTIONS],
    follow: ['a', OPTIONS],
    work: [new Options({ name: 'worker', run: work })],
  }),
  ...methods('Workflow', ({ client }) => quorate.createWorkflow(client, 'w', createMachine({})), {
    start: ['a', 1, OPTIONS],
    send: ['a', { type: 'go' }, OPTIONS],
    snapshot: ['a', OPTIONS],
    list: [OPTIONS],
    retry: ['a', OPTIONS],
    work: [OPTIONS],
  }),
  ...methods('WorkReporter', ({ client }) => quorate.startWork(client, 'work'), { report: [1, 'note', OPTIONS] }),
  ...methods('UndoPlan', ({ client }) => quorate.planUndo(client, 'k', { to: 1 }), { write: [OPTIONS] }),
  ...methods('View', ({ client }) => quorate.openView(client, 'k'), { reached: [1, OPTIONS], onChange: [work] }),
  'Stm.get': inTransaction('get', 'k'),
  'Stm.revision': inTransaction('revision', 'k'),
  'Stm.put': inTransaction('put', 'k', 'v', OPTIONS),
  'Stm.delete': inTransaction('delete', 'k'),
  // Nothing is dialled: a user needs a password.
  connect: () => [quorate.connect, new Options({ servers: 'nats://127.0.0.1:1', user: 'alone' })],
};

/** The calls without a row, and why. */
export const NO_ROW: Readonly<Record<string, string>> = {
  'HeldLock.release': 'it may be a listener, and so takes anything that has none of its options',
  'Lock.unlock': 'the same',
  'Election.resign': 'the same',
  'Watcher.off': 'it removes nothing that `on` has refused',
  'ClientLink.': 'a port, which only our simulations provide',
  'StreamHandlers.': 'a part of that port',
};

export const required = (given: unknown): unknown => (given instanceof Options ? given.required : given);

export interface Outcome {
  result?: unknown;
  error?: unknown;
}

/** What has come of the call so far. A generator throws when it is read. */
export function start([call]: Prepared, given: readonly unknown[]): Outcome {
  const outcome: Outcome = {};
  const run = async (): Promise<void> => {
    const result = (await call(...(given as never[]))) as Partial<AsyncIterator<unknown>> | undefined;
    if (typeof result?.next === 'function') await result.next();
    outcome.result = result;
  };
  run().catch((error: unknown) => (outcome.error = error));
  return outcome;
}

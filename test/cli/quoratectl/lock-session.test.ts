/** `lock` and `elect` release their key however the command ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { Held } from '../../../cli/quoratectl/cluster/lock-session.js';
import type { Terminal } from '../../../cli/quoratectl/terminal/terminal.js';
import { type Answers, header, runCtl } from './fake-cluster.js';
import { scriptedTerminal } from './scripted-terminal.js';

const kv = {
  key: Buffer.from('l/1f'),
  value: Buffer.from('mine'),
  createRevision: 12,
  modRevision: 12,
  version: 1,
  lease: 31n,
};
const get = async () => ({ header, kvs: [kv], more: false, count: 1 });
const renew = async () => 60_000;
const never = new Promise<Error>(() => undefined);

function holding(lost: Promise<Error> = never): {
  readonly released: string[];
  readonly cluster: Partial<Answers>;
} {
  const released: string[] = [];
  const take = async (name: string): Promise<Held> => ({
    key: `${name}/1f`,
    revision: 12,
    lost,
    renew,
    release: async () => void released.push(name),
  });
  return { released, cluster: { get, lock: take, campaign: take } };
}

/** Interrupts the command once it has said something. */
async function interrupted(words: readonly string[], cluster: Partial<Answers>, signal: 'SIGINT' | 'SIGTERM') {
  const scripted = scriptedTerminal();
  const terminal = {
    ...scripted,
    flush: () => (scripted.stdout().length > 0 ? scripted.interrupt(signal) : undefined),
  };
  return runCtl(words, { terminal, cluster });
}

test('a lock is held until a signal, and then released', async () => {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    const { released, cluster } = holding();
    const result = await interrupted(['lock', 'l'], cluster, signal);
    assert.deepEqual(result, { stdout: 'l/1f\n\n', stderr: '', code: 0 });
    assert.deepEqual(released, ['l']);
  }
});

test('the program of a lock knows it, and its exit code is ours', async () => {
  const { released, cluster } = holding();
  const script = 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV; exit 3';
  const result = await runCtl(['lock', 'l', '--', 'sh', '-c', script], { cluster });
  assert.deepEqual(result, { stdout: 'l/1f 12\n', stderr: 'Error: exit status 3\n', code: 3 });
  assert.deepEqual(released, ['l']);
});

test('a program that runs is asked to end by SIGTERM, and when the lock is lost', async () => {
  const stopped = holding();
  const scripted = scriptedTerminal();
  const run: Terminal['run'] = (child) => {
    const running = scripted.run(child);
    scripted.interrupt('SIGTERM');
    return running;
  };
  const terminal = { ...scripted, run };
  const { code } = await runCtl(['lock', 'l', '--', 'sleep', '60'], { terminal, cluster: stopped.cluster });
  assert.deepEqual([scripted.stderr(), code, stopped.released], ['Error: signal: terminated\n', 255, ['l']]);
  const { released, cluster } = holding(Promise.resolve(new Error('over')));
  const result = await runCtl(['lock', 'l', '--', 'sleep', '60'], { cluster });
  assert.deepEqual([result.stderr, result.code], ['Warning: over\nError: session expired\n', 1]);
  assert.deepEqual(released, ['l']);
});

test('a program is ended before a lease that cannot be renewed runs out', async () => {
  const renewals = [600];
  const failing = async () => renewals.pop() ?? Promise.reject(new Error('no leader'));
  const lock = async (): Promise<Held> => ({
    key: 'l',
    revision: 1,
    lost: never,
    renew: failing,
    release: async () => undefined,
  });
  const result = await runCtl(['lock', 'l', '--', 'sh', '-c', 'trap "" TERM; sleep 600; :'], { cluster: { lock } });
  assert.deepEqual(
    [result.stderr, result.code],
    ['Warning: the lease was not renewed in time: no leader\nError: session expired\n', 1],
  );
});

test('[safety] an answer that comes after the lease has ended starts no program and shows no key', async () => {
  const renewals = [0];
  const late = async () => renewals.pop() ?? Promise.reject(new Error('lease not found'));
  const lost = Promise.resolve(new Error('over'));
  const lock = async (): Promise<Held> => ({
    key: 'l',
    revision: 1,
    lost,
    renew: late,
    release: async () => undefined,
  });
  const cluster = { lock, campaign: lock, get: () => setImmediate().then(get) };
  for (const [words, error] of [
    [['lock', 'l', 'echo', 'started'], 'lease not found'],
    [['lock', 'l'], 'lock lost on init'],
    [['elect', 'l', 'mine'], 'elect: session expired'],
  ] as const)
    assert.deepEqual(await runCtl(words, { cluster }), { stdout: '', stderr: `Error: ${error}\n`, code: 1 });
});

test('a lock that is lost, or that a format cannot show, is released too', async () => {
  const { released, cluster } = holding(Promise.resolve(new Error('over')));
  const lost = await runCtl(['lock', 'l'], { cluster });
  assert.deepEqual([lost.stderr, lost.code], ['Warning: over\nError: session expired\n', 1]);
  assert.equal((await runCtl(['lock', 'm', '-w', 'table'], { cluster })).code, 4);
  assert.deepEqual(released, ['l', 'm']);
  const deposed = await runCtl(['elect', 'l', 'mine'], { cluster });
  assert.equal(deposed.stderr, 'Warning: over\nError: elect: session expired\n');
});

test('an interrupted wait is reported', async () => {
  const scripted = scriptedTerminal();
  const lock = async (): Promise<Held> => {
    scripted.interrupt('SIGINT');
    throw new Error('etcdserver: request canceled');
  };
  const { code } = await runCtl(['lock', 'l'], { terminal: scripted, cluster: { lock } });
  assert.deepEqual([scripted.stderr(), code], ['Error: context canceled\n', 1]);
});

test('a TTL of a lock is in seconds, and none is that of a session', async () => {
  const requests: number[] = [];
  const lock: Answers['lock'] = async (name, { ttlMs }) => {
    requests.push(ttlMs);
    return { key: name, revision: 1, lost: never, renew, release: async () => undefined };
  };
  for (const flag of ['--ttl=10', '--ttl=5', '--ttl=-1'])
    await runCtl(['lock', 'l', flag, 'true'], { cluster: { lock } });
  assert.deepEqual(requests, [10_000, 5_000]);
});

test('a leader is shown until a signal, and then resigns', async () => {
  const { released, cluster } = holding();
  const result = await interrupted(['elect', 'e', 'mine'], cluster, 'SIGINT');
  assert.deepEqual(result, { stdout: 'l/1f\nmine\n', stderr: '', code: 0 });
  assert.deepEqual(released, ['e']);
});

test('a listener shows each leader; that there is none any more without a signal is an error', async () => {
  const observe = async function* () {
    yield kv;
    yield { ...kv, value: Buffer.from('other'), modRevision: 40 };
  };
  const { stdout, stderr, code } = await runCtl(['elect', 'e', '-l', '-w', 'json'], { cluster: { get, observe } });
  assert.match(stdout, /"revision":13,.*"lease":31\}\]\}\n.*"revision":40,.*\}\]\}\n$/);
  assert.deepEqual([stderr, code], ['Error: elect: observer lost\n', 1]);
});

/** `quoratectl` as processes that live for a while: what signals do to them, and what they leave behind. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { withCluster } from '../support/with-cluster.js';
import { flagsFor, Program, quoratectlPath } from '../../support/programs.js';

const cluster = await withCluster({ clusterName: 'ctl', nodes: 1 });
const client = await cluster.connect();

/** In a session of its own, so without the terminal of the tests. */
const start = (file: string, words: readonly string[]) => new Program(file, words, { detached: true });
const quoratectl = [quoratectlPath, ...flagsFor(cluster)];
const run = (...words: readonly string[]) => start(process.execPath, [...quoratectl, ...words]);

async function nothingLeft(): Promise<void> {
  assert.deepEqual((await client.lease.list()).leases, []);
  assert.equal((await client.kv.get('', { prefix: true, countOnly: true })).count, 0);
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  test(`${signal} ends a lock and an election well, and nothing of them is left`, async () => {
    for (const words of [
      ['lock', 'l'],
      ['elect', 'l', 'me'],
    ]) {
      const running = run(...words);
      await running.printed(/l\//, 'stdout');
      assert.equal((await client.kv.get('l/', { prefix: true })).kvs.length, 1);
      assert.deepEqual({ ...(await running.stop(signal)), stdout: '' }, { code: 0, stdout: '', stderr: '' });
      await nothingLeft();
    }
  });
}

test('a waiter for a lock gives up at a signal; the next gets it when the holder has ended', async () => {
  const holder = run('lock', 'l', '--', 'sh', '-c', 'echo mine; exec sleep 600');
  await holder.printed(/mine/, 'stdout');
  const waiting = run('lock', 'l');
  const next = run('lock', 'l', '--', 'echo', 'mine now');
  const watcher = client.watch('l/', { prefix: true, initialState: true });
  const keys = new Set<string>();
  for await (const { events } of watcher) {
    for (const { kv } of events) keys.add(Buffer.from(kv.key).toString());
    if (keys.size === 3) break;
  }
  assert.deepEqual(await waiting.stop('SIGINT'), { code: 1, stdout: '', stderr: 'Error: context canceled\n' });
  assert.deepEqual(await holder.stop('SIGTERM'), {
    code: 255,
    stdout: 'mine\n',
    stderr: 'Error: signal: terminated\n',
  });
  assert.deepEqual(await next.ended, { code: 0, stdout: 'mine now\n', stderr: '' });
  await nothingLeft();
});

/** Prints its pid, and ignores the signals that ask it to end. */
const stubborn = `sh -c 'trap "" TERM INT HUP; echo $$.; exec sleep 600'`;
const pidOf = async (running: Program): Promise<number> => Number((await running.printed(/^(\d+)\./, 'stdout'))[1]);
/** Succeeds if the process has ended, also if nobody has reaped it yet. */
const hasEnded = (pid: number): string[] => ['sh', '-c', `! ps -o stat= -p ${pid} | grep -v Z`];

describe('the next holder begins after all processes of the last one have ended', { concurrency: true }, () => {
  const endings: Readonly<Record<string, readonly [script: string, signal?: NodeJS.Signals]>> = {
    terminated: [`${stubborn}; :`, 'SIGTERM'],
    interrupted: [`${stubborn} & wait`, 'SIGINT'],
    killed: [`${stubborn}; :`, 'SIGKILL'],
    paused: [`${stubborn}; :`, 'SIGSTOP'],
    'left behind': [`${stubborn} &`],
    ...(process.platform === 'linux' && { 'left without its variables': [`env -i setsid ${stubborn} &`] }),
  };
  for (const [name, [script, signal]] of Object.entries(endings)) {
    test(name, async () => {
      const lock = (...words: string[]) => run('--command-timeout=2m', 'lock', name, ...words);
      const holder = lock('--ttl=5', '--kill-after=1', '--', 'sh', '-c', script);
      const pid = await pidOf(holder);
      if (signal !== undefined) holder.child.kill(signal);
      const next = await lock('--', ...hasEnded(pid)).ended;
      holder.child.kill('SIGCONT');
      assert.deepEqual(next, { code: 0, stdout: '', stderr: '' });
      await holder.ended;
    });
  }
});

test('a command may clean up under its lock', async () => {
  const step = `trap "sleep 1.2 && echo clean; exit" TERM; echo working; while :; do sleep 0.1; done`;
  const holder = run('lock', 'l', '--', 'sh', '-c', `sh -c '${step}'; echo next step`);
  await holder.printed(/working/, 'stdout');
  assert.equal((await holder.stop('SIGTERM')).stdout, 'working\nclean\n');
});

test('a command is ended when the key of its lock is deleted', async () => {
  const holder = run('lock', 'l', '--', 'sh', '-c', `${stubborn}; :`);
  await pidOf(holder);
  await client.kv.delete('l/', { prefix: true });
  const { code, stderr } = await holder.ended;
  assert.equal(code, 1);
  assert.match(stderr, /^Warning: l\/\w+ was deleted\nError: session expired\n$/);
  await nothingLeft();
});

const noScript = spawnSync('script', ['--version']).status !== 0 && "needs util-linux's script";

test('the command of a lock reads the terminal, and gets Ctrl-C', { skip: noScript }, async () => {
  const job = `trap "echo caught; exit 7" INT; echo asking; read a </dev/tty; echo got $a; read a </dev/tty`;
  const line = [process.execPath, ...quoratectl, 'lock', 'l', '--', 'sh', '-c', job].map((word) => `'${word}'`);
  const terminal = start('script', ['-qec', `exec ${line.join(' ')}`, '/dev/null']);
  await terminal.printed(/asking/, 'stdout');
  terminal.child.stdin.write('yes\n');
  await terminal.printed(/got yes/, 'stdout');
  terminal.child.stdin.write('\x03');
  const { code, stdout } = await terminal.ended;
  assert.deepEqual([code, stdout.match(/caught/g)], [7, ['caught']]);
  await nothingLeft();
});

test('a watch shows each event as it comes, and ends at once at a signal', async () => {
  const running = run('watch', 'w', '--initial-state', '-w', 'json');
  await client.kv.put('w', '1');
  await running.printed(/"value":"MQ=="/, 'stdout');
  await client.kv.delete('w');
  await running.printed(/"type":1/, 'stdout');
  assert.equal((await running.stop('SIGINT')).code, 5);
});

test('keep-alive prints each renewal, and that the lease is gone', async () => {
  // The next renewal, which finds it gone, comes after a third of the TTL.
  const { id } = await client.lease.grant(24_000);
  const running = run('lease', 'keep-alive', id.toString(16));
  await running.printed(/keepalived with TTL\(24\)\n/, 'stdout');
  await client.lease.revoke(id);
  const { code, stdout } = await running.ended;
  assert.match(stdout, /expired or revoked\.\n$/);
  assert.equal(code, 0);
});

test('a cluster that is not there is named, with those that are', async () => {
  const { code, stdout, stderr } = await run('--cluster-name=ctrl', 'get', 'k').ended;
  const absent = `no cluster "ctrl" answers at ${cluster.servers.join(',')}; clusters found there: ctl`;
  assert.equal(stderr, `${absent}. Waiting in case it is starting\nError: ${absent}\n`);
  assert.deepEqual([code, stdout], [1, '']);
});

test('a cluster that is being started beside another is waited for', async (t) => {
  const put = run('--cluster-name=late', '--command-timeout=2m', 'put', 'k', 'v');
  await once(put.child.stderr, 'data'); // it has looked, and found only the other one
  await withCluster({ clusterName: 'late', nodes: 1, servers: cluster.servers }, t);
  const { code, stdout } = await put.ended;
  assert.deepEqual([code, stdout], [0, 'OK\n']);
});

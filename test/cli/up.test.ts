/** `quorate up`: one command, one ready line, one Ctrl-C. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { connect as dial } from 'nats';
import { connect } from '../../client/index.js';
import { freePorts } from '../process/support/ports.js';
import { endChild, hasEnded } from '../../server/process/process-control.js';
import { listProcesses } from '../process/support/processes.js';
import { directoryOnDisk, temporaryFile } from '../support/directories.js';
import { quorate, quoratectlPath, quoratePath } from '../support/programs.js';
import { until } from '../support/until.js';
import { ending, processWith, startUp, Up } from './up-process.js';

const directory = directoryOnDisk();
const data = join(directory, 'data');

let port = 0;
let apiUrls: readonly string[] = [];
let up: Up;
const ups: Up[] = [];

before(async () => {
  const [first = 0, ...others] = await freePorts(4);
  [port, apiUrls] = [first, others.map((each) => `http://127.0.0.1:${each}`)];
  const balancer = ['--advertise-client-urls', 'http://balancer.example:2379'];
  const logs = ['--log-format', 'json'];
  const listening = ['--nats-port', String(port), '--listen-client-urls', apiUrls.join(',')];
  up = startUp('--data-dir', data, ...listening, ...balancer, ...logs);
  ups.push(up);
});
after(() => Promise.all(ups.map((each) => each.stop())));

test('prints exactly the ready line on stdout, and serves then', async () => {
  assert.equal(await up.line(/^out /), `out ready: cluster quorate, 3 nodes, nats://127.0.0.1:${port}`);
  const client = await connect({ servers: `nats://127.0.0.1:${port}` });
  await client.kv.put('foo', 'bar');
  assert.equal((await client.kv.get('foo')).count, 1);
  const { members } = await client.cluster.memberList();
  assert.deepEqual(members.map((member) => member.name).sort(), ['n1', 'n2', 'n3']);
  for (const { clientUrls } of members) assert.deepEqual(clientUrls, ['http://balancer.example:2379']);
  await client.close();
});

test('each node serves the etcd API at the given URL, in order', async () => {
  for (const [index, url] of apiUrls.entries()) {
    assert.equal((await fetch(`${url}/health`)).status, 200, url);
    await up.line(new RegExp(`err n${index + 1} .*${url}.*listening for etcd clients`));
  }
});

test('where --log-format was given, what the nodes say is on the terminal too', async () => {
  for (const name of ['n1', 'n2', 'n3']) {
    await up.line(new RegExp(`^err ${name} . {"level":"info".*"msg":"cluster created"`));
    await up.line(new RegExp(`^err ${name} . ready: node ${name}, cluster quorate`));
    assert.match(readFileSync(join(data, 'logs', `${name}.log`), 'utf8'), /"msg":"cluster created"/);
  }
});

test('a second up in the same directory is refused, and names the process of the first', async () => {
  const second = await quorate(['up', '--data-dir', data]);
  assert.match(second.stderr, new RegExp(`in use by another quorate up \\(process ${up.child.pid}\\)`));
  assert.equal(second.code, 2);
});

test('a second up on the same port is refused, and names the flag', async () => {
  const second = await quorate(['up', '--data-dir', join(directory, 'other'), '--nats-port', String(port)]);
  assert.match(second.stderr, /--nats-port: port \d+ of 127.0.0.1 is in use/);
  assert.equal(second.code, 2);
});

test('a --nats-server-path that is no NATS server is refused, although another is installed', async () => {
  const missing = join(directory, 'no-server');
  const args = ['up', '--data-dir', join(directory, 'other'), '--nats-server-path', missing];
  const second = await quorate([...args, '--nats-port', String(port)]);
  assert.ok(second.stderr.includes(`${missing} is not a working NATS server`), second.stderr);
  assert.equal(second.code, 2);
});

test('what dies is started again: each node in turn, and the NATS server', async () => {
  const client = await connect({ servers: `nats://127.0.0.1:${port}`, timeoutMs: 60_000 });
  for (const name of ['n1', 'n2', 'n3']) {
    process.kill(processWith(`--data-dir=${join(data, name)}`), 'SIGKILL');
    await up.line(new RegExp(`err quorate up: ${name} exited: killed by SIGKILL. Restarting it in 0.5 s`));
    await up.line(new RegExp(`err ${name} . ready: `), 2);
  }
  process.kill(processWith(join(data, 'nats', 'nats-1.conf')), 'SIGKILL');
  await up.line(/err quorate up: nats-1 exited: killed by SIGKILL, see \S.*nats-1.log. Restarting it/);
  await client.kv.put('foo', 'still here');
  await client.close();
});

test('Ctrl-C stops everything and ends with 0', async () => {
  const ended = ending(up);
  up.child.kill('SIGINT');
  assert.deepEqual(await ended, { code: 0, signal: null }, up.marked.join('\n'));
  assert.deepEqual(
    listProcesses().filter(({ command }) => command.includes(data)),
    [],
  );
});

test('where one was killed, the next waits for its nodes to end, and goes on with their data', async () => {
  const where = ['--data-dir', join(directory, 'killed'), '--nats-port', String(port), '--nodes', '2'];
  const killed = startUp(...where);
  ups.push(killed);
  await killed.line(/^out ready: /);
  const gone = ending(killed);
  killed.child.kill('SIGKILL');
  await gone;
  const next = startUp(...where);
  ups.push(next);
  await next.line(/^out ready: /);
  assert.equal(
    next.marked.find((line) => / exited: /.test(line)),
    undefined,
    next.marked.join('\n'),
  );
  const ended = ending(next);
  next.child.kill('SIGTERM');
  assert.deepEqual(await ended, { code: 0, signal: null });
});

test('a node stopped by a drill stays down until the printed command starts it, and the rest goes on', async () => {
  const drills = join(directory, 'drills');
  const url = 'http://balancer.example:2379';
  const flags = ['--data-dir', drills, '--nats-port', String(port), '--advertise-client-urls', `${url},${url}`];
  const drilled = startUp(...flags, '--nodes', '2', '--drill');
  ups.push(drilled);
  await drilled.line(/^out ready: /);
  await drilled.line(/^err n[12] . warning: --drill: anyone who reaches NATS can pause/);
  const nats = await dial({ servers: `nats://127.0.0.1:${port}` });
  await nats.request('quorate.member.n1.drill.stop', '{}');
  await nats.close();
  await drilled.line(/err quorate up: n1 exited: exit code 0 \(stopped\). To start it again:/);
  const command = (await drilled.line(/quorate serve --name=n1/)).replace(/^err +/, '');
  const byHand = spawn('/bin/sh', ['-c', `exec ${command}`], { stdio: ['ignore', 'pipe', 'ignore'] });
  try {
    await once(byHand.stdout, 'data');
    // The last node of its own: those started by hand still need the NATS server.
    process.kill(processWith(`--data-dir=${join(drills, 'n2')}`), 'SIGTERM');
    await drilled.line(/err quorate up: n2 exited: .* To start it again:/);
    assert.equal(hasEnded(drilled.child), false);
    await (await dial({ servers: `nats://127.0.0.1:${port}` })).close();
    const ended = ending(drilled);
    drilled.child.kill('SIGTERM');
    assert.deepEqual(await ended, { code: 0, signal: null });
  } finally {
    byHand.kill('SIGKILL');
  }
});

test("a node's first warnings are shown although up is held up until the node serves", async (t) => {
  const get = [quoratectlPath, 'get', 'a', '--command-timeout=60s', '--nats-user=node'];
  const holdUp = temporaryFile(
    'hold-up.cjs',
    `const processes = require('node:child_process');
    const { spawn } = processes;
    processes.spawn = (file, words, options) => {
      const child = spawn(file, words, options);
      if (!words.includes('serve')) return child;
      // The port for clients is held up too.
      const servers = words.find((word) => word.startsWith('--servers='));
      const login = require('node:fs').readFileSync(${JSON.stringify(join(directory, 'held/nats/login.yaml'))}, 'utf8');
      processes.execFileSync(file, [...${JSON.stringify(get)}, servers, '--nats-password=' + login.split(' ').at(-1)]);
      return child;
    };
    require('node:module').syncBuiltinESMExports();`,
  );
  const flags = ['--data-dir', join(directory, 'held'), '--nats-port', String(port), '--nodes', '1', '--drill'];
  const held = new Up(process.execPath, ['--require', holdUp, quoratePath, 'up', ...flags]);
  t.after(() => held.stop());
  await held.line(/^err Try, in another shell/);
  assert.match(held.marked.join('\n'), /^err n1 . warning: --drill/m);
});

test('the drill start runs a node of its own again once it has ended, and nothing else', async (t) => {
  const drilled = startUp(
    '--data-dir',
    join(directory, 'again'),
    '--nats-port',
    String(port),
    '--nodes',
    '2',
    '--drill',
  );
  ups.push(drilled);
  t.after(() => endChild(drilled.child, 30_000));
  await drilled.line(/^out ready: /);
  const nats = await dial({ servers: `nats://127.0.0.1:${port}` });
  t.after(() => nats.close());
  const drill = async (subject: string, body: object): Promise<string> =>
    (await nats.request(`quorate.member.${subject}`, JSON.stringify(body), { timeout: 30_000 })).string();
  assert.match(await drill('n1.drill.start', { member: 'n2' }), /n2 is still running/);
  for (const member of ['', 'n3', '../n2', 'n2 --name=n3']) {
    assert.match(await drill('n1.drill.start', { member }), /must be one of the nodes of quorate up: n1, n2/);
  }
  for (const times of [1, 2]) {
    await drill('n2.drill.kill', {});
    await drilled.line(/n2 exited: /, times);
    assert.match(await drill('n1.drill.start', { member: 'n2', flags: '--name=n3' }), /"error".*flags/);
    assert.match(await drill('n1.drill.start', { member: 'n2' }), /is restarting the member/);
    assert.match(await drill('n1.drill.start', { member: 'n2' }), /n2 is still running/);
    await until('n2 answers', async () =>
      (await drill('n2.maintenance.status', {}).catch(() => '')).includes('"header"'),
    );
  }
});

describe('where another program has the usual port', () => {
  let first: Up;
  const usual = createServer();
  before(async () => {
    // It may be taken already: it comes to the same.
    await new Promise<void>((resolve) => {
      usual.once('error', () => resolve()).listen(4222, '127.0.0.1', resolve);
    });
    first = startUp('--data-dir', join(directory, 'anywhere'), '--nodes', '1');
    ups.push(first);
  });
  after(async () => {
    usual.close();
    // In good order: one that is killed leaves its NATS server behind.
    await endChild(first.child, 30_000);
  });

  test('it takes the next free one, and says what runs where in a few lines', async () => {
    const ready = await first.line(/^out /);
    const [, other = ''] = /^out ready: cluster quorate, 1 nodes, (nats:\/\/127.0.0.1:\d+)$/.exec(ready) ?? [];
    assert.ok(other !== '' && !other.endsWith(':4222'), ready);
    await first.line(new RegExp(`^err quorate up: port 4222 is in use, .* listens at ${other}`));
    await first.line(new RegExp(`^err NATS server: +${other}$`));
    await first.line(/^err logs: +\S.*anywhere\/logs$/);
    await first.line(/^err {3}.* inspect /);
    assert.ok(first.marked.length <= 12, first.marked.join('\n'));
  });

  test('the commands that it ends with work as they are printed', async () => {
    const tries = first.marked.flatMap((line) => /^err {3}(.*)$/.exec(line)?.slice(1) ?? []);
    assert.equal(tries.length, 3);
    const [put = '', get = '', inspect = ''] = tries;
    const run = (command: string) => spawnSync('/bin/sh', ['-c', command], { encoding: 'utf8', timeout: 60_000 });
    assert.equal(run(put).stdout, 'OK\n');
    assert.equal(run(get).stdout, 'greeting\nhello\n');
    const page = spawn('/bin/sh', ['-c', `exec ${inspect} --port=0`], { stdio: ['ignore', 'pipe', 'inherit'] });
    try {
      const [words] = (await once(page.stdout, 'data')) as [Buffer];
      assert.match(words.toString(), /^inspecting cluster quorate: open http/);
    } finally {
      page.kill('SIGKILL');
    }
  });
});

test('it ends where no node can be started', async () => {
  const broken = join(directory, 'broken');
  mkdirSync(broken);
  writeFileSync(join(broken, 'n1'), 'not a directory');
  const hopeless = startUp('--data-dir', broken, '--nats-port', String(port), '--nodes', '1');
  ups.push(hopeless);
  const ended = ending(hopeless);
  await hopeless.line(/^err n1 . quorate serve: --data-dir: ".*n1" is not a writable directory/);
  await hopeless.line(/err quorate up: n1 exited: exit code 2 .* It will not be restarted. Once the cause is fixed/);
  await hopeless.line(/err quorate up: no node can be started: stopping/);
  assert.deepEqual(await ended, { code: 1, signal: null });
});

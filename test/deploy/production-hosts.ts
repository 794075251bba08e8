/**
 * Follows docs/running.md on three hosts, each with its own network, processes, /etc and /var. `production.test.ts`
 * starts it as the first process of a namespace, so all that it starts ends with it. The hosts have no systemd.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from 'nats';
import { findNatsServer } from '../../server/nats-server/program.js';
import { root } from '../access/guide-shell.js';
import { until } from '../kubernetes/processes.js';
import { makeRealDirectory } from '../process/support/real-directory.js';
import { application, asLocalCopy, hostsFile, includeLine, natsConfig, onMachine, page } from './production-page.js';

assert.equal(process.pid, 1, 'this needs namespaces of its own: production.test.ts starts it');
process.stdin.on('end', () => process.exit(1)).resume();
process.stdin.unref();

const home = makeRealDirectory('quorate-production-');
process.on('exit', () => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
const programs = [join(home, 'bin'), join(root, 'deploy/bin'), dirname(process.execPath)];
const patience = { QUORATECTL_DIAL_TIMEOUT: '20s', QUORATECTL_COMMAND_TIMEOUT: '30s' };
const env = { PATH: [...programs, process.env.PATH].join(':'), HOME: home, ...patience };

const shell = async (script: string): Promise<string> =>
  (await promisify(execFile)('sh', ['-ec', script], { cwd: home, env })).stdout;

async function addHost(number: number) {
  const files = join(home, `host-${number}`);
  await shell(`mkdir ${files}; cd ${files}; cp -a /etc .; rm -rf etc/quorate etc/nats; mkdir root run var etc/nats`);
  // Without its own /run, the script would find the systemd of the real machine.
  const mounts = `for each in etc run var; do mount --bind ${files}/$each /$each; done; echo; exec cat`;
  const holder = spawn('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'sh', '-ec', mounts]);
  await once(holder.stdout, 'data');
  const enter = ['-n', '-m', '-t', String(holder.pid), `--pid=/proc/${holder.pid}/ns/pid_for_children`];
  const inside = (script: string) => [...enter, 'sh', '-ec', `cd ${files}/root; ${script}`];
  const sh = (script: string): string =>
    execFileSync('nsenter', inside(script), { env, encoding: 'utf8', stdio: 'pipe' });
  const start = (command: string, ready: RegExp): Promise<() => string> =>
    new Promise((resolve, reject) => {
      const child = spawn('nsenter', inside(`exec ${command} 2>&1`), { env });
      let output = '';
      child.stdout.on('data', (text) => ready.test((output += String(text))) && resolve(() => output));
      child.once('close', () => reject(new Error(output)));
    });
  await shell(`ip link add name host${number} up master hub type veth peer name eth0 netns ${holder.pid}`);
  sh(`ip address add 10.0.0.${number}/24 dev eth0; ip link set eth0 up; ip link set lo up`);
  return { number, files, sh, start, natsFile: join(files, 'etc/nats/nats.conf'), end: () => holder.stdin.end() };
}

test('from three NATS servers with users to a first application', { timeout: 240_000 }, async (t) => {
  for (const folder of ['bin', 'node_modules']) mkdirSync(join(home, folder));
  symlinkSync(findNatsServer().path, join(home, 'bin/nats-server'));
  symlinkSync(root, join(home, 'node_modules/quorate'));
  writeFileSync(join(home, 'hosts'), hostsFile);
  await shell(`mount --bind hosts /etc/hosts
    ip link set lo up; ip link add name hub up type bridge; ip address add 10.0.0.254/24 dev hub`);
  const hosts = await Promise.all([1, 2, 3].map(addHost));
  const natsLogs = [];
  for (const host of hosts) {
    t.after(host.end);
    writeFileSync(host.natsFile, natsConfig(host.number, ''));
    natsLogs.push(await host.start('nats-server -c /etc/nats/nats.conf', /Server is ready/));
  }
  const shop = await connect({ servers: 'a', user: 'orders', pass: 'secret', reconnect: false });
  t.after(() => shop.close());
  const overheard = shop.subscribe('>');

  await shell(page.init);
  for (const host of hosts) {
    await shell(asLocalCopy(onMachine(host.number, page.copy), host.files));
    appendFileSync(host.natsFile, includeLine);
    host.sh(page.reload);
  }
  for (const log of natsLogs) await until('NATS has reloaded', () => assert.match(log(), /Reloaded server conf/));
  const nodeLogs = await Promise.all(
    hosts.map(async (host) => {
      const [command = ''] = /quorate serve .*/.exec(host.sh(onMachine(host.number, page.install))) ?? [];
      return host.start(command, /^ready: /m);
    }),
  );
  assert.match(await shell(page.setup), /Authentication Enabled\n$/);
  // On a busy machine, the doctor may warn of delays.
  const checked = await shell(page.check.replace('doctor\n', 'doctor || [ $? = 1 ]\n'));
  assert.doesNotMatch(checked, /not allow|denied|denies/i);
  assert.match(checked, /3 members[^]*authentication on, automatic compaction on/);
  assert.match(checked, /Snapshot saved/);
  writeFileSync(join(home, 'orders.mjs'), application);
  assert.equal(await shell(page.run), 'etcdserver: permission denied\n');
  assert.equal(await shell('quoratectl --context prod get /orders/1 --print-value-only'), 'two apples\n');

  await t.test('the nodes write backups, serve metrics, and are denied nothing', async () => {
    const backups = () => hosts.flatMap(({ files }) => readdirSync(join(files, 'var/backups/quorate')));
    await until('there is a backup', () => assert.match(backups().join(' '), /\.db( |$)/));
    const scrape = `node -e "fetch('http://127.0.0.1:2381/metrics').then((page) => page.text()).then(console.log)"`;
    assert.match(hosts[0]?.sh(scrape) ?? '', /^etcd_server_has_leader/m);
    for (const log of nodeLogs) assert.doesNotMatch(log(), /nats-refused|peer key/);
  });

  await t.test('another NATS user has stayed connected, and has seen nothing', async () => {
    await shop.flush();
    assert.equal(overheard.getReceived(), 0);
  });

  await t.test('a node that is installed again from the folder creates no second cluster', async () => {
    const states = await shell('grep --no-filename initial-cluster-state prod/nodes/*/*.yaml');
    assert.equal(states, 'initial-cluster-state: existing\n'.repeat(3));
  });

  await t.test('both scripts can be run again, and neither overwrites another cluster', async () => {
    const [a = assert.fail()] = hosts;
    appendFileSync(join(a.files, 'etc/quorate/n1.yaml'), 'log-level: debug\n');
    assert.match(a.sh(page.install), /^Keeping \/etc\/quorate\/n1.yaml/);
    assert.equal(statSync(join(a.files, 'etc/quorate/peer.key')).mode & 0o777, 0o600);
    await shell('quoratectl --context prod user delete orders');
    await shell(`QUORATECTL_CLUSTER_NAME=other ${page.setup}`);
    assert.equal(await shell('quoratectl --context prod user list'), 'root\n');
    await shell(page.init.replace('prod', 'second/prod'));
    assert.throws(() => a.sh(`sh ${home}/second/prod/nodes/n1/install.sh`), /peer.key already exists/);
    await assert.rejects(shell('sh second/prod/setup.sh'), /another context named prod/);
  });
});

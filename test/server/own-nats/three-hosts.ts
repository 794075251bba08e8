/** Runs inside a network namespace of its own, where a bridge joins three hosts. `hosts.test.ts` starts it there. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { leaderOf } from '../../process/support/cluster.js';
import { assertSameState } from '../../process/support/load.js';
import { type OwnNode, OwnNodes, startAll } from './nodes.js';

// Exits when the parent test ends. The nodes exit with this process.
process.stdin.on('end', () => process.exit(1)).resume();
process.stdin.unref();

function run(line: string, prefix: readonly string[] = []): void {
  const [command = '', ...words] = [...prefix, ...line.split(' ')];
  execFileSync(command, words);
}

/** Creates a host for the node, which lasts as long as this process. Its port on the bridge has the node's name. */
async function plugIn(node: OwnNode): Promise<() => void> {
  const holder = spawn('unshare', ['-n', 'sh', '-c', 'echo; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(holder.stdout, 'data');
  node.prefix = ['nsenter', '-n', '-t', String(holder.pid)];
  run(`ip link add name ${node.name} type veth peer name eth0 netns ${holder.pid}`);
  run(`ip link set dev ${node.name} master hub up`);
  run(`ip address add ${new URL(node.url).hostname}/24 dev eth0`, node.prefix);
  for (const device of ['lo', 'eth0']) run(`ip link set dev ${device} up`, node.prefix);
  return () => holder.stdin.end();
}

test('a cluster on three hosts', async (t) => {
  run('ip link set dev lo up');
  run('ip link add name hub up type bridge');
  run('ip address add 10.0.0.254/24 dev hub');
  const nodes = new OwnNodes(t);
  const flags = { 'insecure-listen': 'true', 'snapshot-count': '100' };
  const three = await nodes.three(flags, ['10.0.0.1', '10.0.0.2', '10.0.0.3']);
  const names = three.map(({ name }) => name);
  for (const node of three) {
    t.after(await plugIn(node));
    node.flags['listen-peer-urls'] = `https://0.0.0.0:${new URL(node.url).port}`;
  }
  await startAll(...three);
  const first = await leaderOf(await nodes.connect(three[0]), names);
  const far = three[names.indexOf(first)] as OwnNode;
  const client = await nodes.connect(three.find((node) => node !== far) as OwnNode);

  await t.test('a partitioned leader is replaced, and rejoins without restarting its NATS server', async () => {
    const server = far.serverPid();
    run(`ip link set dev ${far.name} nomaster`);
    await client.kv.put('during', 'the partition');
    await far.logged(/no response from a quorum/);
    run(`ip link set dev ${far.name} master hub`);
    await assertSameState(client, names);
    assert.equal(far.serverPid(), server);
  });

  await t.test('a catch-up by snapshot over 100 Mbit/s causes no election', async () => {
    await far.stop();
    for (let turn = 0; turn < 40; turn++) {
      await Promise.all([0, 1, 2, 3].map((key) => client.kv.put(`large/${turn}/${key}`, randomBytes(256 * 1024))));
    }
    for (let turn = 0; turn < 50; turn++) {
      await Promise.all(Array.from({ length: 20 }, (_, key) => client.kv.put(`small/${key}`, '')));
    }
    const limit = 'root tbf rate 100mbit burst 64kb latency 200ms';
    run(`tc qdisc add dev ${far.name} ${limit}`);
    run(`tc qdisc add dev eth0 ${limit}`, far.prefix);
    const { header: before } = await client.kv.get('x');
    await startAll(far);
    await far.logged(/snapshot received/);
    await assertSameState(client, names);
    assert.equal((await client.kv.get('x')).header.raftTerm, before.raftTerm);
    assert.doesNotMatch(far.output.slice(far.output.indexOf('following a leader')), /candidate/i);
  });
});

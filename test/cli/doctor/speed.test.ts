/** The doctor on a cluster whose members are slow, or set up differently. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { leaderOf } from '../../process/support/cluster.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { doctorOf } from './doctor.js';

const program = fileURLToPath(new URL('../../process/support/frail-node.js', import.meta.url));
const cluster = await withCluster({ program, flags: (name) => ({ 'max-txn-ops': name === 'n2' ? '9' : '128' }) });
const client = await cluster.connect({ timeoutMs: 20_000 });
const { ctl, finds, clears, untilFound } = doctorOf(cluster);

async function leadFromN1(): Promise<void> {
  if ((await leaderOf(client, cluster.names)) !== 'n1') await client.maintenance.moveLeader('n1');
}

async function restart(name: string, flags: Record<string, string> = {}): Promise<void> {
  await cluster.kill(name);
  cluster.launch(name, name, flags);
}

/** The URL of a way to the NATS server that delays each direction by 200 ms. */
async function slowLink(): Promise<string> {
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (bytes) => setTimeout(() => to.write(bytes), 200));
    from.on('error', () => undefined).on('close', () => to.destroy());
  };
  const proxy = createServer((near) => {
    const far = connect(Number(new URL(cluster.servers.join('')).port), '127.0.0.1');
    forward(near, far);
    forward(far, near);
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  return `nats://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

test('a setting that differs is shown with its values', async () => {
  await finds('settings-differ', /--max-txn-ops differs.*n1 and n3: 128.*n2: 9/);
  await restart('n2', { 'max-txn-ops': '128' });
  await clears('settings-differ', 'silent-member');
});

test('a clock that is ahead', async () => {
  cluster.send('n2', 'skew');
  await finds('clocks-differ', /^The clock of n2 is \d+ s ahead/);
  cluster.send('n2', 'synchronise');
  await clears('clocks-differ');
});

test('a slow disk is found, and endpoint health warns of it beside its usual line', async () => {
  await leadFromN1();
  cluster.send('n2', 'slow');
  const writing = setInterval(() => void client.kv.put('key', 'value'), 100);
  await finds('slow-disk', /^The disk of n2 is slow: an fsync takes \d+ ms/).finally(() => clearInterval(writing));
  const { stdout, stderr, code } = await ctl('endpoint', 'health', '--members', 'n2');
  assert.match(stdout, /^n2 is healthy: successfully committed proposal: took = \S+\n$/);
  assert.match(stderr, /^Warning: the disk of n2 is slow: a sync takes \S+; run quoratectl doctor/);
  assert.equal(code, 0);
  cluster.send('n2', 'resume');
});

test('a member whose disk stands still falls behind, and catches up', async () => {
  await leadFromN1();
  cluster.send('n3', 'stall');
  for (let count = 0; count < 5; count++) await client.kv.put('key', 'value');
  await finds('slow-disk', /^The disk of n3 has been stalled/);
  await finds('member-behind', /^n3 is [\d,]+ entr\w+ behind/).finally(() => cluster.send('n3', 'resume'));
  await clears('member-behind');
});

test('disks of a majority that stand still are named as the cause of the outage', async () => {
  await leadFromN1();
  for (const name of ['n2', 'n3']) cluster.send(name, 'stall');
  const writing = client.kv.put('key', 'value').catch(() => undefined);
  try {
    await untilFound(
      ({ verdict }) => /^Cluster "test" accepts no writes\. The disk of n\d has been stalled/.test(verdict),
      'an outage',
    );
  } finally {
    for (const name of ['n2', 'n3']) cluster.send(name, 'resume');
  }
  await writing;
  await clears('member-behind');
  await client.kv.put('key', 'value');
});

test('a member that was paused has a late event loop', async () => {
  await cluster.kill('n3', 'SIGSTOP');
  await finds('silent-member', /^n3 /).finally(() => cluster.kill('n3', 'SIGCONT'));
  await finds('late-event-loop', /^The event loop of n3 was delayed/);
});

test('a far NATS server is named, with the round trips that it causes', async () => {
  const servers = await slowLink();
  await restart('n3', { servers });
  await leadFromN1();
  const { members } = await finds('far-nats-server', RegExp(`${new URL(servers).host}\\)?, \\d+ m?s away`));
  assert.ok(members.includes('n3'));
  await untilFound(
    ({ facts }) => facts.some((fact) => /^n\d uses the NATS .* from the leader$/.test(fact)),
    'a round trip',
  );
  await restart('n3');
  await clears('far-nats-server', 'silent-member');
});

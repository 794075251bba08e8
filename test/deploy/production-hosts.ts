/** Follows docs/running.md on three hosts. */
import assert from 'node:assert/strict';
import { appendFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'nats';
import { until } from '../kubernetes/processes.js';
import { addHost, home, prepareNetwork, shell } from './hosts.js';
import { application, asLocalCopy, includeLine, natsConfig, onMachine, page } from './production-page.js';

test('from three NATS servers with users to a first application', { timeout: 240_000 }, async (t) => {
  await prepareNetwork();
  const hosts = await Promise.all([1, 2, 3].map(addHost));
  const natsLogs = [];
  for (const host of hosts) {
    t.after(host.end);
    writeFileSync(host.natsFile, natsConfig(host.number, ''));
    natsLogs.push(await host.start('nats-server -c /etc/nats/nats.conf', /Server is ready/));
  }
  const shop = await connect({ servers: 'a', user: 'orders', pass: 'secret', reconnect: false });
  t.after(() => shop.close());
  const overheard: string[] = [];
  shop.subscribe('>', { callback: (_, { subject }) => void overheard.push(subject) });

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
    // NATS itself reports the login without credentials that `doctor` tries.
    const ofQuorate = overheard.filter((subject) => subject !== '$SYS.ACCOUNT.CLIENT.AUTH.ERR');
    assert.deepEqual(ofQuorate, []);
  });

  await t.test('a node that is installed again from the folder creates no second cluster', async () => {
    const [a = assert.fail()] = hosts;
    // Alone in the list, and under another name, it would otherwise create one at once.
    const flags =
      '--data-dir /var/again --initial-members n1 --cluster-name again --listen-metrics-urls= --backup-dir=';
    const files = `--config-file '${home}/prod/nodes/n1/n1.yaml' --servers 127.0.0.1 --nats-user= --nats-password=`;
    await a.start('nats-server --addr 127.0.0.1', /Server is ready/);
    const log = await a.start(`quorate serve ${files} ${flags}`, /^ready: |waiting/m);
    assert.doesNotMatch(log(), /^ready: |cluster created/m);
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
    assert.throws(() => a.sh(`sh '${home}/second/prod/nodes/n1/install.sh'`), /peer.key already exists/);
    await assert.rejects(shell('sh second/prod/setup.sh'), /the login of root fails|Authorization/);
    await shell(`${page.init.replace('prod', 'third/prod').trim()} --cluster-name third`);
    await assert.rejects(shell('sh third/prod/setup.sh'), /another context named prod/);
  });
});

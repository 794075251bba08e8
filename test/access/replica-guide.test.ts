/** docs/replicas.md, block by block as it is printed: a replica behind a leaf node, through an outage. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { whatIsMissing } from '../interop/etcd-process.js';
import { freePorts } from '../process/support/ports.js';
import { eventually } from '../support/until.js';
import { blocksOf, openShells } from './guide-shell.js';

const free = await freePorts(4);
const ports = Object.fromEntries([4222, 4223, 7422, 12379].map((port, index) => [port, free[index]]));
const guide = blocksOf('docs/replicas.md', ports);
const [replicaUser = '', leaf = '', replica = '', reads = '', list = ''] = guide('sh');
const [leafUser = '', leafPort = '', leafConf = ''] = guide('conf');
const nats = 'nats-server -c nats.conf';
const natsConf = `listen: "127.0.0.1:${ports[4222]}"\naccounts { include "prod/quorate-users.conf" }\n`;
const etcdctl = `etcdctl --endpoints http://127.0.0.1:${ports[12379]}`;
const exportsOf = (script: string): string => script.match(/^export .*\n/gm)?.join('') ?? '';
const [asRoot, atSite] = [exportsOf(replicaUser), exportsOf(reads)];

const untilShown = (output: () => string | Promise<string>, expected: RegExp): Promise<void> =>
  eventually(`the output matches ${expected}`, async () => assert.match(await output(), expected), { every_ms: 200 });

test('a shop reads its keys through an outage', { skip: whatIsMissing(), timeout: 400_000 }, async (t) => {
  const { cwd, shell, inShell, start } = openShells(t);
  const prints = (script: string, expected: RegExp) =>
    untilShown(async () => (await inShell(`exec 2>&1; set +e\n${script}\ntrue`)).stdout, expected);

  const read = (path: string): string => readFileSync(join(cwd, path), 'utf8');
  const write = (path: string, text: string): void => writeFileSync(join(cwd, path), text);

  await shell(`touch secrets.env; quorate init prod --initial-members n1 --servers nats://127.0.0.1:${ports[4222]}`);
  write('nats.conf', natsConf);
  // In place of `install.sh`.
  const settings = read('prod/nodes/n1/n1.yaml').replaceAll('/etc/quorate', 'prod/nodes/n1');
  write('n1.yaml', settings.replaceAll('/var/', '').replace(/^listen-metrics-urls:.*\n/m, ''));
  let central = await start(nats, /Server is ready/);
  await start('quorate serve --config-file n1.yaml --bcrypt-cost 4', /^ready: /m);
  await shell(`sh prod/setup.sh\n${replicaUser}`);
  const [, rootPassword] = /^password: (.*)/m.exec(read('prod/context.yaml')) ?? [];
  const [, leafPassword = ''] = /NATS_LEAF_PASSWORD=(\w+)/.exec(read('secrets.env')) ?? [];
  const entry = leafUser.replace('LEAF-PASSWORD', leafPassword);
  write('prod/quorate-users.conf', read('prod/quorate-users.conf').replace('users: [\n', `users: [\n${entry}`));
  await shell('quorate init prod --check');
  write('nats.conf', natsConf + leafPort);
  write('leaf.conf', leafConf);
  await central.stop();
  central = await start(nats, /Server is ready/);
  const site = await start(leaf, /Server is ready/);
  const first = await start(replica, /^ready: replica shop-17/m);

  await t.test('connected, it serves its prefixes, and forwards the rest as the caller', async () => {
    await prints(reads, /^(\/shops\/17\/opens\n08:00\n){2}$/);
    await prints(asRoot + list, /^shop-17 +following +\/shops\/17\/ \/common\/ +revision 2 +heard .* ago\n$/);
    await prints(`${etcdctl} get /shops/18/opens`, /user name is empty/);
    await prints(`${etcdctl} --user root:${rootPassword} put /common/motto hello`, /^OK/);
    assert.doesNotMatch(site.output + central.output, /Violation/);
    await prints(`${atSite}quoratectl doctor`, /Replica shop-17 is connected to cluster "quorate"/);
  });

  await t.test('a client outside the site cannot read from it', async () => {
    await prints(`${asRoot}quoratectl --replica shop-17 --command-timeout 1s get /shops/17/opens`, /^Error: /m);
  });

  await t.test('cut off, it serves reads, also after a restart, and the tools at the site say so', async () => {
    await central.stop();
    await prints(`${atSite}${list.trim()} -w json`, /"name":"shop-17".*"state":"cutOff"/);
    await prints(`${etcdctl} put /common/motto lost`, /no leader/);
    await first.stop();
    await start(replica, /^ready: /m);
    await prints(reads, /^(\/shops\/17\/opens\n08:00\n){2}$/);
    await prints(`${atSite}quoratectl doctor`, /Replica shop-17 is cut off.*\[replica-cut-off\]/);
  });

  await t.test('a watcher goes on when the link returns', async () => {
    const watcher = await start(`${etcdctl} watch /common/motto --rev 3`, /hello/);
    await start(nats, /Server is ready/);
    await prints(`${asRoot}quoratectl put /common/motto again`, /^OK/m);
    await untilShown(() => watcher.output, /hello\nPUT\n\/common\/motto\nagain\n/);
  });
});

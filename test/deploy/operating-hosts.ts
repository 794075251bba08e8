/**
 * Follows docs/operating.md on four hosts, while an application writes and holds a lease. NATS verifies its clients'
 * certificates. Small scripts stand in for `ssh`, `scp` and `runuser`, and this file for systemd.
 */
import assert from 'node:assert/strict';
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect, type ConnectOptions, openSession } from '../../client/index.js';
import { newAuthority, writeCertificates } from '../access/certificates.js';
import { until } from '../kubernetes/processes.js';
import { addHost, home, prepareNetwork, shell } from './hosts.js';
import { tasks } from './operating-page.js';
import { HOSTS, includeLine, natsConfig, page } from './production-page.js';

const read = (path: string): string => readFileSync(join(home, path), 'utf8');
const optionsOf = (app: string) => ({
  ...(JSON.parse(read(`prod/apps/${app}.json`)) as ConnectOptions),
  timeoutMs: 30_000,
});
const ctl = (words: string): Promise<string> => shell(`quoratectl --context prod ${words}`);

await prepareNetwork();
const hosts = await Promise.all([1, 2, 3, 4].map(addHost));
const natsHosts = hosts.slice(0, 3);

function writePrograms(): void {
  const cases = (action: (host: (typeof hosts)[number]) => string): string =>
    hosts.map((host) => `root@${HOSTS[host.number - 1]}) ${action(host)};;`).join('\n');
  const programs = {
    ssh: `host=$1; shift; case $host in
${cases(({ enter, files }) => `exec nsenter ${enter.join(' ')} sh -c "cd '${files}/root'; $*"`)}
esac`,
    scp: `for word; do shift; case \${word%%:*} in
${cases(({ files }) => `path=\${word#*:}; word='${files}'\${path:-/root}`)}
esac; set -- "$@" "$word"; done; exec cp "$@"`,
    runuser: 'shift 3; exec "$@"',
    systemctl: `case $1 in
start) echo "quorate serve --config-file /etc/quorate/\${3#*@}.yaml";;
*) pid=$(cat /run/node.pid); kill $pid 2>/dev/null; while kill -0 $pid 2>/dev/null; do sleep 0.1; done;;
esac`,
  };
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(home, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

const running = new Set<number>();

/** Runs a step, and starts the nodes that systemd would start. */
async function run(command: string): Promise<void> {
  const output = await shell(command);
  if (command.includes('systemctl stop')) running.clear();
  const starts = [...output.matchAll(/quorate serve --config-file \/etc\/quorate\/n(\d)\.yaml\b/gm)];
  const stopped = starts.filter(([, number]) => !running.has(Number(number)) && !command.includes('backup.db'));
  await Promise.all(
    stopped.map(([serve, number]) => {
      running.add(Number(number));
      return (
        hosts[Number(number) - 1]?.start(
          `sh -c 'echo $$ >/run/node.pid; exec ${serve} --bcrypt-cost 4'`,
          /^ready: /m,
        ) ?? assert.fail()
      );
    }),
  );
}

/** Writes without a pause, and holds a lease. */
async function startInstance(options: ConnectOptions) {
  const client = await connect(options);
  const session = await openSession(client, { ttlMs: 30_000 });
  const failures: unknown[] = [];
  let isStopping = false;
  const writing = (async () => {
    while (!isStopping) {
      await client.kv.put('/orders/load', 'x').catch((error: unknown) => failures.push(error));
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  })();
  const stop = async (): Promise<void> => {
    isStopping = true;
    await writing;
    const wasAlive = session.alive;
    await client.kv.put('/orders/load', 'x').finally(() => client.close());
    assert.deepEqual([failures, wasAlive], [[], true]);
  };
  return { stop };
}

let orders: Awaited<ReturnType<typeof startInstance>> | undefined;

async function restartOrders(): Promise<void> {
  const next = await startInstance(optionsOf('orders'));
  await stopOrders().finally(() => {
    orders = next;
  });
}

async function stopOrders(): Promise<void> {
  const stopping = orders?.stop();
  orders = undefined;
  await stopping;
}

after(() => stopOrders().finally(() => hosts.forEach((host) => host.end())));

async function put(options: ConnectOptions, key: string): Promise<void> {
  const client = await connect(options);
  await client.kv.put(key, 'x').finally(() => client.close());
}

const natsLogs: (() => string)[] = [];

async function changeNats(change: (directory: string) => void): Promise<void> {
  for (const [at, host] of natsHosts.entries()) {
    const reloads = (): number => natsLogs[at]?.().split('Reloaded server configuration').length ?? 0;
    const before = reloads();
    change(join(host.files, 'etc/nats'));
    await shell(`ssh root@${HOSTS[at]} '${page.reload.trim()}'`);
    await until('NATS has reloaded', () => reloads() > before);
  }
}

function giveNatsItsCertificates(directory: string): void {
  for (const file of ['ca.crt', 'nats.crt', 'nats.key']) copyFileSync(join(home, 'certs', file), join(directory, file));
}

const sentences: readonly (readonly [RegExp, () => Promise<void>])[] = [
  [/^Restart orders with/, restartOrders],
  [/^Start billing with/, () => put(optionsOf('billing'), '/billing/1')],
  [
    /^Append `new-ca.crt`/,
    () => changeNats((directory) => appendFileSync(join(directory, 'ca.crt'), read('new-ca.crt'))),
  ],
  [/^Give each NATS server its new certificate/, () => changeNats(giveNatsItsCertificates)],
];

const CERTIFICATES = '--cert certs/{name}.crt --key certs/{name}.key';
const unfollowed = new Set(tasks.keys());
// These hosts have no second account. test/cli/init/accounts.test.ts takes those steps.
unfollowed.delete("Keep an application's connection");
// They use TLS from the first day. test/cli/init/drift.test.ts turns it on.
unfollowed.delete('Change the NATS servers');
// Their members use a peer key.
unfollowed.delete('Replace the authority of the peer certificates');

/** `flags` are what the page says to add to `quorate init` if NATS verifies clients. */
async function follow(heading: string, flags = ''): Promise<void> {
  unfollowed.delete(heading);
  for (const step of tasks.get(heading) ?? assert.fail(`the page has no steps for ${heading}`)) {
    if ('command' in step) {
      const isChange = step.command.startsWith('quorate init') && !step.command.includes('--check');
      await run(isChange ? `${step.command} ${flags}` : step.command);
      continue;
    }
    const [, act] = sentences.find(([pattern]) => pattern.test(step.sentence)) ?? assert.fail(step.sentence);
    await act();
  }
}

const issue = (authority: ReturnType<typeof newAuthority>): void =>
  writeCertificates(
    join(home, 'certs'),
    authority,
    ['nats', 'n1', 'n2', 'n3', 'n4', 'admin', 'orders', 'billing'],
    HOSTS,
  );
const installed = (path: string): string => readFileSync(join(hosts[0]?.files ?? '', 'etc/quorate', path), 'utf8');
const firstAuthority = newAuthority('first');

let hasFailed = false;

/** Each task needs the cluster as the one before has left it. */
function task(title: string, work: () => Promise<void>): void {
  test(title, async (t) => {
    if (hasFailed) return t.skip();
    hasFailed = true;
    await work();
    hasFailed = false;
  });
}

task('the cluster of the first day runs', async () => {
  writePrograms();
  issue(firstAuthority);
  await shell(`${page.init.trim().replaceAll('nats://', 'tls://')} --cacert certs/ca.crt ${CERTIFICATES}`);
  const tls = 'cert_file: /etc/nats/nats.crt, key_file: /etc/nats/nats.key, ca_file: /etc/nats/ca.crt';
  for (const host of natsHosts) {
    giveNatsItsCertificates(join(host.files, 'etc/nats'));
    copyFileSync(join(home, 'prod/quorate-users.conf'), join(host.files, 'etc/nats/quorate-users.conf'));
    writeFileSync(
      host.natsFile,
      `${natsConfig(host.number, '')}tls { ${tls}, verify: true, timeout: 30 }\n${includeLine}`,
    );
    natsLogs.push(await host.start('nats-server -c /etc/nats/nats.conf', /Server is ready/));
  }
  await run(
    [1, 2, 3]
      .map((at) => `scp -r prod/nodes/n${at} root@${HOSTS[at - 1]}: && ssh root@${HOSTS[at - 1]} sh n${at}/install.sh`)
      .join('\n'),
  );
  await shell(page.setup);
  await restartOrders();
  await ctl('snapshot save backup.db');
  appendFileSync(join(hosts[0]?.files ?? '', 'etc/quorate/n1.yaml'), 'log-level: info # edited on the machine\n');
});

task('an added application has its own prefix, and the limit of the others', async () => {
  await follow('Add an application', CERTIFICATES);
  await assert.rejects(put(optionsOf('billing'), '/orders/1'), /permission denied/);
  await follow('The space of an application');
  await until('the limit is in force', async () => assert.match(await ctl('usage'), /\/billing\/.*300 MiB/));
});

task("an application's new password has the old one's roles, and the old one ends", async () => {
  const old = optionsOf('orders');
  await ctl('user grant-role orders billing');
  await follow("An application's password");
  await put(optionsOf('orders'), '/billing/2');
  await assert.rejects(put(old, '/orders/1'), /Authorization/);
  const { username, userPassword } = old;
  await assert.rejects(put({ ...optionsOf('orders'), username, userPassword }, '/orders/1'), /authentication failed/);
});

task("root's old password ends", async () => {
  const [, password] = /^password: (.*)/m.exec(read('prod/context.yaml')) ?? [];
  await follow("Root's password");
  await assert.rejects(ctl(`--user root:${password} user list`), /authentication failed/);
});

task("the nodes take a new password, and keep the machine's edits", async () => {
  const before = installed('n1.yaml');
  await follow("The nodes' NATS password");
  const [password = ''] = /^nats-password: .*/m.exec(read('prod/nodes/n1/n1.yaml')) ?? [];
  assert.ok(!before.includes(password));
  assert.equal(installed('n1.yaml'), before.replace(/^nats-password: .*/m, password));
});

task('certificates are renewed, and then replaced with their authority', async () => {
  const working = installed('n1-nats-client.crt');
  writeCertificates(join(home, 'wrong'), newAuthority('wrong'), ['n1'], []);
  await shell(`quorate init prod ${CERTIFICATES.replaceAll('certs', 'wrong')}; scp -r prod/nodes/n1 root@a:`);
  await assert.rejects(shell('ssh root@a sh n1/install.sh'), /n1 cannot log in/);
  assert.equal(installed('n1-nats-client.crt'), working);
  issue(firstAuthority);
  await follow('Renew certificates');
  assert.equal(installed('n1-nats-client.crt'), read('certs/n1.crt'));
  issue(newAuthority('second'));
  copyFileSync(join(home, 'certs/ca.crt'), join(home, 'new-ca.crt'));
  await follow('Replace the authority');
  assert.equal(installed('n1-nats-ca.crt'), read('new-ca.crt'));
});

task('a member comes and goes', async () => {
  await follow('Add a member', CERTIFICATES);
  assert.match(await ctl('member list'), /started, n4/);
  await follow('Remove a member');
});

task('a lost folder is put together from the machines, and leaves the applications alone', async () => {
  await shell('mv prod/apps kept; rm -r prod .config');
  await follow('The folder is lost', CERTIFICATES);
  await shell('mv kept prod/apps');
  assert.match(await ctl('user list'), /^billing\norders\.\S+\nroot\nroot\.\S+\n$/);
});

task('a removed application is locked out', async () => {
  const old = optionsOf('billing');
  await follow('Remove an application');
  await assert.rejects(put(old, '/billing/1'), /Authorization/);
  assert.doesNotMatch(await ctl('user list'), /billing/);
  await stopOrders();
});

task('the nodes start with a new peer key and the new certificates', async () => {
  const before = installed('peer.key');
  await follow('The peer key');
  assert.notEqual(installed('peer.key'), before);
  await put(optionsOf('orders'), '/orders/1');
});

task("a restore of the first day's backup ends with today's passwords", async () => {
  await follow('Restore a backup');
  assert.equal(await ctl('get /orders/1'), '');
  await put(optionsOf('orders'), '/orders/1');
  assert.deepEqual([...unfollowed], []);
});

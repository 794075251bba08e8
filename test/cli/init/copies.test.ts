/** Copies of a folder of `quorate init` are held against a running node, and against the files of its machine. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { change } from '../../../cli/init/changes/change.js';
import { creation } from '../../../cli/init/create.js';
import { changeFolder, createFolder } from '../../../cli/init/folder/writing.js';
import { differences } from '../../../cli/init/machine/install-step.js';
import { Installation } from '../../../cli/init/machine/installation.js';
import { makePlan, requireOwnMachines } from '../../../cli/init/plan.js';
import { setUp } from '../../../cli/init/setup.js';
import { withNatsServer } from '../../process/support/nats-server.js';
import { directoryOnDisk } from '../../support/directories.js';
import { Program, quoratePath } from '../../support/programs.js';
import { eventually } from '../../support/until.js';
import { runCtl } from '../quoratectl/fake-cluster.js';

/** The folder `prod`, with the application `orders`, and a NATS server for it. */
async function withFolder(t: TestContext) {
  const HOME = directoryOnDisk();
  const nats = await withNatsServer(t);
  const at = (path: string): string => join(HOME, path);
  const read = (path: string): string => readFileSync(at(path), 'utf8');
  const copy = (to: string, from = 'prod'): void => cpSync(at(from), at(to), { recursive: true });
  const given = (flags = {}) => ({ flags, environment: { HOME } });
  const plan = makePlan(given({ 'initial-members': 'n1', servers: nats.url, apps: 'orders' }), at('prod'));
  await createFolder(at('prod'), { id: '', ...(await creation(plan)) });
  const edit = async (flags: object, folder = 'prod'): Promise<void> =>
    changeFolder(at(folder), { id: '', ...(await change(given(flags), at(folder))) });
  const check = (folder: string) => change(given({ check: 'true' }), at(folder));
  return { HOME, nats, at, read, copy, given, edit, check };
}

test('a copy passes the check only while its users file would lock out no login, and restore none', async (t) => {
  const { HOME, nats, at, read, copy, given, edit, check } = await withFolder(t);
  const users = (text = read('prod/quorate-users.conf')) => ({ config: `accounts {\n${text}\n}` });
  const deploy = async (): Promise<void> => {
    await nats.reload(users());
    assert.equal(await setUp(given(), at('prod')), 0);
    await check('prod');
  };
  const install = (): void => {
    const config = read('prod/nodes/n1/n1.yaml').replaceAll('/etc/quorate/', 'prod/nodes/n1/');
    writeFileSync(at('n1.yaml'), config.replaceAll(' /var/', ' var/'));
  };
  await nats.stop();
  await check('prod');
  await nats.restart(users());
  install();
  const flags = ['--config-file=n1.yaml', '--listen-metrics-urls=', '--bcrypt-cost=4'];
  const node = new Program(process.execPath, [quoratePath, 'serve', ...flags], { cwd: HOME });
  t.after(() => node.stop('SIGKILL'));
  await node.printed(/^ready/m);
  copy('early');
  await deploy();

  await edit({ 'add-app': 'billing' });
  copy('adding');
  await check('prod');
  await deploy();
  await assert.rejects(check('early'), /has the user billing, whom the folder lacks/);
  copy('with-billing');
  await edit({ 'remove-app': 'billing' });
  await deploy();
  await assert.rejects(check('adding'), /billing was added and removed since/);
  await assert.rejects(check('with-billing'), /billing was removed from NATS and the cluster/);
  await edit({ 'remove-app': 'billing' }, 'adding');
  await edit({ 'add-app': 'billing' });
  await check('prod');

  await edit({ 'new-password': 'orders,root' });
  await deploy();
  copy('with-old');
  await edit({ 'drop-old-password': 'orders,root' });
  await deploy();
  await assert.rejects(check('with-old'), /old password of root.*old password of orders/);

  await nats.reload(users(read('prod/quorate-users.conf').replace('quorate-orders', 'revoked')));
  await assert.rejects(check('prod'), /NATS refuses the folder's password of orders/);
  await nats.reload(users());
  await edit({ 'new-password': 'node' });
  await assert.rejects(check('prod'), /new password is not installed on n1/);
  const running = read('with-old/quorate-users.conf');
  install();
  await check('prod');

  const doctor = async () => (await runCtl(['doctor', '--context=prod'], { environment: { HOME } })).stdout;
  await eventually('doctor sees the server', async () => assert.match(await doctor(), /one NATS server, /));
  const open = users(running.replace(/users\W+\[/, '$& { user: anybody, password: x }\n'));
  await nats.restart({ config: `${open.config}\nno_auth_user: anybody` });
  await eventually('doctor sees that it is open', async () => assert.match(await doctor(), /without credentials/));
  await nats.stop();
  await assert.rejects(check('prod'), /cannot check/);
});

test('a variable on the machine must not override a new setting with another value', async (t) => {
  const { at, read, copy, edit } = await withFolder(t);
  copy('etc', 'prod/nodes/n1');
  await edit({ 'new-password': 'node', 'skip-check': 'true' });
  const withVariable = (line: string) => {
    writeFileSync(at('etc/n1.env'), line);
    return differences(new Installation(at('prod/nodes/n1/n1.yaml'), at('etc')));
  };
  const [, password] = /^nats-password: (.*)/m.exec(read('prod/nodes/n1/n1.yaml')) ?? [];
  assert.deepEqual([`QUORATE_NATS_PASSWORD=${password}`, 'QUORATE_NAME=other'].flatMap(withVariable), []);
  assert.throws(() => withVariable('QUORATE_NATS_PASSWORD=old'), /would override the new nats-password/);
});

test("an application's exports replace its earlier ones, and leave those of others", async (t) => {
  const { read, edit } = await withFolder(t);
  await edit({ 'add-app': 'billing', 'app-account': 'billing=B', 'skip-check': 'true' });
  for (const account of ['OLD', 'NEW']) await edit({ 'app-account': `orders=${account}`, 'skip-check': 'true' });
  const exported = read('prod/quorate-users.conf').match(/"\w+"\] \} # for \w+/g);
  assert.deepEqual(new Set(exported), new Set(['"B"] } # for billing', '"NEW"] } # for orders']));
});

test('members are all on loopback addresses, or none is', () => {
  const check = (...hosts: string[]) =>
    requireOwnMachines('initial-cluster', new Map(hosts.map((host, at) => [`n${at}`, [`https://${host}:2380`]])));
  check('a', 'b');
  check('127.0.0.1', '127.0.0.2');
  assert.throws(() => check('a', '127.0.0.1'), /cannot reach n1/);
});

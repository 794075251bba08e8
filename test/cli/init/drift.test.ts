/** The folder of `quorate init` differs from what runs, or from what a machine has. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { checkNewLogin, differences } from '../../../cli/init/machine/install-step.js';
import { Installation } from '../../../cli/init/machine/installation.js';
import { newAuthority, writeCertificates } from '../../access/certificates.js';
import { freePorts } from '../../process/support/ports.js';
import { eventually } from '../../support/until.js';
import { assertOnlyItsPrefix, DEAD_SERVER, workplace } from './workplace.js';
import { bySize } from '../../size.js';

const CTL = 'quoratectl --context prod --dial-timeout 20s --command-timeout 30s';
const TLS = '--cacert ca.crt --cert {name}.crt --key {name}.key';
const NATS_TLS = 'tls { cert_file: nats.crt, key_file: nats.key, ca_file: ca.crt, verify: true, timeout: 30 }';

async function withNats(t: TestContext, flags = '', config = '') {
  const place = workplace(t);
  const [port] = await freePorts(1);
  const server = `127.0.0.1:${port}`;
  await place.shell(`quorate init prod --initial-members n1 --servers ${server} --apps orders ${flags}`);
  const startNats = (folder: string) => {
    place.write('nats.conf', `listen: "${server}"\n${config}\naccounts { include "${folder}/quorate-users.conf" }`);
    return place.start('nats-server -c nats.conf', /Server is ready/);
  };
  let nats = await startNats('prod');
  const stopNats = () => nats.stop();
  const restartNats = async (folder = 'prod'): Promise<void> => {
    await stopNats();
    nats = await startNats(folder);
  };
  const doctorSays = (text: RegExp) =>
    eventually(`doctor says ${text}`, async () =>
      assert.match((await place.shell(`${CTL} doctor || true`)).stdout, text),
    );
  return { ...place, server, stopNats, restartNats, doctorSays };
}

/** Copies the files of n1 to a directory, with `etc` in place of /etc/quorate. */
function copyNode({ cwd, read, write }: ReturnType<typeof workplace>, to: string, folder = 'prod'): Installation {
  cpSync(join(cwd, folder, 'nodes/n1'), join(cwd, to), { recursive: true });
  write(`${to}/n1.yaml`, read(`${to}/n1.yaml`).replaceAll('/etc/quorate', join(cwd, 'etc')));
  return new Installation(join(cwd, to, 'n1.yaml'), join(cwd, 'etc'));
}

test('an outdated copy of the folder is stopped, but the current one and a repair are not', async (t) => {
  const { shell, read, write, flagsOf, startNode, restartNats, stopNats } = await withNats(t);
  let node = await startNode();
  await shell('sh prod/setup.sh');
  await shell(`${CTL} user add own --no-password; ${CTL} role add own; ${CTL} user grant-role own own`);
  await shell('cp -a prod env; sed -i.old /^nats-/d env/nodes/n1/n1.yaml; quorate init env --check');
  const installPassword = () =>
    write(
      'n1.yaml',
      read('n1.yaml').replace(/^nats-password: .*/m, `nats-password: ${flagsOf('n1')['nats-password']}`),
    );
  const changes: readonly (readonly [string, RegExp])[] = [
    ['--add-app billing', /has the user billing, whom/],
    ['--new-password orders', /has the user orders\.\d/],
    ['--new-password root --drop-old-password root', /has the user root\.\d/],
    ['--new-password node', /another NATS password/],
    // This copy is made while the last password still counts as new.
    ['--new-password node', /another NATS password/],
  ];
  for (const [flags, stderr] of changes.filter((_, index) => index % bySize(3, 1) === 0)) {
    await shell(`rm -rf copy same; cp -a prod copy; cp -a prod same; quorate init prod ${flags}`);
    if (flags.endsWith('node'))
      await eventually('the skipped step is found', () =>
        assert.rejects(shell('quorate init prod --check'), /not installed on n1/),
      );
    installPassword();
    await shell('quorate init prod --check');
    await node.stop();
    await restartNats();
    node = await startNode();
    if (!flags.endsWith('node')) await shell('sh prod/setup.sh');
    await assert.rejects(shell('quorate init copy --add-app stock'), { code: 2, stderr });
    await shell('diff -r copy same');
  }
  assert.match((await shell('quorate init copy --add-member n2')).stderr, /Warning: .* outdated copy/);
  await shell('quorate init copy --add-app stock --skip-check');
  await assert.rejects(shell('quorate init copy --check'), /outdated copy/);

  await shell('sh prod/setup.sh');
  await restartNats('copy');
  await assert.rejects(shell('quorate init prod --check'), /NATS refuses .* password of .*node[^]*--skip-check/);
  await shell(`quorate init other --initial-members n1 --servers ${DEAD_SERVER}`);
  await restartNats('other');
  assert.match((await shell('quorate init prod --new-password orders')).stderr, /Warning: .* NATS has lost its users/);
  await assert.rejects(shell('quorate init prod --check'), /NATS has lost its users/);
  await stopNats();
  assert.match((await shell('quorate init other --check')).stderr, /Warning: cannot check/);
  await assert.rejects(shell('quorate init prod --check'), /cannot check[^]*--skip-check/);
  assert.match((await shell('quorate init prod --add-app stock')).stderr, /Warning: cannot check/);
});

test('a node that lives on with its earlier password is found', async (t) => {
  const { shell, read, write, startNode, doctorSays } = await withNats(t);
  await startNode();
  await shell('sh prod/setup.sh');
  for (const file of ['n1.yaml', 'prod/nodes/n1/n1.yaml']) write(file, read(file).replace('nats-password: ', '$&x'));
  await doctorSays(/needs attention\. n1 could not connect to NATS again/);
  await assert.rejects(shell('quorate init prod --check'), /NATS refuses .* password of node[^]*--skip-check/);
  write('n1.yaml', `${read('n1.yaml')}cacert: mistyped.crt\n`);
  await doctorSays(/needs attention\. n1 could not connect[^]*mistyped\.crt/);
});

test('changes by hand in an emergency can be recorded in the folder', async (t) => {
  const { shell, read, write, startNode, restartNats } = await withNats(t);
  const node = await startNode();
  await shell(`sh prod/setup.sh; ${CTL} user delete orders; mkdir nats`);
  const users = read('prod/quorate-users.conf').replace('quorate-orders', 'revoked');
  write('nats/quorate-users.conf', users);
  await restartNats('nats');
  for (const flags of ['--check', '--add-app stock', '--new-password orders'])
    await assert.rejects(shell(`quorate init prod ${flags}`), /orders was removed .* --remove-app orders/);
  await shell('quorate init prod --check --skip-check');
  await shell('cp -a prod copy; quorate init copy --new-password orders --drop-old-password orders');
  await shell('quorate init prod --remove-app orders');

  await node.stop();
  write('nats/quorate-users.conf', users.replace(/(?<=quorate-node", password: )".*"/, 'by-hand'));
  await restartNats('nats');
  const inFolder = read('prod/nodes/n1/n1.yaml');
  write('prod/nodes/n1/n1.yaml', inFolder.replace(/^nats-password: .*/m, 'nats-password: by-hand'));
  await startNode();
  write('prod/nodes/n1/n1.yaml', inFolder);
  await assert.rejects(shell('quorate init prod --add-app stock'), /another NATS password/);
  await shell('quorate init prod --new-password node');
});

test('--check fails for a copy whose users file would let a revoked login back in', async (t) => {
  const { shell, read, write, startNode, restartNats } = await withNats(t);
  const apply = async (flags: string): Promise<void> => {
    await shell(`quorate init prod ${flags}; quorate init prod --check`);
    await restartNats();
    await eventually('the users are set up', () => shell('sh prod/setup.sh'));
  };
  await startNode();
  await shell('sh prod/setup.sh');
  await apply('--new-password orders,root');
  await shell('cp -a prod copy; quorate init copy --check');
  await apply('--drop-old-password orders,root');
  await assert.rejects(shell('quorate init copy --check'), /old password of root.*old password of orders/);
  await shell('quorate init copy --check --skip-check; quorate init prod --check');

  await shell('mkdir nats');
  write('nats/quorate-users.conf', read('prod/quorate-users.conf').replace('quorate-orders', 'revoked-by-hand'));
  await restartNats('nats');
  await assert.rejects(shell('quorate init prod --check'), /NATS refuses the folder's password of orders/);
});

test('--check fails for a copy from before the set-up, which still has a removed application', async (t) => {
  const { shell, startNode, restartNats } = await withNats(t);
  await startNode();
  await shell('cp -a prod early; sh prod/setup.sh; quorate init prod --remove-app orders; sh prod/setup.sh');
  await restartNats();
  await assert.rejects(shell('quorate init early --check'), /orders was added and removed since/);
});

test('--check fails for a copy in which a removed application is still to be added', async (t) => {
  const { shell, startNode, restartNats } = await withNats(t);
  const deploy = async (): Promise<void> => {
    await shell('quorate init prod --check');
    await restartNats();
    await eventually('the users are set up', () => shell('sh prod/setup.sh'));
  };
  await startNode();
  await shell('sh prod/setup.sh; quorate init prod --add-app billing; cp -a prod copy');
  await deploy();
  await shell('quorate init prod --remove-app billing');
  await deploy();
  await assert.rejects(shell('quorate init copy --check'), /billing was added and removed since/);
  await shell('quorate init prod --add-app billing; quorate init prod --check');
});

test('a login that NATS refuses replaces no working one', async (t) => {
  const place = await withNats(t, TLS, NATS_TLS);
  const { cwd, shell, restartNats, stopNats } = place;
  const check = async (folder: string) => (await checkNewLogin(copyNode(place, `for-${folder}`, folder))).join();
  copyNode(place, 'etc');
  await shell('cp -a prod copy; quorate init prod --new-password node');
  assert.match(await check('prod'), /^NATS does not accept the new password yet/);
  copyNode(place, 'etc');
  await restartNats();
  await shell('quorate init copy --new-password node --skip-check');
  await assert.rejects(check('copy'), /n1 cannot log in .* its password/);
  await shell(`cp -a prod moved; quorate init moved --servers ${DEAD_SERVER} --skip-check`);
  await assert.rejects(check('moved'), /n1 cannot log in/);

  writeCertificates(join(cwd, 'other'), newAuthority('other'), ['n1'], []);
  await shell('quorate init prod --cert other/{name}.crt --key other/{name}.key --skip-check');
  await assert.rejects(check('prod'), /n1 cannot log in/);
  await stopNats();
  assert.match(await check('prod'), /^Warning: n1 cannot log in/);
});

test('TLS and other servers reach all files, and later slips are found', async (t) => {
  const place = await withNats(t, '', `${NATS_TLS}\nallow_non_tls: true`);
  const { cwd, shell, read, write, server, startNode, optionsOf, doctorSays } = place;
  const node = await startNode();
  await shell('sh prod/setup.sh');
  const servers = `tls://${server},${DEAD_SERVER}`;
  await shell(`quorate init prod --servers ${servers} ${TLS}; sh prod/setup.sh`);
  assert.equal(optionsOf('orders').servers?.toString(), servers);
  assert.equal(optionsOf('orders').tls?.cert, read('orders.crt'));
  await shell(`grep -rF ${servers} .config; grep -F ${servers} prod/nats-context.json`);
  await node.stop();
  await startNode();
  await assertOnlyItsPrefix(optionsOf('orders'));
  await doctorSays(new RegExp(`${DEAD_SERVER} is listed, but does not respond`));

  write('n1.yaml', read('n1.yaml').replace('nats-password: ', '$&x'));
  await doctorSays(/n1 could not connect to NATS again[^]*rejected\s+user/);
  writeCertificates(join(cwd, 'other'), newAuthority('other'), ['orders'], []);
  await shell('quorate init prod --cert other/{name}.crt --key other/{name}.key');
  await assert.rejects(shell('sh prod/setup.sh'), /the login of orders fails/);
  await shell('QUORATE_SKIP_CHECK=true sh prod/setup.sh');
});

test('edits are kept or named, in each form that a node takes', async (t) => {
  const place = workplace(t);
  const { shell, read, write, flagsOf } = place;
  await shell(`quorate init prod --initial-members n1 --servers ${DEAD_SERVER} --apps orders`);
  copyNode(place, 'etc');
  const { 'nats-user': user, 'nats-password': password, ...rest } = flagsOf('n1');
  const edited = { ...rest, servers: DEAD_SERVER.replace('//', `//${user}:${password}@`), quota_backend_bytes: '8GiB' };
  const lines = Object.entries(edited).map(([flag, text]) => `  QUORATE_${flag.toUpperCase()}: '"${text}"'\r\n`);
  write('prod/nodes/n1/n1.yaml', `\uFEFF---\n${lines.join('')}`);
  write('prod/nodes/n1/n1-limits.yaml', 'Prefixes:\n  /*/: &all { BYTES: 500MiB, keys: 1000000 }\n  /old/: *all\n');
  write('prod/apps/orders.json', `\uFEFF${read('prod/apps/orders.json')}`);
  write('prod/nats-context.json', read('prod/nats-context.json').replace('{', '{ "color_scheme": "red",'));
  const { stdout } = await shell('quorate init prod --app-space 3GiB; quorate init prod --new-password node,orders');
  assert.match(stdout, /3.0 GiB, history included, and 1,000,000 keys/);
  assert.match(read('prod/nodes/n1/n1-limits.yaml'), /BYTES: 3072MiB, keys: 1000000[^]*old[^]*BYTES: 500MiB/);
  assert.match(read('prod/nats-context.json'), /color_scheme/);
  assert.ok(!read('prod/nodes/n1/n1.yaml').includes(`${password}`));

  const installation = copyNode(place, 'n1');
  assert.deepEqual(installation.files, ['peer.key', 'n1-limits.yaml']);
  assert.match(differences(installation).join(), /differs in quota-backend-bytes\..*keys of \/\*\/ from 256000 to/);
  write('etc/n1.env', 'QUORATE_NATS_PASSWORD=old');
  assert.throws(() => differences(installation), /QUORATE_NATS_PASSWORD in .* would override the new nats-password/);
  write('n1/n1-limits.yaml', 'prefixes: { /*/: { byts: 1 } }');
  assert.throws(() => differences(installation), /unknown key "byts"/);
  write('etc/n1.yaml', '{"name": "n1", "NATS_PASSWORD": "old"}');
  assert.equal(installation.configWith('nats-password', 'new'), '{ "name": "n1", "NATS_PASSWORD": "new" }\n');
});

test('git takes nothing from a new folder, and names that differ only in case get a warning', async (t) => {
  const { shell } = workplace(t);
  const { stderr } = await shell(`quorate init prod --initial-members n1 --servers ${DEAD_SERVER} --apps shop,Shop
    quorate init prod --add-app Admin; quorate init prod --add-member N1`);
  assert.match(stderr, /shop and Shop differ only in case[^]*admin and Admin[^]*n1 and N1/);
  assert.equal((await shell('git init -q; git add .; git ls-files prod')).stdout, '');
});

/** quoratectl's commands for users and roles answer at Quorate as etcdctl's do at an etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCommandLine } from '../../cli/quoratectl/run.js';
import { connectCluster } from '../../cli/quoratectl/cluster/connect.js';
import { scriptedTerminal } from '../cli/quoratectl/scripted-terminal.js';
import type { CommandLine } from '../interop/command-lines.js';
import { compare, type Speaker } from '../interop/conversing.js';
import { runEtcdctl, startComparableEtcd, whatIsMissing } from '../interop/etcd-process.js';
import { withCluster } from '../process/support/with-cluster.js';

const line = (text: string, stdin?: string): CommandLine => ({
  words: text.split(' ').map((word) => (word === "''" ? '' : word)),
  ...(stdin !== undefined && { stdin }),
});
const lines = (text: string): CommandLine[] =>
  text
    .trim()
    .split(/\s*[\n;]\s*/)
    .map((each) => line(each));
const inFormats = (text: string, formats = 'simple json fields table protobuf'): CommandLine[] =>
  formats.split(' ').map((format) => line(`${text.replaceAll('%', format)} -w ${format}`));

const managing = [
  ...lines(`auth enable; auth enable x; auth disable; user add; user add :x; user list; user list x; role list
    user add root:secret; user add root:other; user add a:b --new-user-password c; user add cert --no-password
    user get nobody; user delete nobody; user passwd; user grant-role root; user grant-role root none; role get none
    role add; role add shop; role add shop; role grant-permission shop read; role grant-permission shop look a
    role grant-permission shop READ key
    role grant-permission shop write a c; role grant-permission shop read z --from-key
    role grant-permission shop readwrite shop/ --prefix; role grant-permission shop read a b --prefix
    role grant-permission shop read a --prefix --from-key; role add all; role grant-permission all read '' --from-key
    role revoke-permission shop; role revoke-permission shop none; user revoke-role root shop`),
  line('user add alice', 'wonder\nwonder\n'),
  line('user add bob', 'one\ntwo\n'),
  line('user add bob', '\n'),
  line('user add bob --interactive=false', 'builder'),
  line('user passwd bob', 'one\none\n'),
  line('user passwd bob --interactive=false', 'two\n'),
  ...['user add %:x', 'role add %', 'role grant-permission % read a', 'user grant-role % %'].flatMap((text) =>
    inFormats(text),
  ),
  ...['user revoke-role % %', 'role revoke-permission % a', 'role delete %', 'user delete %'].flatMap((text) =>
    inFormats(text),
  ),
  ...['role get shop', 'role list'].flatMap((text) => inFormats(text)),
  ...lines('user grant-role alice shop; user grant-role alice all; user get alice --detail; user get bob'),
  ...['user get alice', 'user list'].flatMap((text) => inFormats(text)),
  ...lines(`user revoke-role alice all; role revoke-permission shop a c; role revoke-permission shop z --from-key
    role revoke-permission all '' --prefix`),
];

const enabled = [
  ...lines(`get key; --user alice:wonder put shop/a 1; --user alice:wonder put key 1; --user alice:wrong get key
    --user alice --password wonder get shop/a; --user a:b --password c get key; --user alice:wonder user list
    --user alice:wonder role get shop; --user root:secret user delete root; --user root:secret role delete root`),
  line('--user alice get shop/a', 'wonder\n'),
];

test('users and roles, line by line', { skip: whatIsMissing() }, async (t) => {
  const etcd = await startComparableEtcd();
  t.after(() => etcd.stop());
  const cluster = await withCluster({ nodes: 1 }, t);
  const environment = {
    QUORATECTL_SERVERS: cluster.servers.join(','),
    QUORATECTL_CLUSTER_NAME: cluster.clusterName,
    QUORATECTL_COMMAND_TIMEOUT: '60s',
    QUORATECTL_COMPLETION_TIMEOUT: '60s',
  };
  const ours: Speaker = async ({ words, stdin }) => {
    const terminal = scriptedTerminal(stdin);
    const code = await runCommandLine(words, { environment, connect: connectCluster, terminal });
    return { stdout: terminal.stdout(), stderr: terminal.stderr(), code };
  };
  // It has stty hide a password, even without a terminal.
  const etcdctl: Speaker = (each) => {
    const output = runEtcdctl(etcd.url, each);
    return { ...output, stderr: output.stderr.replace(/^stty: .*\n/gm, '') };
  };
  await compare(managing, [], etcdctl, ours);

  await ours(line('user grant-role cert root'));
  await etcdctl(line('user grant-role cert root'));
  const [theirs, own] = [await etcdctl(line('auth enable')), await ours(line('auth enable'))];
  assert.deepEqual(own.stdout, theirs.stdout);
  assert.match(own.stderr, /everything: root, cert\nWarning: the NATS servers require no credentials/);
  await compare(enabled, [], etcdctl, ours);
  // etcdctl 3.4 does not have this command.
  const status = await ours(line('--user root:secret auth status'));
  assert.match(status.stdout.toString(), /^Authentication Status: true\nAuthRevision: \d+\n$/);

  const health = await ours(line('--user bob:two endpoint health'));
  assert.match(health.stdout.toString(), /^n1 is healthy/);
  assert.match(
    (await ours(line('endpoint health'))).stderr,
    /user name is empty; authentication is enabled: log in with --user/,
  );
  assert.match((await ours(line('--user bob:two get key'))).stderr, /denied; quoratectl user get bob --detail shows/);
  const offered = await ours({
    words: ['__complete', 'zsh', 'quoratectl', '--user', 'root:secret', 'user', 'get', 'al'],
  });
  assert.equal(offered.stdout.toString(), 'words\nalice\t\n');
  await compare(lines('--user root:secret auth disable; --user alice:wrong get shop/a; get shop/a'), [], etcdctl, ours);
});

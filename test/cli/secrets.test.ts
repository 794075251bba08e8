/** No program keeps a password in its command line, or repeats one in an error. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { redacted } from '../../common/text/secrets.js';
import { shownWords } from '../../server/process/command-line.js';
import { commandLineOf } from '../../server/process/process-control.js';
import { freePorts } from '../process/support/ports.js';
import { temporaryDirectory, temporaryFile } from '../support/directories.js';
import { Program, quoratectlPath, quoratePath, run } from '../support/programs.js';
import { inTime } from '../support/until.js';

const SECRET = 'hunter2';
const paths = { quorate: quoratePath, quoratectl: quoratectlPath, etcd: `${quoratePath}-etcd` };

test('each way to write a secret is hidden, and nothing else', () => {
  const lines = [
    ['--nats-password a=b --nats-token=a --name n1', '--nats-password *** --nats-token=*** --name n1'],
    ['--password --a=b --auth-jwt-token a', '--password *** --auth-jwt-token ***'],
    ['--user root:a:b --dest-user=app:a --user app', '--user root:*** --dest-user=app:*** --user app'],
    ['--servers=nats://u:a,@b@h:1 --servers token@h', '--servers=nats://***@h:1 --servers ***@h'],
    ['user add app:a --new-user-password a', 'user add app:*** --new-user-password ***'],
    [`--nats-nkey SU${'A'.repeat(56)} --nats-nkey user.nk`, '--nats-nkey *** --nats-nkey user.nk'],
    ['lock a:b --servers nats://h:1 --auth-token-ttl 5', 'lock a:b --servers nats://h:1 --auth-token-ttl 5'],
  ] as const;
  for (const [given, shown] of lines) assert.equal(shownWords(given.split(' ')).join(' '), shown);
});

test('an error keeps no password that has slipped into another value', () => {
  const texts = ['invalid argument "--user=root:S3CRET" for "-w"', 'nats://u:1S3CRET', 'nats://h:4222,nats://g:4222/'];
  const shown = ['invalid argument "--user=root:***" for "-w"', 'nats://u:***', 'nats://h:4222,nats://g:4222/'];
  assert.deepEqual(texts.map(redacted), shown);
});

test('a program has hidden its secrets by the time that it connects', async (t) => {
  const commands = [
    ['quorate', 'serve', '--name=n1', '--nats-user=node', '--nats-password', SECRET],
    ['quoratectl', 'watch', 'key', '--dial-timeout=60s', `--user=root:${SECRET}`],
    ['etcd', `--discovery-password=${SECRET}`, '--listen-client-urls=http://127.0.0.1:0'],
  ] as const;
  for (const [name, ...words] of commands) {
    const [port = 0] = await freePorts(1);
    const server = createServer().listen(port, '127.0.0.1');
    const connected = new Promise((resolve) => server.once('connection', resolve));
    const env = { QUORATE_SERVERS: `127.0.0.1:${port}`, QUORATECTL_SERVERS: `127.0.0.1:${port}` };
    const program = new Program(paths[name], words, { env, cwd: temporaryDirectory() });
    t.after(() => program.stop('SIGKILL').finally(() => server.close().unref()));
    await inTime(`${name} connects`, connected);
    const { pid = 0 } = program.child;
    assert.match(commandLineOf(pid), /(password[ =]|root:)\*\*\*/);
    assert.doesNotMatch(commandLineOf(pid), new RegExp(SECRET));
    if (process.platform === 'linux') assert.doesNotMatch(readFileSync(`/proc/${pid}/comm`, 'utf8'), / /);
  }
});

test('an error does not repeat a password', { concurrency: 2 }, async (t) => {
  const url = `nats://app:${SECRET}@127.0.0.1:1`;
  const files = [
    `{nats-password:${SECRET}}`,
    `{nats-password: a,${SECRET}}`,
    `log-level: info\n  nats-token ${SECRET}`,
  ];
  const mistakes: readonly (readonly [keyof typeof paths, string])[] = [
    ...[`--nats-pasword=${SECRET}`, `-p${SECRET}`, `--sever=${url}`, `--cluster-name=${url}`].map(ofServe),
    ...[`--log-level --nats-password=${SECRET}`, `--servers=nats://app:${SECRET}`].map(ofServe),
    ...files.map((text) => ofServe(`--config-file=${temporaryFile('n1.yaml', text)}`)),
    ofServe(`--servers=127.0.0.1:1 --auth-token=jwt,${SECRET}=1`),
    ['quorate', url],
    ...[`-password=${SECRET}`, `-uroot:${SECRET}`, `--password:${SECRET}`, `--limit --password=${SECRET}`].map(ofGet),
    ...[`--servers=nats://app:${SECRET}`, `--context=${url}`].map(ofGet),
    ['quoratectl', `--user root ${SECRET} version`],
    ['quoratectl', `make-mirror ${url}`],
    ['etcd', `--discovery-password:${SECRET}`],
  ];
  const check = ([name, line]: (typeof mistakes)[number]) =>
    t.test(`${name} ${line}`, async () => {
      const { code, stdout, stderr } = await run(paths[name], line.split(' '), { cwd: temporaryDirectory() });
      assert.doesNotMatch(stdout + stderr, new RegExp(SECRET));
      assert.match(stderr, /unknown|invalid|unexpected|bad flag|not (defined|a NATS)/);
      assert.notEqual(code, 0);
    });
  await Promise.all(mistakes.map(check));
});

function ofServe(flags: string) {
  return ['quorate', `serve --name=n1 ${flags}`] as const;
}

function ofGet(flags: string) {
  return ['quoratectl', `get key ${flags}`] as const;
}

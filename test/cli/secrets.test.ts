/** No program keeps a password in its command line, or repeats one in an error. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { commandLineOf } from '../../server/process/process-control.js';
import { freePorts } from '../process/support/ports.js';
import { temporaryDirectory } from '../support/directories.js';
import { Program, quorate, quoratectlPath, quoratePath } from '../support/programs.js';
import { inTime } from '../support/until.js';

const SECRET = 'hunter2';
const paths = { quorate: quoratePath, quoratectl: quoratectlPath, etcd: `${quoratePath}-etcd` };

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

test('quorate does not repeat the password of a misspelled flag, of a stray word or of a URL', async () => {
  const mistakes = [
    `--nats-pasword=${SECRET}`,
    `--nats-password a ${SECRET}`,
    `--cluster-name=nats://a:${SECRET}@host`,
  ];
  for (const flags of mistakes) {
    const { code, stderr } = await quorate(['serve', '--name=n1', ...flags.split(' ')], { cwd: temporaryDirectory() });
    assert.deepEqual([code, stderr.includes(SECRET)], [2, false], stderr);
  }
});

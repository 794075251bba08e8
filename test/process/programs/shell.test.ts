/** Our programs in shell scripts, in the cases that the table in ../compare/ cannot express. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { temporaryDirectory } from '../../support/directories.js';
import { flagsFor, Program, quoratectlPath } from '../../support/programs.js';
import { inTime, until } from '../../support/until.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ clusterName: 'shell', nodes: 1 });
const client = await cluster.connect();
const cwd = temporaryDirectory();
const env = {
  PATH: `${dirname(quoratectlPath)}:${dirname(process.execPath)}:${process.env['PATH']}`,
  QUORATECTL_SERVERS: cluster.servers.join(','),
  QUORATECTL_CLUSTER_NAME: cluster.clusterName,
  QUORATECTL_COMMAND_TIMEOUT: '1m',
  QUORATECTL_DIAL_TIMEOUT: '1m',
};
const LARGE_BYTES = 1_100_000;
await client.kv.put('large', 'x'.repeat(LARGE_BYTES));
await client.kv.put('small', 'value');

const shell = (script: string) => new Program('bash', ['-c', script], { cwd, env, detached: true });
const outputOf = async (script: string) => (await shell(script).ended).stdout.trim();
const keysUnder = async (prefix: string) => (await client.kv.get(prefix, { prefix: true, countOnly: true })).count;

function atTerminal(script: string): Program {
  writeFileSync(join(cwd, 'script.sh'), script);
  return shell(`exec script -qec 'exec bash script.sh' /dev/null`);
}

test('the output is whole and in order in a pipe that another program has made non-blocking', async () => {
  const unblock = `node -e 'process.stdout; process.kill(process.pid, 9)'`;
  const output = await outputOf(`{ ${unblock}; quoratectl export large 2>&1; } | dd bs=64`);
  assert.match(output, new RegExp(`"x{${LARGE_BYTES}}"}\n.*}\nExported 1 key`, 's'));
});

test('a closed pipe ends a watch and an export with their exit codes, and without a word', async () => {
  const closed = (words: string) => outputOf(`{ quoratectl ${words} | true; echo $PIPESTATUS; } 2>&1`);
  assert.equal(await closed('watch large --rev 1'), '0');
  assert.equal(await closed('export large'), '6');
});

test('SIGINT ends a command that waits for a pipe with code 5', async () => {
  const writing = shell('exec quoratectl get large');
  await writing.printed(/x/);
  writing.child.stdout.pause();
  assert.equal((await writing.stop('SIGINT')).code, 5);
  const reading = shell('exec quoratectl txn -i');
  await reading.printed(/compares/);
  assert.equal((await reading.stop('SIGINT')).code, 5);
});

test('the program of a watch starts after its event is written', async () => {
  await client.kv.put('shrunk', 'x'.repeat(LARGE_BYTES));
  const { header } = await client.kv.put('shrunk', 'small now');
  const words = `watch shrunk --rev ${header.revision} --prev-kv -- sh -c 'echo ran; false'`;
  assert.equal(await outputOf(`quoratectl ${words} | dd bs=64 | tail -n 2`), 'small now\nran');
});

test('a program that cannot start is reported with the cause, and its lock is released', async () => {
  writeFileSync(join(cwd, 'dos.sh'), '#!/bin/sh\r\n', { mode: 0o755 });
  const causes = {
    'lock start -- ./dos.sh': /its interpreter is missing, or its first line ends in CRLF/,
    'lock start -- ./dos.sh/x': /not a directory/,
    'lock start -- ""': /no command/,
    'watch large --rev 1 -- true': /argument list too long; the variable ETCD_WATCH_VALUE has/,
  };
  for (const [words, cause] of Object.entries(causes)) {
    const { code, stderr } = await shell(`exec quoratectl ${words}`).ended;
    assert.match(stderr, cause);
    assert.equal(code, words.startsWith('watch') ? 5 : 1);
  }
  assert.equal(await keysUnder('start/'), 0);
});

test('SIGINT makes a check delete its keys', async () => {
  const check = shell('exec quoratectl check perf --prefix check/');
  await until('it writes', async () => (await keysUnder('check/')) > 0);
  assert.equal((await check.stop('SIGINT')).code, 5);
  assert.equal(await keysUnder('check/'), 0);
});

const noScript = spawnSync('script', ['--version']).status !== 0 && "needs util-linux's script";

describe('on Linux', { skip: noScript }, () => {
  test('all three streams stay blocking', async () => {
    const watch = shell('exec quoratectl watch -i');
    watch.child.stdin.write('wrong\nwatch small --rev 1\n');
    await watch.printed(/value/);
    for (const descriptor of [0, 1, 2]) {
      const info = readFileSync(`/proc/${watch.child.pid}/fdinfo/${descriptor}`, 'utf8');
      const [, flags = ''] = /flags:\s+(\d+)/.exec(info) ?? assert.fail(info);
      assert.equal(parseInt(flags, 8) & constants.O_NONBLOCK, 0);
    }
    await watch.stop();
  });

  test('Ctrl-C during the last write to a file stops the script', async () => {
    const ctrlCAtWrite = `const fs = require('fs');
      const write = fs.writeFileSync;
      fs.writeFileSync = (file, bytes, options) => {
        if (file === 1 && bytes.length > 0) process.kill(0, 'SIGINT');
        write(file, bytes, options);
      };`;
    writeFileSync(join(cwd, 'ctrl-c.cjs'), ctrlCAtWrite);
    const terminal = atTerminal(`NODE_OPTIONS='-r ./ctrl-c.cjs' quoratectl get small >saved\necho went on`);
    assert.equal((await terminal.ended).stdout.trim(), '');
  });

  test('Ctrl-C stops the script even if the command ends before it has received the signal', async () => {
    const signalOnlyChild = `require('diagnostics_channel').subscribe('child_process', ({ process: child }) =>
      child.on('spawn', () => child.kill('SIGINT')));`;
    writeFileSync(join(cwd, 'late.cjs'), signalOnlyChild);
    const terminal = atTerminal(`NODE_OPTIONS='-r ./late.cjs' quoratectl get small >saved\necho $?`);
    assert.equal((await terminal.ended).stdout.trim(), '130');
  });

  test('a command at a terminal leaves no child for the first process of a container to reap', async () => {
    const reportChildren = `require('diagnostics_channel').subscribe('child_process', ({ process: child }) =>
      process.on('exit', () => require('fs').writeSync(1, 'child: ' + child.exitCode)));`;
    writeFileSync(join(cwd, 'children.cjs'), reportChildren);
    const terminal = atTerminal(`NODE_OPTIONS='-r ./children.cjs' quoratectl get small`);
    assert.match((await terminal.ended).stdout, /child: 0/);
  });

  test('a command at a terminal works if it can start no child', async () => {
    const terminal = atTerminal(`PATH=/dev/null '${process.execPath}' '${quoratectlPath}' get small`);
    assert.match((await terminal.ended).stdout, /^small\s+value\s+$/);
  });

  test('without a launcher, nohup protects a lock that any program at a terminal starts with pipes', async () => {
    const command = `sh -c 'kill -HUP $PPID; quoratectl get piped/ --prefix --count-only -w fields'`;
    const terminal = atTerminal(`env nohup node '${quoratectlPath}' lock piped -- ${command} 2>&1 | cat`);
    assert.match((await terminal.ended).stdout, /"Count" : 1/);
  });
});

test('a watch outlives an outage of all members, and ends if they stay without a leader', async (t) => {
  const pair = await withCluster({ clusterName: 'pair', nodes: 2 }, t);
  const { kv } = await pair.connect();
  const start = (...flags: string[]) =>
    new Program(process.execPath, [quoratectlPath, ...flagsFor(pair), 'watch', 'key', '--rev=1', ...flags]);
  await kv.put('key', 'before');
  const watch = start();
  const limited = start('--command-timeout=5s');
  await Promise.all([watch.printed(/before/), limited.printed(/before/)]);
  await Promise.all([pair.kill('n1'), pair.kill('n2')]);
  // A watch that has never begun gives up, and so shows that the outage is long enough.
  assert.equal((await start().ended).code, 5);
  assert.equal((await limited.ended).code, 5);
  await watch.printed(/no member of the cluster responds/, 'stderr');
  await Promise.all([pair.start('n1'), pair.start('n2')]);
  await kv.put('key', 'after', { timeoutMs: 60_000 });
  await watch.printed(/after/);
  assert.equal((await watch.stop()).stdout, 'PUT\nkey\nbefore\nPUT\nkey\nafter\n');
  const next = start();
  await next.printed(/after/);
  await pair.kill('n2');
  const { code, stderr } = await inTime('it gives up', next.ended);
  assert.equal(code, 5);
  assert.match(stderr, /watch was canceled \(etcdserver: no leader\)/);
});

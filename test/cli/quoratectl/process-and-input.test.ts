/** quoratectl as a process, and with very long input. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createInput } from '../../../cli/quoratectl/terminal/input.js';
import { version as ownVersion } from '../../../server/system/version.js';
import { freePorts } from '../../process/support/ports.js';
import { quoratectl } from '../../support/programs.js';
import { runCtl } from './fake-cluster.js';

test('as a process, it prints results on stdout and errors on stderr, and sets the exit code', async () => {
  const version = await quoratectl(['version']);
  assert.equal(version.stdout, `quoratectl version: ${ownVersion}\nAPI version: 3.6\n`);
  assert.equal(version.code, 0);
  const [port] = await freePorts(1);
  const unreachable = await quoratectl(['get', 'a', `--servers=nats://127.0.0.1:${port}`, '--dial-timeout=500ms']);
  assert.equal(unreachable.stdout, '');
  assert.match(unreachable.stderr, /^Error: cannot connect to the NATS servers nats:\/\/127\.0\.0\.1:\d+: /);
  assert.equal(unreachable.code, 2);
  const broken = await quoratectl(['txn', '-i'], { stdin: 'mod("a") > "0"\n\nput a\n' });
  assert.equal(broken.stdout, 'compares:\nsuccess requests (get, put, del):\n');
  assert.match(broken.stderr, /^Error: put command needs 1 argument and input from stdin or 2 arguments; it takes/);
  assert.equal(broken.code, 128);
});

test('a long transaction is read in linear time, and one of too many lines is refused', async () => {
  const connect = () => assert.fail('it connected');
  const run = (request: string) => runCtl(['txn'], { stdin: `\n${request}\n\n\n`, connect });
  // In quadratic time, this would take an hour.
  assert.equal((await run(`put k "a${' '.repeat(1_500_000)}b" --${'h'.repeat(1_500_000)}`)).code, 3);
  assert.match((await run('get k\n'.repeat(200_000))).stderr, /too many operations in txn request/);
});

test('lines and the rest of the input are the same in whatever pieces they arrive', async () => {
  const text = 'one\n\na longer line\n\xff\nrest';
  for (let size = 1; size <= text.length; size++) {
    const chunks = (text.match(new RegExp(`[^]{1,${size}}`, 'g')) ?? []).map((each) => Buffer.from(each, 'latin1'));
    const input = createInput(async () => chunks.shift());
    const lines: string[] = [];
    for (let line = await input.readLine(); line !== undefined; line = await input.readLine()) lines.push(line);
    assert.deepEqual([...lines, Buffer.from(await input.readAll()).toString()], text.split(/(?<=\n)/));
  }
});

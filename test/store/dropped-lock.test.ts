/** The lock of a node's own NATS server is never released, so nothing refers to it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/directories.js';

const script = `
  const { SocketLock } = await import(process.argv[1]);
  await new SocketLock(process.argv[2]).acquire();
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate).then(gc);
`;

test('the garbage collector does not close the directory of a held lock with a long path', () => {
  const directory = temporaryDirectory();
  const lock = new URL('../../store/engine/directory-lock.js', import.meta.url).href;
  const args = ['--expose-gc', '--input-type=module', '--eval', script, lock, join(directory, 'long'.repeat(20))];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
});

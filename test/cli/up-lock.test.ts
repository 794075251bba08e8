/** The lock of `quorate up` holds where a process id proves nothing, as between containers. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { awaitLeftNodes, claimDirectory } from '../../cli/up/directory-lock.js';
import { SocketLock } from '../../store/engine/directory-lock.js';
import { temporaryDirectory } from '../support/directories.js';

test('a second owner with the same process id is refused until the first has released the directory', async () => {
  const directory = temporaryDirectory();
  const release = await claimDirectory(directory);
  await assert.rejects(claimDirectory(directory), { name: 'ConfigError', message: /is in use/ });
  assert.ok(existsSync(join(directory, 'up.pid')));
  await release();
  const releaseAgain = await claimDirectory(directory);
  await releaseAgain();
});

test('a start waits for running nodes only if their owner was killed', async () => {
  const directory = temporaryDirectory();
  const node = new SocketLock(join(directory, 'n2'));
  await node.acquire();
  const awaitNodes = (waits: () => void = () => assert.fail('it waits')) =>
    awaitLeftNodes(directory, ['n1', 'n2'], waits);
  const release = await claimDirectory(directory);
  await awaitNodes();
  await release();
  await awaitNodes();
  writeFileSync(join(directory, 'up.pid'), '1\n');
  let released: Promise<void> | undefined;
  await awaitNodes(() => void (released = node.release()));
  assert.ok(released);
  await released;
  await awaitNodes();
});

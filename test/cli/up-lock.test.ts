/** The lock of `quorate up` holds where a process id proves nothing, as between containers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimDirectory } from '../../cli/up/directory-lock.js';
import { temporaryDirectory } from '../support/directories.js';

test('a second owner with the same process id is refused until the first has released the directory', async () => {
  const directory = temporaryDirectory();
  const release = await claimDirectory(directory);
  await assert.rejects(claimDirectory(directory), { name: 'ConfigError', message: /is in use/ });
  await release();
  const releaseAgain = await claimDirectory(directory);
  await releaseAgain();
});

/** The lock of `quorate up` holds where a process id proves nothing, as between containers. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { claimDirectory } from '../../cli/up/directory-lock.js';

test('a second owner with the same process id is refused until the first has released the directory', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'up-'));
  t.after(() => rm(directory, { recursive: true }));
  const release = await claimDirectory(directory);
  await assert.rejects(claimDirectory(directory), { name: 'ConfigError', message: /is in use/ });
  await release();
  const releaseAgain = await claimDirectory(directory);
  await releaseAgain();
});

/** Real pods go through an operator's steps of recovery, beside a pretended API server. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scenarios } from './recovery/scenarios.js';
import { bySize } from '../../size.js';

/** The pods need port 2380, names in /etc/hosts and the files of a service account. They end with the namespaces. */
const isolation = ['--user', '--map-root-user', '--net', '--mount', '--pid', '--mount-proc', '--kill-child'];
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
const isPossible = spawnSync('unshare', [...isolation, 'ip', 'link', 'set', 'lo', 'up'], { env }).status === 0;
const main = fileURLToPath(new URL('recovery/main.js', import.meta.url));

// Each scenario has namespaces of its own, and spends most of its time waiting for elections and polls.
describe('recovery', { concurrency: 3, skip: !isPossible && 'no network namespaces' }, () => {
  for (const title of Object.keys(scenarios).slice(0, bySize(3, Infinity))) {
    test(title, async () => {
      // The shell stays as the first process, and collects orphans.
      const command = ['sh', '-c', '"$@"; exit $?', 'sh', process.execPath, main, title];
      const child = spawn('unshare', [...isolation, ...command], { env, stdio: 'inherit' });
      await once(child, 'exit');
      assert.equal(child.exitCode, 0);
    });
  }
});

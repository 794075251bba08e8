/** Real pods go through an operator's steps of recovery, beside a pretended API server. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scenarios } from './recovery/scenarios.js';

/** The pods need port 2380, names in /etc/hosts and the files of a service account. They end with the namespaces. */
const isolation = ['--user', '--map-root-user', '--net', '--mount', '--pid', '--mount-proc', '--kill-child'];
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
const isPossible = spawnSync('unshare', [...isolation, 'ip', 'link', 'set', 'lo', 'up'], { env }).status === 0;
const main = fileURLToPath(new URL('recovery/main.js', import.meta.url));

for (const title of Object.keys(scenarios)) {
  test(title, { skip: !isPossible && 'no network namespaces' }, async () => {
    // The shell stays as the first process, and collects orphans.
    const command = ['sh', '-c', '"$@"; exit $?', 'sh', process.execPath, main, title];
    const [code] = (await once(spawn('unshare', [...isolation, ...command], { env, stdio: 'inherit' }), 'exit')) as [
      number,
    ];
    assert.equal(code, 0);
  });
}

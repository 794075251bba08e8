/** `npm run test:watch -- WORD…` runs those tests, and again whenever a file in the source folders has changed. */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { filesIn, inRoot, sourceFolders, versionsOf } from './setup/sources.mjs';

/** Polling also sees what an editor saves by renaming, and what changes in a folder that a container has mounted. */
const poll_ms = 500;
const currentVersions = () => versionsOf(sourceFolders.flatMap(filesIn));

for (;;) {
  const tested = currentVersions();
  spawnSync(process.execPath, [inRoot('test/run.mjs'), '--set-up', ...process.argv.slice(2)], { stdio: 'inherit' });
  process.stdout.write('\nWaiting for a change. Press Ctrl-C to stop.\n');
  while (currentVersions() === tested) await sleep(poll_ms);
}

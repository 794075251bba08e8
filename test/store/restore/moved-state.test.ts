/** Long runs in which a store is rebuilt from backups, the archive and snapshots. */
import { test } from 'node:test';
import { bySize } from '../../size.js';
import { setSmallSlices } from '../../support/limits.js';
import { runRebuilds } from './rebuild-run.js';

for (let seed = 1; seed <= bySize(1, 8); seed++) {
  test(`[safety] a backup, the archive and a snapshot rebuild every table, seed ${seed}`, async (t) => {
    if (seed % 2 === 0) setSmallSlices(t);
    await runRebuilds(t, seed);
  });
}

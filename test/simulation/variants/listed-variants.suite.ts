/** Every listed variant exists and is in the table, and the unbroken product passes the variants' scripts. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { allVariants } from './all-variants.js';
import * as memberScripts from '../members/rule-scripts.js';
import { playBackupApart } from './backup-variants.js';
import { playDyingLeader, playRestart } from './client-variants.js';
import { designList } from './design-list.js';
import * as leaseScripts from './scripted-leases.js';
import * as scripts from './scripted-variants.js';
import { playCutResponse, playSwitched } from './scripted-watches.js';
import { beginningOf, path, recordedSeed } from './variants-table.js';
import { bySize } from '../../size.js';

test('every way of losing data that the design lists has a variant', () => {
  const names = new Set(allVariants.map(({ name }) => name));
  assert.deepEqual(
    designList.filter((name) => !names.has(name)),
    [],
  );
});

test('the table has a row for each variant, in order, and no other', () => {
  const rows = readFileSync(path, 'utf8')
    .split('\n')
    .filter((line) => /^\| .* \| (raft|cluster|client|programs) \|/.test(line));
  const beginnings = allVariants.map(beginningOf);
  assert.equal(rows.length, beginnings.length, 'rows: node dist/test/simulation/main.js --variants --write');
  rows.forEach((row, i) => assert.ok(row.startsWith(beginnings[i] as string), `${row}\nis not\n${beginnings[i]}`));
  assert.deepEqual(
    rows.filter((row) => row.includes('not caught')),
    [],
  );
});

for (const [name, play] of Object.entries({ ...scripts, ...leaseScripts, playSwitched, playCutResponse })) {
  test(`the honest cluster passes ${name}`, async () => {
    // The small size keeps each seed that is known to catch a variant.
    const catching = allVariants.filter((variant) => 'play' in variant && variant.play === play).map(recordedSeed);
    for (const seed of new Set([...bySize([1], [1, 2]), ...catching]))
      assert.equal((await play(seed))?.message, undefined, `seed ${seed}`);
  });
}

test('the honest client passes what its variants do not', async () => {
  assert.equal((await playRestart())?.message, undefined);
  assert.equal((await playDyingLeader())?.message, undefined);
});

for (const [name, play] of Object.entries({ ...memberScripts, playBackupApart })) {
  test(`the honest cluster passes ${name}`, async () => assert.ifError(await play(1)));
}

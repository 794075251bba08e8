/** A rolling upgrade from the last release, and back, while clients of both versions work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releasedIsMissing as skip } from '../faults/released-build.js';
import { mixedVersions } from './plans.js';
import type { RoundRecord } from './record.js';
import { failureText } from './report.js';
import { runChaos } from './run.js';

test('[safety] members and clients of the last release and of the checkout work together', { skip }, async (t) => {
  const records: RoundRecord[] = [];
  const onRound = (record: RoundRecord) => records.push(record);
  const failure = await runChaos(mixedVersions(1), { log: (line) => t.diagnostic(line), onRound });
  if (failure !== null) assert.fail(failureText(failure));

  const { upgradeSteps, keys, locks, watches, leases, hashes } = records[0] ?? assert.fail('no round has ended');
  assert.deepEqual(upgradeSteps, [
    'released sends a snapshot to current',
    'current leads released and released',
    'released leads current and released',
    'current leads current and released',
    'current sends a snapshot to released',
    'released leads current and current',
    'current leads current and current',
    'released leads released and released',
  ]);
  assert.equal(hashes.length, 3);
  const answered = keys.history.filter(({ answered }) => answered !== null);
  const callers = {
    puts: answered.filter(({ input }) => input.type === 'put').map(({ client }) => client),
    transactions: answered.filter(({ input }) => input.type === 'swap').map(({ client }) => client),
    watches: watches.filter(({ changes }) => changes.length > 0).map(({ watcher }) => watcher),
    leases: leases.map(({ key }) => key),
    locks: locks.writes.map(({ who }) => who),
  };
  for (const [work, names] of Object.entries(callers)) {
    const isDoneAt = (place: string): boolean => names.some((name) => name.includes(place));
    assert.deepEqual([isDoneAt('released'), isDoneAt('center')], [true, true], `both clients have completed ${work}`);
  }
});

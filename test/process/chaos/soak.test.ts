/** A minute of `npm run soak`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROWTH_MAX } from './checks/operation.js';
import { leftOutOf, type Plan, wholeProduct } from './plans.js';
import type { RoundRecord } from './record.js';
import { failureText } from './report.js';
import { runChaos } from './run.js';

test('the whole product keeps its promises under faults, and through a restore', async (t) => {
  const whole = wholeProduct(1, 35);
  for (const line of leftOutOf(whole)) t.diagnostic(line);
  // The upgrade has a test of its own. The fleet would take as long as the run.
  const faults = whole.faults.filter((name) => name !== 'rolling upgrade' && name !== 'a fleet returns at once');
  const plan: Plan = { ...whole, faults, recoveries: ['restore the cluster'] };
  const records: RoundRecord[] = [];
  const failure = await runChaos(plan, {
    log: (line) => t.diagnostic(line),
    onRound: (record) => records.push(record),
  });
  if (failure !== null) assert.fail(failureText(failure));
  const parts = [
    'faults',
    'writes',
    'views',
    'leases',
    'replicaReads',
    'quietCalls',
    'diagnoses',
    'recovered',
    'alarms',
    'reconnects',
  ] as const;
  for (const part of parts) assert.notEqual(records[0]?.[part].length ?? 0, 0, `the first round has recorded ${part}`);
  const measured = new Set(records[0]?.measurements.map(({ resource }) => resource));
  assert.deepEqual(measured, new Set(Object.keys(GROWTH_MAX)), 'each resource is measured');
});

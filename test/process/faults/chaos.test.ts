/** A short chaos run with members alone. `npm run soak` runs the whole product, and longer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membersAlone } from '../chaos/plans.js';
import type { RoundRecord } from '../chaos/record.js';
import { failureText } from '../chaos/report.js';
import { runChaos } from '../chaos/run.js';

test('kills, pauses and restarts of nodes and NATS server: a linearizable history, members that agree', async (t) => {
  const records: RoundRecord[] = [];
  const onRound = (record: RoundRecord) => records.push(record);
  const failure = await runChaos(membersAlone(1, 14), { log: (line) => t.diagnostic(line), onRound });
  if (failure !== null) assert.fail(failureText(failure));
  assert.ok(
    records.some(({ keys }) => keys.history.length > keys.failures.length),
    'something was answered',
  );
});

/** Short chaos runs with members alone. `npm run soak` runs the whole product, and longer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FaultName } from '../chaos/faults/all.js';
import { membersAlone } from '../chaos/plans.js';
import type { RoundRecord } from '../chaos/record.js';
import { failureText } from '../chaos/report.js';
import { runChaos } from '../chaos/run.js';

const runs: readonly (readonly FaultName[])[] = [
  ['kill one', 'kill the leader', 'kill all', 'pause one', 'pause NATS', 'flip a bit'],
  ['kill two', 'pause the leader', 'rolling restart', 'kill NATS'],
];

for (const names of runs) {
  test(`${names.join(', ')}: the history is linearizable, and the members agree`, async (t) => {
    const records: RoundRecord[] = [];
    const onRound = (record: RoundRecord) => records.push(record);
    const failure = await runChaos(membersAlone(1, names), { log: (line) => t.diagnostic(line), onRound });
    if (failure !== null) assert.fail(failureText(failure));

    const { faults, keys } = records[0] ?? assert.fail('no round has ended');
    assert.deepEqual(faults.map(({ name }) => name).sort(), names.toSorted());
    assert.ok(keys.history.filter(({ answered }) => answered !== null).length > names.length, 'calls were answered');
  });
}

/**
 * Trouble drawn from one seed, judged by the linearizability checker. More of it, and longer, by hand: see
 * test/process/chaos-main.ts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runChaos } from '../support/chaos.js';

test('kills, pauses and restarts of nodes and NATS server: a linearizable history, members that agree', async (t) => {
  const output: string[] = [];
  const report = await runChaos({ seed: 1, seconds: 20, log: (line) => void output.push(line) });
  for (const line of output) t.diagnostic(line);
  assert.deepEqual(report.wrong, []);
  assert.ok(report.calls > report.unanswered, 'something was answered');
});

/** Tests the machine of examples/12-xstate.ts without a server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, SimulatedClock } from 'xstate';
import { testCluster } from '../../test-kit/testing/index.js';
import { reporterMachine } from '../../examples/reporter-machine.js';

test('a leader that is cut off is in standby before its successor leads, and a stop hands over at once', async () => {
  const clock = new SimulatedClock();
  await using cluster = await testCluster({ onAdvance: (ms) => clock.increment(ms) });
  const [admin, a, b] = [await cluster.client(), await cluster.client(), await cluster.client()];
  const reportIs = (text: string) => async () => (await admin.text.get('examples/reporter/report')) === text;
  const first = createActor(reporterMachine, { clock, input: { client: a, name: 'a' } }).start();
  await cluster.until(reportIs('Hello from a'));
  const second = createActor(reporterMachine, { clock, input: { client: b, name: 'b' } }).start();
  await admin.json().put('examples/reporter/settings', { greeting: 'Hi', everyMs: 500 });
  await cluster.until(reportIs('Hi from a'));

  cluster.cutOff(a);
  await cluster.until(() => first.getSnapshot().matches({ running: 'standby' }));
  assert.ok(second.getSnapshot().matches({ running: 'standby' }));
  await cluster.until(reportIs('Hi from b'));

  cluster.heal();
  await cluster.advance('10s');
  second.stop();
  await b.close();
  await cluster.settle();
  assert.ok(first.getSnapshot().matches({ running: 'leading' }));

  await a.close();
  await cluster.until(() => first.getSnapshot().matches('failed'));
});

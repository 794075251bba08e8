/** Whatever becomes of calls, a connection counts only the open ones. A count that drifts stops a client after days. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { createClient, openConnection } from '../../../client/client.js';
import { bounds, type Call } from '../../../client/connection/call.js';
import type { OpenCalls } from '../../../client/connection/open-calls.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock, turn } from '../manual-clock.js';
import { noAnswer, okAnswer, scriptedLink, type Sent } from '../scripted-link.js';

const callOf = (bytes: number): Call => ({ bytes }) as Call;
const bytesOf = (calls: readonly Call[]): number => calls.reduce((sum, { bytes }) => sum + bytes, 0);

function checkAccounts(calls: OpenCalls): void {
  const open = [...calls.values()];
  assert.equal(
    calls.hasWrites,
    open.some(({ write }) => write),
  );
  if (open.length === 0) return;
  const free_bytes = bounds.held_bytes_max - bytesOf(open);
  calls.requireCapacity(callOf(free_bytes));
  assert.throws(() => calls.requireCapacity(callOf(free_bytes + 1)));

  const sent = open.filter((call) => !call.isQueued && !call.isHeld);
  const count = bounds.in_flight_max - sent.length - 1;
  const bytes = bounds.in_flight_bytes_max - bytesOf(sent);
  const admits = (batch_count: number, batch_bytes: number): boolean => {
    const isAdmitted = calls.inFlight.admits(callOf(0), batch_count, batch_bytes);
    calls.inFlight.reopen();
    return isAdmitted;
  };
  assert.deepEqual([admits(count, bytes), admits(count + 1, bytes), admits(count, bytes + 1)], [true, false, false]);
}

const fates: readonly ((sent: Sent) => void)[] = [
  (sent) => sent.answerAll(),
  (sent) => sent.answerAll(),
  (sent) => sent.answerAll(() => noAnswer('NotLeader')),
  (sent) => sent.answerAll(() => noAnswer('LeaseNotFound')),
  (sent) =>
    sent.answer(
      sent.requests.slice(0, 1).map(({ number, request }) => ({ number, answer: okAnswer(request) })),
      true,
    ),
  (sent) => sent.refuse('RequestTooManyRequests'),
  (sent) => sent.fail('noResponders'),
  (sent) => sent.fail('disconnected'),
  (sent) => sent.fail('timeout'),
];

async function play(seed: number): Promise<void> {
  const [link, clock, chance] = [scriptedLink(), manualClock(), createChance(seed)];
  const connection = await openConnection({ link, clock, random: chance.fork() }, () => assert.fail());
  const { calls, attempts } = connection.state;
  const client = createClient(connection);
  const lifetime = new AbortController();
  let caller = new AbortController();
  const call = (): void => {
    const options = { timeoutMs: chance.pick([50, 300]), signal: chance.pick([lifetime, caller]).signal };
    const value = new Uint8Array(chance.below(0, 2_000));
    const made = chance.happens(0.5) ? client.kv.put('k', value, options) : client.kv.get('k', options);
    made.catch(() => undefined);
  };
  const giveUp = (): void => {
    caller.abort();
    caller = new AbortController();
  };
  const respond = (): void => {
    const [sent] = link.sent.splice(chance.below(0, link.sent.length + 1), 1);
    if (sent !== undefined) chance.pick(fates)(sent);
  };
  const steps: readonly (() => unknown)[] = [call, call, call, respond, respond, respond, giveUp, () => clock.pass(40)];
  for (let count = 0; count < 150; count++) {
    await chance.pick(steps)();
    await turn();
    checkAccounts(calls);
  }
  link.onSent = (sent) => sent.answerAll();
  for (const sent of link.sent.splice(0)) sent.fail('timeout');
  await clock.pass(2_000);
  assert.deepEqual([calls.size, attempts.size, getEventListeners(lifetime.signal, 'abort').length], [0, 0, 0]);
  await client.close();
}

for (let seed = 1; seed <= 4; seed++) {
  test(`the limits count the open calls, and an ended call leaves nothing, seed ${seed}`, () => play(seed));
}

/** Attempts that run side by side, and the order in which credentials are tried. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { childOf, firstOf } from '../../../../transport/nats/dial/attempts.js';
import { CredentialChoice } from '../../../../transport/nats/dial/credential-choice.js';
import { until } from '../../../support/until.js';

test('a child ends with its parent, also with one that has ended already, and not the other way round', () => {
  const parent = new AbortController();
  const [first, second] = [childOf(parent.signal), childOf(parent.signal)];
  first.abort();
  assert.deepEqual([parent.signal.aborted, second.signal.aborted], [false, false]);
  parent.abort();
  assert.deepEqual([second.signal.aborted, childOf(parent.signal).signal.aborted], [true, true]);
});

test('the first success ends the other attempts, and itself ends only with the signal', async () => {
  const whole = new AbortController();
  const signals: AbortSignal[] = [];
  const winner = firstOf(['fails', 'hangs', 'wins', 'is not needed'], whole.signal, (choice, signal) => {
    signals.push(signal);
    if (choice === 'hangs')
      return new Promise<string>((_, reject) => signal.addEventListener('abort', () => reject(new Error(choice))));
    return choice === 'fails' ? Promise.reject(new Error(choice)) : Promise.resolve(choice);
  });
  await until('the attempt that hangs is overtaken', () => signals.length > 2);
  assert.equal(await winner, 'wins');
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true, true, false],
  );
  whole.abort();
  assert.ok(signals[2]?.aborted);
});

test('attempts fail together with all their errors, and none starts after the signal', async () => {
  const errors = [new Error('a'), new Error('b')];
  const fail = (error: Error) => Promise.reject(error);
  await assert.rejects(firstOf(errors, new AbortController().signal, fail), { errors });
  await assert.rejects(firstOf(errors, AbortSignal.abort(), fail), { errors: [] });
});

test('the newest credentials are tried first, and then the last two that were accepted, each once', () => {
  let token = 'a';
  const choice = new CredentialChoice({ servers: [], token, currentCredentials: () => ({ token }) });
  const orderWith = (newest: string, isAccepted: boolean): string => {
    token = newest;
    const order = choice.inOrder();
    if (isAccepted && order[0] !== undefined) choice.noteAccepted(order[0]);
    return order.map(({ credentials }) => credentials.token).join('');
  };
  assert.deepEqual(
    [
      orderWith('x', false),
      orderWith('b', true),
      orderWith('b', true),
      orderWith('c', true),
      orderWith('d', false),
      orderWith('b', false),
    ],
    ['xa', 'ba', 'ba', 'cba', 'dcb', 'bc'],
  );
});

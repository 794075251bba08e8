/** The cleanup of an actor, and what its failure reports. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { fromClass } from '../../../actors/shared/actor.js';
import { originOfFailure } from '../../../actors/shared/errors.js';

/** Starts an actor, sends it one message and stops it. Each step in `errors` throws. */
function run(errors: Readonly<Record<string, Error>>) {
  const steps: string[] = [];
  const step = (name: string): void => {
    steps.push(name);
    if (errors[name]) throw errors[name];
  };
  class Example {
    readonly view = step('new');
    start = () => step('start');
    handle = () => step('handle');
    close = () => step('close');
  }
  let failure: unknown;
  const actor = createActor(fromClass(Example), { systemId: 'example' });
  actor.subscribe({ error: (error) => (failure = error) });
  actor.send({ type: 'work' });
  actor.start().stop();
  return { steps: steps.join(' '), failure };
}

test('an actor starts before its first message, and closes when it stops', () => {
  assert.deepEqual(run({}), { steps: 'new start handle close', failure: undefined });
});

for (const [step, message, expected] of [
  ['new', 'xstate.init', 'new'],
  ['start', 'xstate.init', 'new start close'],
  ['handle', 'work', 'new start handle close'],
] as const) {
  test(`an error in \`${step}\` names the actor and the message, and a failing cleanup does not replace it`, () => {
    const error = new RangeError('the cause');
    const { steps, failure } = run({ [step]: error, close: new Error('a consequence') });
    assert.equal(steps, expected);
    assert.equal(failure, error);
    assert.deepEqual(originOfFailure(failure), { actor: 'example', message_type: message });
  });
}

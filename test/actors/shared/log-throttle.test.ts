/** A flood is logged as counts, and no occurrence is lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogThrottle } from '../../../actors/shared/logging/log-throttle.js';
import { manualClock } from '../../client/manual-clock.js';

function throttleAt() {
  const reported: string[] = [];
  const clock = manualClock();
  const throttle = createLogThrottle(clock, (reason, times) => reported.push(`${times} ${reason}`));
  const later = (delay_ms: number): void => {
    clock.stall(delay_ms);
    throttle.tick();
  };
  return { tally: throttle, told: reported, later };
}

test('the first of a kind is logged at once, what follows as a number with the latest reason', () => {
  const { tally: throttle, told: reported, later } = throttleAt();
  throttle.note('a', 'a1');
  throttle.note('b', 'b1');
  for (let number = 2; number <= 1_000; number++) throttle.note('a', `a${number}`);
  assert.deepEqual(reported.splice(0), ['1 a1', '1 b1']);
  later(9_999);
  assert.deepEqual(reported, []);
  later(1);
  assert.deepEqual(reported.splice(0), ['999 a1000']);
  later(10_000);
  throttle.note('a', 'again');
  assert.deepEqual(reported, ['1 again']);
});

test('kinds without end are counted together', () => {
  const { tally: throttle, told: reported, later } = throttleAt();
  for (let number = 0; number < 10_000; number++) throttle.note(`kind ${number}`, `reason ${number}`);
  assert.equal(reported.length, 33);
  later(10_000);
  assert.deepEqual(reported.slice(33), ['9967 reason 9999']);
});

/** One client's remembered requests against a plain list. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientRequests } from '../../store/tables/client-requests.js';
import { makeRandom } from './random-operations.js';

test('[safety] every request is found until it is removed, in whatever order the numbers come', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = makeRandom(seed);
    const requests = new ClientRequests<{ number: number }>();
    const list: { number: number }[] = [];
    for (let step = 0; step < 1_000; step++) {
      const number = Math.max(0, step - (random(3) === 0 ? random(40) : 0));
      const removed = random(10) < 4 ? list.shift() : undefined;
      if (removed !== undefined) requests.remove(removed);
      else if (!list.some((each) => each.number === number)) {
        const request = { number };
        list.push(request);
        requests.add(request);
      }
      assert.equal(requests.isEmpty, list.length === 0);
      for (const wanted of [number, step + 1, random(step + 1), list[0]?.number ?? 0]) {
        const expected = list.find((each) => each.number === wanted);
        assert.equal(requests.get(wanted), expected, `seed ${seed}, step ${step}`);
      }
    }
  }
});

test('a number that is used again names its latest request, also once the earlier one is removed', () => {
  const requests = new ClientRequests<{ number: number }>();
  const [first, second, third] = [{ number: 7 }, { number: 7 }, { number: 7 }];
  requests.add(first);
  requests.add(second);
  assert.equal(requests.get(7), second);
  requests.remove(first);
  requests.add(third);
  requests.remove(second);
  assert.equal(requests.get(7), third);
});

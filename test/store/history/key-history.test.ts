/** The packed history of one key against a list of its changes, at every length and revision. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  append,
  changeAt,
  countFrom,
  isAliveAt,
  type KeyHistory,
  locationAt,
} from '../../../store/state/key-history.js';
import { makeRandom } from '../random-operations.js';

test('a lookup finds the last change up to its revision', () => {
  const random = makeRandom(1);
  const changes: { readonly main: number; readonly sub: number; readonly tombstone: boolean }[] = [];
  let history: KeyHistory | undefined;
  // A transaction may change a key more than once.
  for (let main = 2; changes.length < 80; main += random(3)) {
    const change = { main, sub: changes.length, tombstone: changes.length > 0 && random(4) === 0 };
    changes.push(change);
    history = append(history, { ...change, create: 2, version: changes.length });
    for (let revision = 1; revision <= main + 1; revision++) {
      const last = changes.findLast((each) => each.main <= revision);
      const location = last && { main: last.main, sub: last.sub };
      const isAlive = last?.tombstone === false;
      assert.deepEqual(changeAt(history, revision), location);
      assert.deepEqual(
        [isAliveAt(history, revision), locationAt(history, revision)],
        [isAlive, isAlive ? location : undefined],
      );
      assert.equal(countFrom(history, revision), changes.filter((each) => each.main >= revision).length);
    }
  }
});

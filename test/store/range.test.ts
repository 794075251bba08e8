/** A long range is finished in steps, and comes to the same as a short one in one go. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValue, RangeRequest } from '../../common/api/store-types.js';
import { defaultRange } from '../../common/api/default-requests.js';
import { revision } from '../../common/raft-types.js';
import { finishLongRange, finishRange } from '../../store/read/range.js';

const rows: readonly KeyValue[] = Array.from({ length: 1_000 }, (_, n) => ({
  key: Uint8Array.of(n >> 8, n & 0xff),
  create_revision: (n * 7) % 100,
  mod_revision: 100 + ((n * 31) % 1_000),
  version: n % 5,
  value: Uint8Array.of((n * 13) % 256),
  lease: 0n,
}));

const asked: readonly Partial<RangeRequest>[] = [
  {},
  { limit: 10 },
  { sort_order: 'descend' },
  { sort_target: 'version', sort_order: 'descend' },
  { sort_target: 'version', sort_order: 'ascend', limit: 333 },
  { sort_target: 'value', keys_only: true },
  { sort_target: 'mod', min_create_revision: 50, limit: 100 },
  { sort_target: 'create', max_mod_revision: 600 },
  { min_mod_revision: 5_000 },
];

test('rows are filtered, sorted and cut alike in steps of any size, equal ones in the order of their keys', () => {
  for (const fields of asked) {
    const request = { ...defaultRange(Uint8Array.of(0)), ...fields };
    const whole = finishRange(request, revision(9), rows.length, rows);
    for (const slice of [1, 7, 128, 999, 5_000]) {
      const steps = finishLongRange(request, revision(9), rows.length, rows, slice);
      let step = steps.next();
      while (step.done !== true) step = steps.next();
      assert.deepEqual(step.value, whole, `${JSON.stringify(fields)} in steps of ${slice}`);
    }
  }
});

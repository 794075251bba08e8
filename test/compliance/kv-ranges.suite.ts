/** Ranges: limits, filters and sort orders. */
import assert from 'node:assert/strict';
import type { RangeRequest } from '../../common/api/store-types.js';
import { ALL, put } from '../store/kv-steps.js';
import { type KvFixture, type KvTest } from './kv-fixture.js';

export function describeRanges(kvTest: KvTest): void {
  const filled = async ({ run }: KvFixture): Promise<void> => {
    // Revisions:   a 2      b 3            c 4            d 5           b again 6      a again 7
    await run(put('a', '9'), put('b', '1'), put('c', '5'), put('d', '3'), put('b', '7'), put('a', '2'));
  };

  kvTest('limit, more and count', async (fixture) => {
    await filled(fixture);
    const two = await fixture.range(ALL, { range_end: ALL, limit: 2 });
    assert.deepEqual([two.kvs.length, two.more, two.count], [2, true, 4]);
    const four = await fixture.range(ALL, { range_end: ALL, limit: 4 });
    assert.deepEqual([four.kvs.length, four.more, four.count], [4, false, 4]);
    const all = await fixture.range(ALL, { range_end: ALL, limit: -1 });
    assert.deepEqual([all.kvs.length, all.more], [4, false]);
    const counted = await fixture.range('b', { range_end: ALL, count_only: true, limit: 1 });
    assert.deepEqual([counted.kvs.length, counted.more, counted.count], [0, false, 3]);
    assert.equal((await fixture.range('d', { range_end: 'a' })).count, 0);
  });

  kvTest('the count ignores filters; more does not', async (fixture) => {
    await filled(fixture);
    const recent = await fixture.range(ALL, { range_end: ALL, min_mod_revision: 5, limit: 2 });
    assert.deepEqual([recent.kvs.length, recent.more, recent.count], [2, true, 4]);
    const young = await fixture.range(ALL, { range_end: ALL, max_create_revision: 3 });
    assert.deepEqual([young.kvs.length, young.more, young.count], [2, false, 4]);
  });

  kvTest('every order and target, sorted before it is cut', async (fixture) => {
    await filled(fixture);
    const order = async (sort_target: RangeRequest['sort_target'], sort_order: RangeRequest['sort_order'], limit = 0) =>
      (await fixture.rows({ sort_target, sort_order, limit })).map((row) => row[0]).join('');
    assert.equal(await order('key', 'descend'), 'dcba');
    assert.equal(await order('key', 'descend', 2), 'dc');
    assert.equal(await order('value', 'ascend'), 'adcb');
    assert.equal(await order('value', 'none', 2), 'ad');
    assert.equal(await order('mod', 'descend', 1), 'a');
    assert.equal(await order('create', 'descend'), 'dcba');
    assert.equal(await order('version', 'descend'), 'abcd');
  });

  kvTest('keys_only blanks the values after they served for sorting', async (fixture) => {
    await filled(fixture);
    assert.deepEqual(await fixture.rows({ keys_only: true, sort_target: 'value', sort_order: 'ascend' }), [
      'a=@7',
      'd=@5',
      'c=@4',
      'b=@6',
    ]);
  });
}

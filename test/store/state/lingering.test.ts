/** A key that was deleted at a compaction's revision counts for no memory, until it is put again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setLimits } from '../../support/limits.js';
import { memoryStore } from '../../support/memory-store.js';
import { compact, Driver, put, remove } from '../kv-steps.js';

const KEYS = [...'abcdefghijklmnopqrst'];

test('a key that is put again during the sweep counts as after a restart, wherever the sweep is', async (t) => {
  setLimits(t, { compaction_batch_keys: 1, keys_per_turn_max: 1 });
  for (const key of ['a', 'b', 'k', 't']) {
    const store = await memoryStore();
    const driver = new Driver(store);
    await driver.run(...KEYS.map((each) => put(each)), remove(key));
    const { revision } = store.status;
    await driver.run(compact(revision));
    await driver.run(put(key));
    await store.compacted(store.applied.compact_revision);
    const counted = store.memory.memory_in_use;
    await store.close();
    await store.open('store/0');
    await store.compacted(store.applied.compact_revision);
    assert.equal(counted, store.memory.memory_in_use, key);
    await store.close();
  }
});

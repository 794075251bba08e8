/** The state of a live view under faults, against the store's own history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { compare, op, openView } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { bySize } from '../../size.js';

for (const seed of bySize([1], [1, 2, 3, 4])) {
  test(`under faults it always holds the state of its revision, seed ${seed}`, async () => {
    await using cluster = await testCluster({ seed });
    const [reader, writer] = [await cluster.client({ watchBufferBytes: 600 }), await cluster.client()];
    let state = seed;
    const below = (count: number): number => (state = (state * 48_271) % 2_147_483_647) % count;
    const model = new Map<string, number>();
    /** The states by revision. Only the writer makes revisions. */
    const states = [new Map(model), new Map(model)];
    const faults: unknown[] = [];
    const schema = z.number().refine(() => Promise.resolve(true));
    await using view = await openView(reader, 'v/', { schema, onListenerError: (error) => faults.push(error) });
    const told = new Map<string, number>();
    view.onChange((changes) => {
      for (const change of changes) {
        assert.equal(change.previous, told.get(change.key));
        if (change.type === 'put') told.set(change.key, change.value);
        else told.delete(change.key);
      }
      assert.deepEqual([new Map(view), told], [states[view.revision], states[view.revision]]);
    });
    for (let step = 0; step < 120; step++) {
      if (step % 12 === 0) {
        cluster.heal();
        await cluster.until(() => cluster.leader);
        const wasStale = view.stale;
        await cluster.until(() => !view.stale);
        if (wasStale) assert.equal(view.revision, states.length - 1);
        if (below(2) === 0) cluster.cutOff(reader);
        cluster[(['kill', 'cutOff', 'pause'] as const)[below(3)] ?? 'kill'](below(2) === 0 ? 'leader' : 'follower');
      }
      const [put, deleted] = [`v/${below(4)}`, `v/${4 + below(4)}`];
      const [key, other] = step % 2 === 0 ? [put, deleted] : [deleted, put];
      const isValid = below(6) > 0;
      model.delete(other);
      if (isValid) model.set(key, step);
      else model.delete(key);
      states.push(new Map(model));
      const writes = [op.put('steps', ''), op.put(key, isValid ? String(step) : '{'), op.delete(other)];
      const writeOnce = () =>
        writer.kv
          .txn()
          .if(compare.version('steps').equals(step))
          .then(...writes)
          .commit();
      await cluster.until(() => writeOnce().catch(() => false));
      if (below(6) === 0) await writer.kv.compact(states.length - 1).catch(() => undefined);
      await cluster.advance(below(600));
      assert.deepEqual(new Map(view), states[view.revision]);
    }
    cluster.heal();
    await view.reached(states.length - 1);
    assert.deepEqual([new Map(view), faults], [model, []]);
  });
}

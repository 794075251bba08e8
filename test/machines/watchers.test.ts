/** A watcher's phases: the transition on each event, and the revision it resumes from. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { advance, newWatcher, type Watcher } from '../../machines/watchers.js';

describe('a watcher', () => {
  test('is live at once if it starts at a future revision, and otherwise catches up first', () => {
    assert.deepEqual(newWatcher(8, 7), { phase: 'live', next: 8 });
    assert.deepEqual(newWatcher(100, 7), { phase: 'live', next: 100 });
    assert.deepEqual(newWatcher(7, 7), { phase: 'catchingUp', next: 7 });
  });

  test('[safety] goes live only when it has read every revision that has been published', () => {
    const behind: Watcher = { phase: 'catchingUp', next: 3 };
    assert.deepEqual(advance(behind, { type: 'caughtUp', upTo: 9, published: 10 }), { phase: 'catchingUp', next: 10 });
    assert.deepEqual(advance(behind, { type: 'caughtUp', upTo: 10, published: 10 }), { phase: 'live', next: 11 });
    assert.deepEqual(advance(behind, { type: 'caughtUp', upTo: 12, published: 10 }), { phase: 'live', next: 13 });
  });

  test('never moves backwards, and reads history only while it is catching up', () => {
    const behind: Watcher = { phase: 'catchingUp', next: 5 };
    assert.throws(() => advance(behind, { type: 'caughtUp', upTo: 3, published: 3 }), /never decreases/);
    const live: Watcher = { phase: 'live', next: 5 };
    assert.throws(
      () => advance(live, { type: 'caughtUp', upTo: 9, published: 9 }),
      /only a watcher that is catching up/,
    );
  });

  test('with a full window resumes after the last published revision, or at its later start revision', () => {
    const live: Watcher = { phase: 'live', next: 3 };
    assert.deepEqual(advance(live, { type: 'windowFull', published: 7 }), { phase: 'lagging', next: 8 });
    const future: Watcher = { phase: 'live', next: 50 };
    assert.deepEqual(advance(future, { type: 'windowFull', published: 7 }), { phase: 'lagging', next: 50 });
    const lagging: Watcher = { phase: 'lagging', next: 8 };
    assert.deepEqual(advance(lagging, { type: 'windowOpened' }), { phase: 'catchingUp', next: 8 });
    assert.equal(advance(live, { type: 'windowOpened' }), live);
  });

  test('[safety] catches up when revisions are skipped, as after a snapshot', () => {
    assert.deepEqual(advance({ phase: 'live', next: 3 }, { type: 'passedOver', published: 7 }), {
      phase: 'catchingUp',
      next: 8,
    });
    const lagging: Watcher = { phase: 'lagging', next: 4 };
    assert.equal(advance(lagging, { type: 'passedOver', published: 7 }), lagging);
  });

  test('is closed if it needs a revision before the compacted revision', () => {
    const compacted = { type: 'compacted', revision: 6 } as const;
    assert.deepEqual(advance({ phase: 'lagging', next: 5 }, compacted), {
      phase: 'closed',
      reason: 'compacted',
      compact_revision: 6,
    });
    assert.equal(advance({ phase: 'catchingUp', next: 6 }, compacted).phase, 'catchingUp');
    assert.equal(advance({ phase: 'live', next: 2 }, compacted).phase, 'live');
  });

  test('stays closed once it is cancelled', () => {
    const closed = advance({ phase: 'live', next: 2 }, { type: 'cancelled' });
    assert.equal(closed.phase, 'closed');
    assert.equal(advance(closed, { type: 'caughtUp', upTo: 9, published: 9 }), closed);
  });
});

/** Polls come and go while the check of the writes lags behind, by any number of turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HubContext } from '../../../actors/watch-hub/context.js';
import { Polls } from '../../../actors/watch-hub/polls.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { withLimits } from '../../simulation/engine/small-limits.js';
import { Driver, put, rangeRequest } from '../../store/kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';
import { forSeeds } from '../../support/seeds.js';

const KEYS = ['a', 'b', 'c'];
const WAIT_MS = 1_000;

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const driver = new Driver(await memoryStore());
  const clock = manualClock();
  const held = new Set<object>();
  const rates = only<HubContext['rates']>({
    refusalOfWatcher: () => null,
    addWatcher: (watcher) => void held.add(watcher),
    removeWatcher: (watcher) => void held.delete(watcher),
  });
  const memory = only<HubContext['memory']>({
    admits: () => true,
    add: (watcher) => void held.add(watcher),
    remove: (watcher) => void held.delete(watcher),
  });
  const turns: (() => void)[] = [];
  const later = (): void => void turns.push(() => polls.work());
  const polls: Polls = new Polls({ clock, rates, memory, later, timelineOf: () => 0 }, 1);
  /** The key that each revision has written. */
  const written = ['', ''];
  const waiting = new Set<{ readonly key: string; readonly revision: number }>();

  const write = async (): Promise<void> => {
    const keys = Array.from({ length: chance.below(1, 3) }, () => chance.pick(KEYS));
    await driver.apply(...keys.map((key) => put(key)));
    written.push(...keys);
    polls.applied(driver.changes);
  };
  const poll = (): void => {
    const asked = { key: chance.pick(KEYS), revision: Math.max(1, written.length - chance.below(1, 4)) };
    const { key, revision } = asked;
    const resolve = (reached: { readonly revision: number }): void => {
      assert.ok(waiting.delete(asked), 'a poll ends once');
      assert.ok(!written.slice(revision + 1, reached.revision + 1).includes(key), 'a poll skips no write to its key');
    };
    waiting.add(asked);
    const ranges = [rangeRequest(key)];
    polls.add({ ranges, principal: ANONYMOUS, origin: '', revision, wait_ms: WAIT_MS, resolve, reject: assert.fail });
  };

  for (let step = 0; step < 100; step++) {
    await chance.pick([write, write, poll, poll, () => turns.shift()?.(), () => clock.stall(WAIT_MS / 2)])();
    if (turns.length > 0) continue;
    for (const { key, revision } of waiting) assert.ok(!written.includes(key, revision + 1), 'a write wakes its polls');
  }
  clock.stall(WAIT_MS);
  assert.deepEqual([waiting.size, held.size], [0, 0]);
}

test('a poll is woken by a write to its key, and never moves past one', () =>
  withLimits({ watch_slice_events: 3 }, () => forSeeds(15, runSeed)));

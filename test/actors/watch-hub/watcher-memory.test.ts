/** Which watchers the hub accepts when memory is short, and how it rejects the others. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { isLimitedForNow } from '../../../client/connection/wait.js';
import { QuorateError } from '../../../common/api/errors.js';
import { watcherBytes } from '../../../common/api/memory.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import { put } from '../../store/kv-steps.js';
import { create, openHub } from './hub-fixture.js';

async function hubWithMemoryFor(watchers: number, t: TestContext) {
  const hub = await openHub();
  t.after(() => hub.kv.close());
  const memory = { memory_in_use: 0, memory_limit: watchers * watcherBytes(create()) };
  Object.defineProperty(hub.kv, 'memory', { value: memory });
  /** Creates watchers on a new stream until one is rejected. */
  const fill = (given: Partial<WatchCreate> = {}) => {
    const stream = hub.open(create(given));
    const last = () => stream.said.at(-1)?.responses[0];
    while (!last()?.canceled) stream.pending({ type: 'create', create: create(given) });
    return { stream, accepted: stream.said.length - 1, refusal: last() };
  };
  return { hub, memory, fill };
}

test('new watchers get the memory that data leaves free', async (t) => {
  const { memory, fill } = await hubWithMemoryFor(1_000, t);
  const counts = [0, 0.5, 1].map((share) => {
    memory.memory_in_use = share * memory.memory_limit;
    const { stream, accepted } = fill();
    stream.gone();
    return accepted;
  });
  assert.deepEqual(counts, [800, 500, 250]);
});

test('growing data ends no watcher, and leaves room for resuming watchers and for other clients', async (t) => {
  const { hub, memory, fill } = await hubWithMemoryFor(1_000, t);
  const { stream } = fill();
  memory.memory_in_use = memory.memory_limit;
  hub.tick(1_000);
  await hub.run(put('a'));
  await hub.settle();
  assert.equal(stream.said.at(-1)?.responses[0]?.watch_ids.length, 800);
  assert.equal(fill({ start_revision: 3 }).accepted, 100);
  assert.equal(fill({ origin: 'second' }).accepted, 99);
  assert.equal(fill({ origin: 'third' }).accepted, 1);
});

test('when memory is full, new and resumed watchers are rejected alike', async (t) => {
  const { fill } = await hubWithMemoryFor(0, t);
  const { refusal: ofNew } = fill({ watch_id: 7, fragment: true });
  assert.equal(ofNew?.created, true);
  assert.ok(isLimitedForNow(new QuorateError('ResourceExhausted', ofNew.cancel_reason)));
  const { refusal: ofResumed } = fill({ watch_id: 7, fragment: true, start_revision: 2 });
  assert.deepEqual([ofResumed?.created, ofResumed?.watch_ids], [true, [-1]]);
});

/** The watch hub and revisions that are too large to be delivered at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../common/limits.js';
import type { WatchCreate, WatchMessage } from '../../../common/api/watch-types.js';
import { bytesOf, compact, put, remove } from '../../store/kv-steps.js';
import { create, openHub, UNENCODABLE } from './hub-fixture.js';

const SLICE = limits.watch_slice_events;
const KEYS = 10 * SLICE + 5;
const keyOf = (n: number): string => `k${String(n).padStart(6, '0')}`;
const removeAll = remove('k', { range_end: bytesOf('l') });
const watching = (key: string, range_end: string, rest: Partial<WatchCreate> = {}): WatchCreate =>
  create({ ranges: [{ key: bytesOf(key), range_end: bytesOf(range_end) }], ...rest });

async function filledHub(keys = KEYS, value = 'v') {
  const hub = await openHub();
  await hub.run(...Array.from({ length: keys }, (_, n) => put(keyOf(n), value)));
  return hub;
}

/** The responses to a watcher after `created`: the number of events, with `+` for a fragment, or why it ended. */
const shapeOf = ({ said }: { readonly said: readonly WatchMessage[] }, id = 0): string[] =>
  said
    .flatMap(({ responses }) => responses)
    .filter(({ watch_ids, created }) => watch_ids.includes(id) && !created)
    .map(({ events, fragment, canceled, cancel_reason, compact_revision }) =>
      canceled ? cancel_reason || `compacted at ${compact_revision}` : `${events.length}${fragment ? '+' : ''}`,
    );
const allFragments = [...Array.from({ length: 10 }, () => `${SLICE}+`), '5'];

test('[safety] each watcher gets its events of the revision whole, then the next, live or catching up', async () => {
  const hub = await filledHub();
  const kinds = [
    watching('k', 'l', { fragment: true }),
    watching('k', 'l', { fragment: true, prev_kv: true }),
    watching('k', 'l', { prev_kv: true }),
    watching(keyOf(7), keyOf(10)),
    watching(keyOf(SLICE + 1), '', { prev_kv: true }),
    watching('k', 'l', { filters: ['nodelete'] }),
  ];
  const live = kinds.map((kind) => hub.open(kind));
  await hub.run(removeAll, put(keyOf(8), 'again'));
  assert.deepEqual(
    live.flatMap(({ revisions }) => revisions()),
    [],
    'nothing is done with all events in one turn',
  );
  // These join while the hub is still looking through the revision.
  const late = kinds.map((kind) => hub.open({ ...kind, start_revision: KEYS + 2 }));
  for (let times = 0; times < 5; times++) await hub.settle();
  const expected = [[...allFragments, '1'], [...allFragments, '1'], [`${KEYS}`, '1'], ['3', '1'], ['1'], ['1']];
  assert.deepEqual(
    live.map((watch) => shapeOf(watch)),
    expected,
  );
  assert.deepEqual(
    late.map(({ revisions }) => revisions()),
    live.map(({ revisions }) => revisions()),
  );
  const deletes = Array.from({ length: KEYS }, (_, n) => `${KEYS + 2}[${n + 2}]`);
  for (const watch of live.slice(1, 3)) assert.deepEqual(watch.revisions(), [...deletes, `${KEYS + 3}`]);
  await hub.kv.close();
});

test('fragments wait for the window, are shared, and leave space for the other watchers of the stream', async () => {
  const hub = await filledHub();
  const watch = hub.open(watching('k', 'l', { fragment: true }), 100);
  watch.pending({ type: 'create', create: watching('k', 'l', { fragment: true }) });
  watch.pending({ type: 'create', create: watching('other', '') });
  await hub.run(removeAll);
  await hub.settle();
  await hub.run(put('other', '1'));
  assert.deepEqual([shapeOf(watch), shapeOf(watch, 2)], [allFragments.slice(0, 3), ['1']]);
  hub.tick(limits.watch_heartbeat_ms);
  assert.deepEqual(watch.said.at(-1)?.heartbeat?.behind, [0, 1]);
  for (let times = 0; times < 2; times++) {
    watch.pending({ type: 'acknowledge', number: watch.said.at(-1)?.number ?? 0 });
    await hub.settle();
  }
  assert.deepEqual([shapeOf(watch), shapeOf(watch, 1)], [allFragments, allFragments]);
  assert.equal(watch.said.flatMap(({ responses }) => responses).filter(({ fragment }) => fragment).length, 10);
  await hub.kv.close();
});

test('a client that does not acknowledge is sent fragments at a fixed rate', async () => {
  const hub = await filledHub(3 * SLICE + 5);
  const watch = hub.open(watching('k', 'l', { fragment: true }), 0, limits.watch_window_bytes_max / 4);
  await hub.run(removeAll);
  await hub.settle();
  assert.equal(shapeOf(watch).length, 2);
  hub.tick((1_000 * limits.watch_window_bytes_max) / limits.watch_bytes_per_second);
  await hub.settle();
  assert.deepEqual(shapeOf(watch), allFragments.slice(7));
  await hub.kv.close();
});

test('a few events with large previous values are read part by part too', async () => {
  const hub = await filledHub(5, 'v'.repeat(limits.watch_fragment_bytes / 2 - 100));
  const watch = hub.open(watching('k', 'l', { fragment: true, prev_kv: true }));
  watch.pending({ type: 'create', create: watching('other', '', { prev_kv: true }) });
  await hub.run(put('other', '1'), removeAll, put('other', '2'));
  await hub.settle();
  assert.deepEqual(
    [shapeOf(watch), shapeOf(watch, 1)],
    [
      ['2+', '1+', '2'],
      ['1', '1'],
    ],
  );
  await hub.kv.close();
});

test('without fragments, a revision beyond the largest answer cancels its watcher and no other', async () => {
  const hub = await filledHub(3 * SLICE);
  const watch = hub.open(watching('k', 'l'), limits.watch_window_bytes_max, limits.answer_bytes_max / SLICE / 2);
  watch.pending({ type: 'create', create: watching('other', '') });
  await hub.run(removeAll, put('other', '1'));
  await hub.settle();
  const reason = `quorate: the events of revision ${3 * SLICE + 2} have more than 256 MiB; watch it with fragment`;
  assert.deepEqual([shapeOf(watch), shapeOf(watch, 1), watch.isClosed], [[reason], ['1'], false]);
  await hub.kv.close();
});

test('a compaction in the middle cancels the watcher, and its stream takes the next transfer', async () => {
  const hub = await filledHub(3 * SLICE);
  const watch = hub.open(watching('k', 'l', { fragment: true }), 20);
  await hub.run(removeAll);
  await hub.settle();
  await hub.run(put('a', '1'), compact(3 * SLICE + 3));
  watch.pending({ type: 'acknowledge', number: 2 });
  await hub.settle();
  assert.deepEqual(shapeOf(watch), [`${SLICE}+`, `compacted at ${3 * SLICE + 3}`]);
  await hub.run(...Array.from({ length: SLICE + 1 }, (_, n) => put(keyOf(n), 'v')));
  watch.pending({ type: 'create', create: watching('k', 'l', { watch_id: 9 }) });
  await hub.run(removeAll);
  watch.pending({ type: 'acknowledge', number: 9 });
  await hub.settle();
  assert.deepEqual(shapeOf(watch, 9), [`${SLICE + 1}`]);
  await hub.kv.close();
});

test('an event that cannot be encoded cancels its watchers, and the stream goes on without a gap', async () => {
  const hub = await openHub();
  const watch = hub.open(create());
  watch.pending({ type: 'create', create: watching('other', '') });
  await hub.run(put(UNENCODABLE, '1'), put('other', '1'));
  await hub.run(put('other', '2'));
  const reason = 'quorate: the events for this watcher cannot be encoded: RangeError: Invalid string length';
  assert.deepEqual([shapeOf(watch), shapeOf(watch, 1)], [[reason], ['1', '1']]);
  assert.deepEqual(
    watch.said.map(({ number }) => number),
    [1, 2, 3, 4, 5],
  );
  await hub.kv.close();
});

/** Watchers that differ in one option share a stream, through bursts, large revisions and snapshots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overlaps } from '../../../common/api/ranges.js';
import type { StoreEvent } from '../../../common/api/store-types.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import { single } from '../../../common/auth/key-rules.js';
import { toText } from '../../../common/base/bytes.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { withLimits } from '../../simulation/engine/small-limits.js';
import { bytesOf, put, remove, txn } from '../../store/kv-steps.js';
import { forSeeds } from '../../support/seeds.js';
import { create, openHub } from './hub-fixture.js';

const KEYS = ['a', 'ab', 'b', 'c'];
const rangeOf = (key: string, end = '') => ({ key: bytesOf(key), range_end: bytesOf(end) });

const OPTIONS: { readonly [Name in keyof WatchCreate]?: readonly WatchCreate[Name][] } = {
  filters: [[], ['noput'], ['nodelete'], ['noput', 'nodelete']],
  prev_kv: [true, false],
  ranges: [[rangeOf('a', 'b')], [rangeOf('a', 'c')], [rangeOf('ab')], [rangeOf('a')], [rangeOf('a'), rangeOf('b')]],
};

/** A drawn watcher, and each that differs from it in one option. */
function drawWatchers(chance: Chance): readonly WatchCreate[] {
  const options = Object.entries<readonly unknown[]>(OPTIONS);
  const drawn = Object.fromEntries(options.map(([name, values]) => [name, chance.pick(values)]));
  const similar = options.flatMap(([name, values]) => values.map((value) => ({ ...drawn, [name]: value })));
  return chance.shuffled(similar).map((given, n) => create({ ...given, watch_id: n + 1 }));
}

const textOf = ({ type, kv }: StoreEvent, previous?: number): string =>
  `${type} ${toText(kv.key)} at ${kv.mod_revision} after ${previous}`;

function expectedOf({ ranges, filters, prev_kv }: WatchCreate, history: readonly StoreEvent[]): readonly string[] {
  return history.flatMap((event, at) => {
    const isWanted = !filters.includes(`no${event.type}`) && overlaps(ranges, single(event.kv.key));
    const before = history.slice(0, at).findLast(({ kv }) => toText(kv.key) === toText(event.kv.key));
    return isWanted ? textOf(event, prev_kv && before?.type === 'put' ? before.kv.mod_revision : undefined) : [];
  });
}

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const hub = await openHub();
  const watchers = drawWatchers(chance);
  const stream = hub.open(watchers[0] as WatchCreate);
  for (const each of watchers.slice(1)) stream.pending({ type: 'create', create: each });
  const history: StoreEvent[] = [];
  const change = (key: string) => (chance.happens(0.3) ? remove(key) : put(key, new Uint8Array(chance.pick([1, 400]))));

  for (let round = 0; round < 8; round++) {
    const burst = [];
    for (let left = chance.below(1, 4); left > 0; left--) {
      const keys = chance.shuffled(KEYS).slice(0, chance.pick([1, 1, 2, 4]));
      burst.push((await hub.write(txn([], keys.map(change)))).changes);
    }
    for (const changes of burst) {
      history.push(...changes.events.flatMap(({ events }) => events));
      // The state of a snapshot comes without the events that led to it.
      hub.deliver({ type: 'applied', changes: chance.happens(0.15) ? { ...changes, events: [] } : changes });
    }
    await hub.settle();
    const responses = stream.said.flatMap((message) => message.responses);
    for (const watcher of watchers) {
      const received = responses
        .flatMap(({ watch_ids, events }) => (watch_ids.includes(watcher.watch_id) ? events : []))
        .map(({ event, prev_kv }) => textOf(event, prev_kv?.mod_revision));
      assert.deepEqual(received, expectedOf(watcher, history));
    }
  }
  stream.gone();
}

test('each watcher gets exactly its events, without waiting for a later write', () =>
  withLimits({ watch_slice_events: 3, watch_previous_bytes_max: 700, watch_rest_each_ms: 0 }, () =>
    forSeeds(12, runSeed),
  ));

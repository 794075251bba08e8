/** The key index against a plain model, with enough keys for a tree of three levels that grows and shrinks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { page, readPage } from '../../store/state/index-journal.js';
import { append, compactHistory, createOf, isAliveAt, locationAt, versionOf } from '../../store/state/key-history.js';
import type { KeyHistory } from '../../store/state/key-history.js';
import { FIRST_KEY, type KeyIndex, makeIndexLoader, PAST_LAST_KEY } from '../../store/state/key-index.js';
import { makeRandom } from './random-operations.js';

type Random = ReturnType<typeof makeRandom>;

/** An index and a map that get the same changes. */
class Pair {
  index = makeIndexLoader().finish();
  readonly model = new Map<string, KeyHistory>();
  compacted: number;

  constructor(public revision: number) {
    this.compacted = revision;
  }

  write(key: string, tombstone: boolean, sub = 0): void {
    const history = this.model.get(key);
    const isAlive = history !== undefined && isAliveAt(history, Infinity);
    if (tombstone && !isAlive) return;
    const main = ++this.revision;
    const [create, version] = tombstone ? [0, 0] : isAlive ? [createOf(history), versionOf(history) + 1] : [main, 1];
    this.model.set(key, append(history, { main, sub, tombstone, create, version }));
    this.index.add({ key, main, sub, tombstone }, create, version);
  }

  compact(revision: number): void {
    this.compacted = revision;
    for (const [key, history] of this.model) {
      const rest = compactHistory(history, revision);
      if (rest === undefined) this.model.delete(key);
      else this.model.set(key, rest);
      this.index.update(key, (own) => compactHistory(own as KeyHistory, revision));
    }
  }

  reload(): void {
    this.index.visit(FIRST_KEY, PAST_LAST_KEY, Infinity, (key, history) => page.add(key, history));
    const loader = makeIndexLoader();
    readPage(page.take(), loader.add);
    this.index = loader.finish();
  }

  keys(from: string, to: string): string[] {
    return [...this.model.keys()].filter((key) => key >= from && key < to).sort();
  }
}

/** Keys are often prefixes of each other. Short ones are written often; a few are larger than a leaf. */
function randomKey(random: Random, padding: number): string {
  const key = Array.from({ length: 1 + random(8) }, () => '\0a\x80\xff'[random(4)]).join('');
  return key.length < 4 ? key : key + 'a'.repeat(random(200) === 0 ? 9_000 : padding);
}

function countInSlices(index: KeyIndex, from: string, to: string, revision: number, between: () => void): number {
  const { count, next } = index.count(from, to, revision, 200);
  if (next === undefined) return count;
  between();
  return count + countInSlices(index, next, to, revision, between);
}

function checkVisits(pair: Pair, from: string, to: string, step: number): void {
  const expected = pair.keys(from, to).map((key) => `${key} ${String(pair.model.get(key))}`);
  const seen: string[] = [];
  const see = (key: string, history: KeyHistory): void => void seen.push(`${key} ${String(history)}`);
  for (let next: string | undefined = from; next !== undefined;) next = pair.index.visit(next, to, step, see);
  assert.deepEqual(seen.splice(0), expected);
  for (let next: string | undefined = to; next !== undefined;) next = pair.index.visitBackward(from, next, step, see);
  assert.deepEqual(seen.reverse(), expected);
}

function run(seed: number, first_revision: number, padding: number): void {
  const random = makeRandom(seed);
  const pair = new Pair(first_revision);
  const anyKey = (): string => randomKey(random, padding);
  const write = (): void => pair.write(anyKey(), random(5) === 0, random(2) * random(200));
  const anyRevision = (): number => pair.compacted + random(pair.revision - pair.compacted + 1);
  let listed = pair.revision;
  for (let round = 1; round <= 30; round++) {
    for (let n = 0; n < 300; n++) write();
    if (round % 12 === 0) for (const key of pair.keys(anyKey(), anyKey())) pair.write(key, true);
    if (round % 7 === 0) pair.compact(anyRevision());
    if (round === 20) pair.reload();
    // One revision is counted over several rounds, so that remembered counts meet splits and removals.
    if (listed < pair.compacted || round % 5 === 0) listed = anyRevision();
    for (const [from, to] of [[FIRST_KEY, PAST_LAST_KEY] as const, [anyKey(), anyKey()] as const]) {
      const histories = pair.keys(from, to).map((key) => pair.model.get(key) as KeyHistory);
      for (const revision of [pair.revision, pair.revision - 1, listed]) {
        const expected = histories.filter((history) => isAliveAt(history, revision)).length;
        assert.equal(countInSlices(pair.index, from, to, revision, write), expected, `round ${round}`);
      }
      if (round % 5 === 0) checkVisits(pair, from, to, 1 + random(100));
    }
    for (const key of Array.from({ length: 20 }, anyKey)) {
      const whole = pair.model.get(key);
      assert.deepEqual(pair.index.get(key), whole);
      for (const since of [pair.revision, anyRevision()]) {
        const facts = (history?: KeyHistory) =>
          history && [locationAt(history, since), createOf(history), versionOf(history)];
        assert.deepEqual(facts(pair.index.get(key, since)), facts(whole));
      }
    }
  }
  for (const key of pair.model.keys()) pair.write(key, true);
  pair.compact(++pair.revision);
  pair.write('again', false);
  assert.equal(pair.index.alive, 1);
  checkVisits(pair, FIRST_KEY, PAST_LAST_KEY, 1);
}

for (const [seed, first_revision] of [1, 2 ** 28 - 999, 2 ** 32 - 999, 2 ** 49 - 999].entries()) {
  test(`the key index agrees with a map, from revision ${first_revision} on`, () =>
    run(seed, first_revision, seed * 130));
}

test('a count reads only the ends of its range, and once the leaves with keys created or deleted since', () => {
  const pair = new Pair(1);
  for (let n = 10_000; n < 20_000; n++) pair.write(`k${n}`, false);
  const listed = pair.revision;
  const count = (keys_max: number): unknown => {
    const slice = pair.index.count('k10100', 'k19900', listed, keys_max);
    return { count: slice.count, next: slice.next };
  };
  const whole = { count: 9_800, next: undefined };
  for (let n = 10_000; n < 20_000; n += 50) pair.write(`k${n}`, false);
  assert.deepEqual(count(1), whole);
  for (let n = 10_000; n < 20_000; n += 50) pair.write(`k${n}`, true);
  assert.notDeepEqual(count(1), whole);
  assert.deepEqual(count(Infinity), whole);
  assert.deepEqual(count(1), whole);
});

/** Past events and previous values, as watchers that catch up read them. */
import assert from 'node:assert/strict';
import { newTally, type Tally } from '../../common/api/cost.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import type { History } from '../../store/ports.js';
import { bytesOf, compact, put, remove, txn } from '../store/kv-steps.js';
import { type KvFixture, type KvTest, refusedAs } from './kv-fixture.js';

const ALL_KEYS = { key: bytesOf('\0'), range_end: bytesOf('\0') };
const single = (key: string): KeyRange => ({ key: bytesOf(key), range_end: bytesOf('') });
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

interface Asked {
  readonly ranges?: readonly KeyRange[];
  readonly prev_kv?: boolean;
  readonly bytes_max?: number;
  readonly revisions_max?: number;
  readonly tally?: Tally;
}

const request = ({ store }: KvFixture, from: number, asked: Asked = {}): Promise<History> =>
  store.history({ ranges: [ALL_KEYS], from, prev_kv: false, bytes_max: 1e6, revisions_max: 1_000, ...asked });

/** `2 a=1 b=2`, a deleted key as `-a`, the value before in brackets. */
const lines = (history: History): string[] =>
  history.revisions.map(({ revision, events }) =>
    [
      revision,
      ...events.map(({ event, prev_kv }) => {
        const now = event.type === 'put' ? `${text(event.kv.key)}=${text(event.kv.value)}` : `-${text(event.kv.key)}`;
        return prev_kv === null ? now : `${now}[${text(prev_kv.value)}]`;
      }),
    ].join(' '),
  );

export function describeHistory(kvTest: KvTest): void {
  kvTest('every revision whole and in order, from the one asked for on', async (fixture) => {
    await fixture.run(put('a', '1'), txn([], [{ put: put('b', '2').put }, { put: put('c', '3').put }]), remove('a'));
    assert.deepEqual(lines(await request(fixture, 1)), ['2 a=1', '3 b=2 c=3', '4 -a']);
    const later = await request(fixture, 4);
    assert.deepEqual(lines(later), ['4 -a']);
    assert.deepEqual([later.upTo, later.revision], [4, 4]);
    const future = await request(fixture, 9);
    assert.deepEqual([lines(future), future.upTo], [[], 8]);
  });

  kvTest('only what the ranges hold, found by scanning and by key alike', async (fixture) => {
    await fixture.run(put('a', '1'), put('b', '1'), put('c', '1'), put('b', '2'), remove('b'), put('d', '1'));
    const wanted = ['3 b=1', '5 b=2', '6 -b'];
    assert.deepEqual(lines(await request(fixture, 1, { ranges: [single('b')] })), wanted);
    assert.deepEqual(
      lines(await request(fixture, 1, { ranges: [{ key: bytesOf('b'), range_end: bytesOf('c') }] })),
      wanted,
    );
    const two = await request(fixture, 5, { ranges: [single('a'), { key: bytesOf('b'), range_end: bytesOf('\0') }] });
    assert.deepEqual(lines(two), ['5 b=2', '6 -b', '7 d=1']);
    assert.equal(two.upTo, 7);
  });

  kvTest('a small range is read by the index, and gives what a scan gives', async (fixture) => {
    const filler = Array.from({ length: 2_100 }, (_, n) => ({ put: put(`z/${n}`, '').put }));
    for (let at = 0; at < filler.length; at += 100) await fixture.run(txn([], filler.slice(at, at + 100)));
    const first = fixture.store.status.revision + 1;
    const both = txn([], [{ put: put('b2', '2').put }, { put: put('a', '2').put }, { put: put('b1', '2').put }]);
    await fixture.run(put('b1', '1'), put('a', '1'), both, remove('b1'), put('c', '1'), put('b1', '3'), put('a', '3'));
    const small = { key: bytesOf('b'), range_end: bytesOf('c') };
    const read = async (from: number, ranges: readonly KeyRange[], revisions_max: number) => {
      const tally = newTally();
      const history = await request(fixture, from, { ranges, revisions_max, prev_kv: true, tally });
      return { lines: lines(history), upTo: history.upTo, isScanned: tally.skipped_bytes > 0 };
    };
    for (let from = first; from < first + 7; from++) {
      await fixture.run(compact(from));
      for (const revisions_max of [1, 9]) {
        const scanned = await read(from, [small, { key: bytesOf('z'), range_end: bytesOf('\0') }], revisions_max);
        assert.deepEqual(await read(from, [small], revisions_max), { ...scanned, isScanned: false });
        if (revisions_max > 1) assert.ok(scanned.isScanned);
      }
    }
  });

  kvTest("a large range passes over few of its neighbours' changes, and finds all its own", async (fixture) => {
    const fill = async (prefix: string, keys: number, value: string): Promise<void> => {
      const puts = Array.from({ length: keys }, (_, n) => ({ put: put(`${prefix}${n}`, value).put }));
      for (let at = 0; at < keys; at += 100) await fixture.run(txn([], puts.slice(at, at + 100)));
    };
    await fill('a/', 2_100, '');
    const from = fixture.store.status.revision + 1;
    await fixture.run(put('a/1', 'before'));
    await fill('b/', 500, 'x'.repeat(4_000));
    await fixture.run(remove('a/2'), put('b/1'), put('a/1', 'after'));
    const ranges = [{ key: bytesOf('a/'), range_end: bytesOf('a0') }];
    const all = [`${from} a/1=before`, `${from + 6} -a/2`, `${from + 8} a/1=after`];
    for (const [revisions_max, upTo] of [
      [2, from + 7],
      [3, from + 8],
    ] as const) {
      const tally = newTally();
      const history = await request(fixture, from, { ranges, revisions_max, tally });
      assert.deepEqual([lines(history), history.upTo], [all.slice(0, revisions_max), upTo]);
      assert.ok(tally.skipped_bytes < 150_000, String(tally.skipped_bytes));
    }
  });

  kvTest('[safety] it stops between revisions, and says how far it looked', async (fixture) => {
    const pair = txn([], [{ put: put('a', 'xxxx').put }, { put: put('b', 'xxxx').put }]);
    await fixture.run(pair, pair, pair);
    for (const ranges of [[ALL_KEYS], [single('a'), single('b')]]) {
      const first = await request(fixture, 1, { ranges, bytes_max: 1 });
      assert.deepEqual([lines(first), first.upTo], [['2 a=xxxx b=xxxx'], 2]);
      const two = await request(fixture, 1, { ranges, revisions_max: 2 });
      assert.deepEqual([two.revisions.length, two.upTo], [2, 3]);
    }
  });

  kvTest('the pairs as they were before, none for what was made new', async (fixture) => {
    await fixture.run(put('a', '1'), put('a', '2'), remove('a'), put('a', '3'));
    const wanted = ['2 a=1', '3 a=2[1]', '4 -a[2]', '5 a=3'];
    assert.deepEqual(lines(await request(fixture, 1, { prev_kv: true })), wanted);
    const reopened = await fixture.reopen();
    assert.deepEqual(lines(await request(reopened, 1, { prev_kv: true })), wanted);
    await reopened.store.close();
  });

  kvTest(
    'compacted revisions are refused, the compacted one itself is there, without what was before',
    async (fixture) => {
      await fixture.run(put('a', '1'), put('a', '2'), put('b', '1'), put('a', '3'), compact(3));
      await fixture.store.compacted(3);
      await assert.rejects(request(fixture, 2), refusedAs('Compacted'));
      for (const ranges of [[ALL_KEYS], [single('a')]]) {
        const from = await request(fixture, 3, { ranges, prev_kv: true });
        assert.deepEqual(
          lines(from).filter((line) => line.includes('a')),
          ['3 a=2', '5 a=3[2]'],
        );
      }
    },
  );

  kvTest(
    'keys of a deleted range are plain bytes, as they come with the write and as they are read',
    async (fixture) => {
      await fixture.run(put('a', '1'), put('b', '1'));
      const written = await fixture.driver.runForWritten(remove('a', { range_end: bytesOf('c') }));
      const published = written.events.flatMap(({ events }) => events);
      const read = (await request(fixture, 4)).revisions.flatMap(({ events }) => events.map(({ event }) => event));
      for (const { kv } of [...published, ...read]) assert.equal(kv.key.constructor, Uint8Array);
      assert.deepEqual([published.length, read.length], [2, 2]);
    },
  );

  kvTest('the history is the same before and after a flush', async (fixture) => {
    await fixture.run(put('a', '1'));
    await fixture.driver.apply(put('a', '2'));
    assert.deepEqual(lines(await request(fixture, 1)), ['2 a=1', '3 a=2']);
    await fixture.store.flush();
    assert.deepEqual(lines(await request(fixture, 1)), ['2 a=1', '3 a=2']);
  });

  kvTest('the state at a revision in pages, each going on after the last key of the one before', async (fixture) => {
    const keys = Array.from({ length: 50 }, (_, n) => `k${String(n).padStart(2, '0')}`);
    await fixture.run(...keys.map((key) => put(key, 'x'.repeat(10))), remove('k07'));
    const seen: string[] = [];
    let after = bytesOf('');
    for (let more = true; more;) {
      const page = await fixture.store.page({ ranges: [ALL_KEYS], revision: 51, after, bytes_max: 100 });
      seen.push(...page.kvs.map((kv) => text(kv.key)));
      after = page.kvs.at(-1)?.key ?? after;
      more = page.more;
    }
    assert.deepEqual(seen, keys);
    const ranges = [single('k01'), { key: bytesOf('k05'), range_end: bytesOf('k09') }];
    const now = await fixture.store.page({ ranges, revision: 52, after: bytesOf('k05'), bytes_max: 1e6 });
    assert.deepEqual(
      now.kvs.map((kv) => text(kv.key)),
      ['k06', 'k08'],
    );
    await assert.rejects(
      fixture.store.page({ ranges, revision: 99, after: bytesOf(''), bytes_max: 1 }),
      refusedAs('FutureRev'),
    );
  });
}

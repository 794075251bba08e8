/** `make-mirror`: what is written where, in which transactions, and what is refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bytes, GetOptions, KeyValue } from '../../../client/types.js';
import type { WatchEvent, WatchOptions } from '../../../client/watch-types.js';
import type { TxnOperation, TxnRequest } from '../../../common/api/store-types.js';
import { mirror } from '../../../cli/quoratectl/commands/mirror/mirror-sync.js';
import type { MirrorSettings } from '../../../cli/quoratectl/commands/mirror/mirror-sync.js';
import { firstRevisionOf } from '../../../cli/quoratectl/commands/mirror/first-run.js';
import { errorOf } from '../../../common/api/errors.js';
import { temporaryDirectory, temporaryFile } from '../../support/directories.js';
import { fakeCluster, header, runCtl } from './fake-cluster.js';

const bytes = (text: string): Uint8Array => Buffer.from(text);
const kv = (key: string, modRevision: number): KeyValue => ({
  key: bytes(key),
  value: bytes(`at ${modRevision}`),
  createRevision: 2,
  modRevision,
  version: 1,
  lease: 7n,
});
const put = (key: string, revision: number): WatchEvent => ({ type: 'put', kv: kv(key, revision), cause: 'user' });
const gone = (key: string, revision: number): WatchEvent => ({ ...put(key, revision), type: 'delete' });

/** A source of two pages and then these events; a destination that records its writes, `most` at once. */
function clusters(events: readonly WatchEvent[], most = 99) {
  const requests: string[] = [];
  const printed: string[] = [];
  const text = (key: Bytes) => Buffer.from(key).toString();
  const shown = (each: TxnOperation) =>
    'put' in each ? `put ${text(each.put.key)}` : 'delete' in each && `delete ${text(each.delete.key)}`;
  const source = fakeCluster({
    get: async (key, { rangeEnd, revision }: GetOptions = {}) => {
      requests.push(`get ${text(key)} to ${text(rangeEnd as Uint8Array)} at ${revision}`);
      const first = revision === 0;
      return { header, kvs: [kv(first ? 'm/1' : 'm/2', 5)], more: first, count: 2 };
    },
    watch: (key, { startRevision }: WatchOptions) => {
      requests.push(`watch ${text(key)} from ${startRevision}`);
      return {
        created: Promise.resolve(header),
        async *[Symbol.asyncIterator]() {
          yield { header, events, initial: false };
        },
      } as unknown as ReturnType<ReturnType<typeof fakeCluster>['watch']>;
    },
  });
  const destination = fakeCluster({
    get: async () => ({ header, kvs: [], more: false, count: 0 }),
    put: async (key, value) => (printed.push(`put ${text(key)} ${text(value)}`), { header }),
    txn: async ({ success }: TxnRequest) => {
      if (success.length > most) throw errorOf('TooManyOps');
      printed.push(success.map(shown).join(', '));
      return { header, succeeded: true, responses: [] };
    },
  });
  return { source, destination, asked: requests, told: printed };
}

const settingsOf = (from: string, to: string, revision: number, operationsMax: number): MirrorSettings => ({
  from: bytes(from),
  to: bytes(to),
  revision,
  operationsMax,
  prune: false,
  since: undefined,
  timeout_ms: 1_000,
});
const silent = { copied: () => undefined, left: () => undefined };

test('the state at one revision, then each revision as a transaction, as large as it may be', async () => {
  const events = [put('m/1', 14), gone('m/2', 14), put('m/3', 15), put('m/4', 16), put('m/5', 16), put('m/6', 16)];
  const { source, destination, asked: requests, told: printed } = clusters(events);
  let total = 0;
  await mirror(source, destination, settingsOf('m/', 'x', 0, 2), {
    ...silent,
    copied: (count) => (total += count),
  });
  assert.deepEqual(requests, ['get m/ to m0 at 0', 'watch m/ from 14', 'get m/1\0 to m0 at 13']);
  assert.deepEqual(printed, [
    ...['put x1 at 5', 'put x2 at 5', 'put x1, delete x2'],
    ...['put x3 at 15', 'put x4, put x5', 'put x6 at 16'],
  ]);
  assert.equal(total, 8);
});

test('from a revision on there is no state to copy first', async () => {
  const { source, destination, asked: requests, told: printed } = clusters([put('a', 8)]);
  await mirror(source, destination, settingsOf('', 'all/', 8, 9), silent);
  assert.deepEqual([requests, printed], [['watch \0 from 8'], ['put all/a at 8']]);
});

test('of a key that changed several times in one revision, the last change counts', async () => {
  const {
    source,
    destination,
    told: printed,
  } = clusters([gone('a', 8), put('b', 8), put('a', 8), put('b', 9), gone('b', 9)]);
  await mirror(source, destination, settingsOf('', '', 8, 9), silent);
  assert.deepEqual(printed, ['put a, put b', 'delete b']);
});

test('a compaction that overtakes the copy of the state does not end it', async () => {
  const { source, destination, asked: requests, told: printed } = clusters([]);
  const get: typeof source.kv.get = (key, options) => {
    if ((options?.revision ?? 0) === 0)
      return source.kv.get(key, { ...options, revision: requests.length === 0 ? 0 : 99 });
    requests.push(`compacted ${options?.revision}`);
    return Promise.reject(errorOf('Compacted'));
  };
  await mirror({ ...source, kv: { ...source.kv, get } }, destination, settingsOf('m/', 'm/', 0, 9), silent);
  assert.deepEqual(printed, ['put m/1 at 5', 'put m/2 at 5']);
  assert.deepEqual(requests.slice(1), ['watch m/ from 14', 'compacted 13', 'get m/1\0 to m0 at 99']);
});

test('a mirror asks for fewer keys if a page of the source is too large', async () => {
  const { source, destination, told: printed } = clusters([]);
  const get: typeof source.kv.get = (key, options) =>
    (options?.limit ?? 0) > 10 ? Promise.reject(errorOf('AnswerTooLarge')) : source.kv.get(key, options);
  await mirror({ ...source, kv: { ...source.kv, get } }, destination, settingsOf('m/', 'm/', 0, 9), silent);
  assert.deepEqual(printed, ['put m/1 at 5', 'put m/2 at 5']);
});

test('a destination that takes fewer operations gets them in parts', async () => {
  const events = ['a', 'b', 'c', 'd', 'e'].map((key) => put(key, 8));
  const { source, destination, told: printed } = clusters(events, 2);
  await mirror(source, destination, settingsOf('', '', 8, 9), silent);
  assert.deepEqual(printed, ['put a, put b', 'put c at 8', 'put d, put e']);
});

test('a key that would have no name there is named', async () => {
  const { source, destination } = clusters([put('a', 8)]);
  await assert.rejects(mirror(source, destination, settingsOf('a', '', 8, 9), silent), {
    message: /^make-mirror: cannot write the key "a" to the destination: it would be empty without its prefix/,
  });
});

test('a mirror of itself is refused: it would never end', async () => {
  const get = async () => ({ header, kvs: [], more: false, count: 0 });
  const onItself = await runCtl(['make-mirror', '--dest-cluster-name=quorate', '--dest-prefix=x'], {
    cluster: { get },
  });
  assert.match(onItself.stderr, /^Error: make-mirror: the destination is the same cluster/);
  assert.equal(onItself.code, 128);
});

test('a destination is named by its NATS servers or its name, and nothing else', async () => {
  const without = await runCtl(['make-mirror']);
  assert.match(
    without.stderr,
    /no destination; name the destination with --dest-servers \(NATS servers\), --dest-cluster-name or both\n$/,
  );
  assert.match((await runCtl(['make-mirror', 'x:1'])).stderr, /unexpected argument "x:1"; /);
  const both = await runCtl(['make-mirror', '--dest-servers=x', '--no-dest-prefix', '--dest-prefix=a']);
  assert.match(
    both.stderr,
    /^Error: `--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one\n$/,
  );
  const insecure = await runCtl(['make-mirror', '--dest-insecure-transport']);
  assert.match(insecure.stderr, /^Error: --dest-insecure-transport does not apply to Quorate: use a tls:\/\/ address/);
});

test('[safety] without a record that can be kept, each run counts as the first', () => {
  for (const environment of [{}, { HOME: temporaryFile('home', '') }])
    assert.deepEqual(
      [5, 9].map((revision) => firstRevisionOf(environment, ['a'], revision)),
      [undefined, undefined],
    );
});

test('[safety] a mirror replays deletions from the first run with the same clusters and prefixes on', async () => {
  const environment = { HOME: temporaryDirectory() };
  let revision = 100;
  /** Returns the revision from which the run looks for deletions. Only the destination has a key. */
  const since = async (flags: string, ids = [1n, 2n]): Promise<number | undefined> => {
    let found: number | undefined;
    revision += 100;
    const connect = async ({ clusterName }: { clusterName: string }) => {
      const isSource = clusterName === 'quorate';
      const own = { ...header, clusterId: ids[isSource ? 0 : 1] ?? 0n, revision: isSource ? revision : 7 };
      return fakeCluster({
        get: async () => ({
          header: own,
          kvs: isSource ? [] : [{ ...kv('b/1', 2), lease: 0n }],
          more: false,
          count: 0,
        }),
        watch: (_key, { filters, startRevision }: WatchOptions) => {
          if (filters !== undefined) found = startRevision;
          return clusters([]).source.watch('', {});
        },
      });
    };
    await runCtl(['make-mirror', '--dest-cluster-name=other', ...flags.split(' ')], { connect, environment });
    return found;
  };
  const flags = '--prefix=a/ --dest-prefix=b/';
  assert.deepEqual([await since(flags), await since(flags), await since(flags)], [undefined, 201, 201]);
  for (const ids of [
    [1n, 3n],
    [3n, 2n],
    [2n, 1n],
  ])
    assert.equal(await since(flags, ids), undefined);
  for (const other of [
    '--prefix=c/ --dest-prefix=b/',
    '--prefix=a/ --dest-prefix=b',
    '--prefix=a/ --no-dest-prefix',
    '--prefix=a/',
  ])
    assert.equal(await since(other), undefined, other);
  await since('--prefix=d/ --rev=50');
  assert.equal(await since('--prefix=d/ --dest-prefix=d/'), 50);
});

test('in one cluster, prefixes are refused if either contains the other', async () => {
  const get = async () => ({ header, kvs: [], more: false, count: 0 });
  for (const flags of [
    '--prefix=a',
    '--prefix=a --dest-prefix=ab',
    '--prefix=ab --dest-prefix=a',
    '--prefix=a --no-dest-prefix',
  ]) {
    const { stderr } = await runCtl(['make-mirror', '--dest-cluster-name=alias', ...flags.split(' ')], {
      cluster: { get },
    });
    assert.match(stderr, /the two prefixes overlap/, flags);
  }
});

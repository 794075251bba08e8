/** `make-mirror` runs again and again, and some runs fail. In between, both sides change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client, Kv } from '../../../../client/types.js';
import { errorOf } from '../../../../common/api/errors.js';
import { testCluster } from '../../../../test-kit/testing/index.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import { temporaryDirectory } from '../../../support/directories.js';
import { forSeeds } from '../../../support/seeds.js';
import { fakeCluster, runCtl } from '../fake-cluster.js';

/** The last two decode to the same text. */
const NAMES = ['a', 'a\0', 'b', 'c', 'd', 'e', 'f\xfe', 'f\xff'];
const PAGE_KEYS = 2;

const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** Its pages are small, and the watch after the copy ends at once. If it is `broken`, it refuses each write. */
function connectionOf(client: Client, isBroken: boolean) {
  const get: Kv['get'] = (key, options) => client.kv.get(key, { ...options, limit: PAGE_KEYS });
  const refuse = (): Promise<never> => Promise.reject(errorOf('PermissionDenied'));
  const writes = isBroken ? fakeCluster({ put: refuse, txn: refuse }).kv : client.kv;
  const watch: Client['watch'] = (key, options) => {
    const watcher = client.watch(key, options);
    if (options?.filters === undefined) void watcher.cancel();
    return watcher;
  };
  return { ...fakeCluster(), kv: { ...client.kv, get, put: writes.put, txn: writes.txn }, watch };
}

class Run {
  readonly #environment = { HOME: temporaryDirectory() };
  readonly #source = new Map<string, string>();
  readonly #destination = new Map<string, string>();
  /** The keys of the destination that have a lease. */
  readonly #leased = new Set<string>();
  /** What the source has deleted since the first run began. */
  #deleted: Set<string> | undefined;

  constructor(
    private readonly client: Client,
    private readonly chance: Chance,
    private readonly from: string,
    private readonly to: string,
  ) {}

  async play(): Promise<void> {
    for (let round = 0; round < 8; round++) {
      for (let left = round === 0 ? 12 : 4; left > 0; left--) await this.#change(`${round}.${left}`);
      const prune = this.chance.happens(0.2);
      const isBroken = this.chance.happens(0.4);
      const { stderr } = await this.#mirror(prune, isBroken);
      this.#deleted ??= new Set();
      if (!isBroken) this.#copy(prune, stderr);
      const { kvs } = await this.client.kv.get(this.to, { prefix: true });
      const found = new Map(kvs.map(({ key, value }) => [textOf(key).slice(this.to.length), textOf(value)]));
      assert.deepEqual(found, this.#destination, `round ${round}`);
    }
  }

  async #change(value: string): Promise<void> {
    const { chance } = this;
    const { kv } = this.client;
    const name = chance.pick(NAMES);
    if (chance.happens(0.2)) {
      const isLeased = chance.happens(0.3);
      await kv.put(bytesOf(this.to + name), value, isLeased ? { ttlMs: 3_600_000 } : {});
      this.#destination.set(name, value);
      if (isLeased) this.#leased.add(name);
      else this.#leased.delete(name);
    } else if (this.#source.delete(name)) {
      await kv.delete(bytesOf(this.from + name));
      this.#deleted?.add(name);
    } else {
      await kv.put(bytesOf(this.from + name), value);
      this.#source.set(name, value);
    }
  }

  #mirror(prune: boolean, isBroken: boolean) {
    const words = ['make-mirror', '--dest-cluster-name=quorate', `--prefix=${this.from}`, `--dest-prefix=${this.to}`];
    const connect = async () => connectionOf(this.client, isBroken);
    return runCtl([...words, '--max-txn-ops=2', `--prune=${prune}`], { connect, environment: this.#environment });
  }

  /** The model of a whole run. */
  #copy(prune: boolean, stderr: string): void {
    for (const [name, value] of this.#source) {
      this.#destination.set(name, value);
      this.#leased.delete(name);
    }
    const surplus = [...this.#destination.keys()].filter((name) => !this.#source.has(name) && !this.#leased.has(name));
    const doomed = surplus.filter((name) => prune || this.#deleted?.has(name));
    for (const name of doomed) this.#destination.delete(name);
    assert.match(stderr, /the watch ended/);
    assert.equal(stderr.includes('Warning: keeping'), doomed.length < surplus.length);
  }
}

test('[safety] a mirror replays the deletions since its first run, and only --prune deletes more', async (t) => {
  const cluster = await testCluster({ seed: 1, members: 1 });
  t.after(() => cluster.close());
  const client = await cluster.client();
  await forSeeds(3, (seed) => new Run(client, createChance(seed), `from${seed}/`, `to${seed}/`).play());
});

test('a mirror replays the deletions that a compaction has left, and names the other keys', async (t) => {
  const cluster = await testCluster({ seed: 1, members: 1 });
  t.after(() => cluster.close());
  const client = await cluster.client();
  const { kv } = client;
  const setup = { connect: async () => connectionOf(client, false), environment: { HOME: temporaryDirectory() } };
  const run = () => runCtl(['make-mirror', '--dest-cluster-name=quorate', '--prefix=a/', '--dest-prefix=copy/'], setup);
  for (const key of ['a/early', 'a/late', 'a/last']) await kv.put(key, '');
  await run();
  await kv.delete('a/early');
  await kv.put('other', '');
  await kv.compact((await kv.delete('a/late')).header.revision);
  await kv.delete('a/last');
  assert.match((await run()).stderr, /keeping "copy\/early" at/);
  assert.equal((await kv.get('copy/', { prefix: true })).count, 1);
});

/** A copy that is read in pages holds the state of its revision, whatever happens between two of its requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, op, type Watcher } from '../../../client/index.js';
import { isInvalid, textCodec } from '../../../client/values/codec.js';
import { mirror, type Step } from '../../../client/values/mirror.js';
import { errorOf } from '../../../common/api/errors.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';

/** The copy is of `a/` and `c/`. */
const KEYS = ['a/', 'b/', 'c/'].flatMap((prefix) => Array.from({ length: 8 }, (_, at) => prefix + String(at)));
const COPIED = KEYS.filter((key) => !key.startsWith('b/'));

/** Changes the keys, and remembers the copied ones at each revision. */
class Writer {
  readonly states = new Map([[1, new Map<string, string>()]]);
  revision = 1;

  constructor(
    private readonly client: Client,
    private readonly chance: Chance,
  ) {}

  async change(): Promise<void> {
    const state = new Map(this.states.get(this.revision));
    const value = `after ${this.revision}`;
    const copied = this.chance.pick(COPIED);
    const [deleted = '', ...others] = this.chance.shuffled(KEYS.filter((key) => key !== copied));
    const put = [copied, ...others.slice(0, 2)];
    state.delete(deleted);
    for (const key of put) if (COPIED.includes(key)) state.set(key, value);
    const operations = [op.delete(deleted), ...put.map((key) => op.put(key, value))];
    const { header } = await this.client.kv
      .txn()
      .then(...operations)
      .commit();
    this.revision = header.revision;
    this.states.set(this.revision, state);
  }

  /** Before one of the reader's requests. */
  async interfere(): Promise<void> {
    if (this.chance.happens(0.5)) return;
    for (let changes = this.chance.below(1, 4); changes > 0; changes--) await this.change();
    if (this.chance.happens(0.4)) await this.client.kv.compact(this.revision);
  }
}

/** A client that gets only small pages, and whose reads fail at times. It lists its watchers that are open. */
function troubled(client: Client, writer: Writer, chance: Chance, open: Set<Watcher>): Client {
  const limit_max = chance.pick([4, 4, 32]);
  let reads = 0;
  const get: Client['kv']['get'] = async (key, options) => {
    if ((options?.limit ?? 0) > limit_max) throw errorOf('AnswerTooLarge');
    assert.ok(++reads < 1_000, 'the read ends');
    if (chance.happens(0.06)) throw errorOf(chance.pick(['Timeout', 'ClusterIDMismatch']));
    await writer.interfere();
    return client.kv.get(key, options);
  };
  const watch: Client['watch'] = (...given) => {
    const watcher = client.watch(...given);
    open.add(watcher);
    return watcher.on('end', () => open.delete(watcher));
  };
  return { ...client, watch, kv: { ...client.kv, get } };
}

async function judgeSteps(steps: AsyncIterable<Step<string>>, writer: Writer): Promise<void> {
  const copy = new Map<string, string>();
  let judged = 0;
  for await (const { revision, changes } of steps) {
    for (const { key, now } of changes) {
      if (now === undefined || isInvalid(now)) copy.delete(key);
      else copy.set(key, now.value);
    }
    assert.deepEqual(copy, writer.states.get(revision), `at revision ${revision}`);
    if (++judged === 2) return;
    await writer.change();
  }
}

function checkSize(keys: number): void {
  assert.ok(keys <= COPIED.length, 'no key is counted twice');
}

for (let seed = 1; seed <= 2; seed++) {
  test(`writes, compactions and failures between its pages leave a copy whole, seed ${seed}`, async () => {
    await using cluster = await testCluster({ members: 1, seed });
    const chance = createChance(seed);
    const writer = new Writer(await cluster.client(), chance);
    // A watcher with a full buffer pauses, and loses its changes at the next compaction.
    const readers = [await cluster.client({ watchBufferBytes: 1_500 }), await cluster.client()];
    for (let copies = 0; copies < 20; copies++) {
      const open = new Set<Watcher>();
      const client = troubled(chance.pick(readers), writer, chance, open);
      const options = { key: 'a/', prefix: true, secondPrefix: 'c/', decode: textCodec.decode, checkSize };
      await cluster.until(judgeSteps(mirror(client, options), writer));
      assert.equal(open.size, 0, 'no watcher is left');
    }
  });
}

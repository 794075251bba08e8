/** `import --from-jetstream` on a model of a bucket, with history, gaps and TTLs. jetstream.test.ts has a real one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../../../cli/quoratectl/cluster/connect.js';
import type { Entry } from '../../../../cli/quoratectl/commands/transfer/entries.js';
import { jetStreamSource } from '../../../../cli/quoratectl/commands/transfer/jetstream-source.js';
import { realClock } from '../../../../server/system/clock.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import type { StreamMessage } from '../../../../transport/nats/jetstream/consumer.js';
import { LinkError } from '../../../../transport/ports/link.js';
import { forSeeds } from '../../../support/seeds.js';
import { fakeCluster } from '../fake-cluster.js';

const HOUR_MS = 3_600_000;
/** The server's time, which is years from the importer's. */
const NOW_MS = 1_000 * HOUR_MS;
const SUBJECTS = '$KV.origin.';

/** Each header, and the TTL that it gives a key. A TTL of 0 means that the key is gone. */
const HEADERS: readonly (readonly [string, (age_max_ms: number) => number])[] = [
  ['', (age_max_ms) => age_max_ms],
  ['Other: KV-Operation: DEL', (age_max_ms) => age_max_ms],
  ['Nats-TTL: 18000', () => 5 * HOUR_MS],
  ['Nats-TTL: 20h', (age_max_ms) => Math.min(age_max_ms, 20 * HOUR_MS)],
  ['Nats-TTL: never', () => Infinity],
  ['KV-Operation: DEL', () => 0],
  ['KV-Operation: PURGE', () => 0],
  ['Nats-Marker-Reason: MaxAge', () => 0],
];

interface MessageRequest {
  readonly seq?: number;
  readonly last_by_subj?: string;
}

class Bucket {
  /** The value and the time left of each key. */
  readonly expected = new Map<string, readonly [string, number]>();
  readonly #history: number;
  readonly #age_max_ms: number;
  #messages: StreamMessage[] = [];
  #sequence = 0;

  constructor(private readonly chance: Chance) {
    this.#history = chance.pick([1, 3]);
    this.#age_max_ms = chance.pick([Infinity, 10 * HOUR_MS]);
  }

  write(key: string): void {
    const [header, ttlOf] = this.chance.pick(HEADERS);
    const age_ms = this.chance.below(0, 3) * HOUR_MS;
    const sequence = ++this.#sequence;
    const subject = SUBJECTS + key;
    const headers = `NATS/1.0\r\n${header}\r\n\r\n`;
    this.#messages.push({ subject, sequence, time_ms: NOW_MS - age_ms, headers, data: Buffer.from(`v${sequence}`) });
    const dropped = this.#messages.filter((each) => each.subject === subject).at(-1 - this.#history);
    this.#messages = this.#messages.filter((each) => each !== dropped);
    const ttl_ms = ttlOf(this.#age_max_ms);
    if (ttl_ms === 0) this.expected.delete(`p/${key}`);
    else this.expected.set(`p/${key}`, [`v${sequence}`, ttl_ms - age_ms]);
  }

  /** `info` replaces fields of the stream's description. */
  connection(hasConsumer: boolean, info = {}, latest = this.latest()): Connection {
    return fakeCluster({
      requestNats: async (subject, body) => {
        const request = JSON.parse(Buffer.from(body).toString()) as MessageRequest;
        return Buffer.from(
          JSON.stringify(subject.includes('.INFO.') ? { ...this.#info(), ...info } : this.#message(request)),
        );
      },
      async *consumeLatest() {
        if (!hasConsumer) throw new LinkError('noResponders', 'no consumer');
        yield* latest;
      },
    });
  }

  latest(): StreamMessage[] {
    const bySubject = new Map(this.#messages.map((each) => [each.subject, each]));
    return this.#messages.filter((each) => bySubject.get(each.subject) === each);
  }

  #info(): object {
    const max_age = this.#age_max_ms === Infinity ? 0 : 1e6 * this.#age_max_ms;
    return {
      ts: new Date(NOW_MS).toISOString(),
      config: { max_age, max_msgs_per_subject: this.#history },
      state: { messages: this.#messages.length, last_seq: this.#sequence, num_subjects: this.latest().length },
    };
  }

  #message({ seq = Infinity, last_by_subj }: MessageRequest): object {
    const found = this.#messages.findLast(({ subject }) => subject === last_by_subj);
    const message = found ?? this.#messages.find(({ sequence }) => sequence >= seq);
    if (message === undefined) return { error: { err_code: 10037 } };
    const { subject, sequence, time_ms, headers, data } = message;
    const time = new Date(time_ms).toISOString();
    return { message: { subject, seq: sequence, time, hdrs: btoa(headers), data: data.toBase64() } };
  }
}

for (const [name, hasConsumer] of Object.entries({ consumer: true, requests: false })) {
  test(`by ${name}: each key comes once, with its last value and the time that it has left`, (t) => {
    t.mock.method(realClock, 'wall_ms', () => 50 * NOW_MS);
    return forSeeds(16, async (seed) => {
      const chance = createChance(seed);
      const bucket = new Bucket(chance);
      // The most keys take several rounds of parallel reads.
      const keys = chance.pick([1, 5, 60]);
      for (let left = chance.below(0, 3 * keys + 2); left > 0; left--) bucket.write(`k.${chance.below(0, keys)}`);
      const entries: Entry[] = [];
      const read = jetStreamSource('b', 'p/', async () => bucket.connection(hasConsumer));
      assert.deepEqual(await read((entry) => void entries.push(entry)), { doubts: [] });
      const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
      const found = new Map(entries.map(({ key, value, ttl_ms }) => [text(key), [text(value), ttl_ms ?? Infinity]]));
      assert.deepEqual(found, bucket.expected);
      assert.equal(entries.length, found.size);
    });
  });
}

test('a bucket that lags behind its source, changes, or arrives in part does not pass for complete', async () => {
  const bucket = new Bucket(createChance(1));
  for (const key of ['a', 'b']) bucket.write(key);
  const all = bucket.latest();
  const doubtsOf = async (info: object, messages = all) => {
    const read = jetStreamSource('b', '', async () => bucket.connection(true, info, messages));
    return String((await read(() => undefined)).doubts);
  };
  const upstream = { name: 'KV_a', lag: 0, active: 0 };
  assert.equal(await doubtsOf({ mirror: upstream }), '');
  assert.match(await doubtsOf({ mirror: { ...upstream, lag: 1 } }), /1 message behind/);
  assert.match(await doubtsOf({ sources: [upstream, { ...upstream, active: -1 }] }), /cannot reach its source/);
  assert.match(await doubtsOf({}, [...all, ...all]), /changed while it was read/);
  await assert.rejects(doubtsOf({}, all.slice(1)), /only 1 of its 2 keys/);
});

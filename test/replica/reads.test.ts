/** A replica's reads against the model, through outages, lost events, compactions and new copies. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Followed } from '../../actors/node/follow.js';
import { defaultWatch } from '../../common/api/default-requests.js';
import { QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { KeyValue, RangeRequest, StoreEvent } from '../../common/api/store-types.js';
import { EMPTY, fromText, toText } from '../../common/base/bytes.js';
import type { Cursor } from '../../common/fields/follow-fields.js';
import { openClusterClient } from '../../server/cluster-client/cluster-client.js';
import type { Request } from '../../transport/ports/client-api.js';
import { emptyModel, type KvModel, pairAt, step } from '../model/kv-model.js';
import { bySize } from '../size.js';
import { ALL, compare, deleteRequest, plain, putRequest, rangeRequest, txnRequest } from '../store/kv-steps.js';
import { makeRandom, oneOf, type Random } from '../store/random-operations.js';
import { edge } from './memory-replica.js';

const HELD = ['/a/', '/a/1', '/a/2', '/b/', '/b/1'];
const KEYS = [...HELD, '/a0', '/other'];
const HOW = { principal: ANONYMOUS, timeout_ms: 10_000 };
const ignore = (): void => undefined;

type Read = Request<'kv.range'> | Request<'kv.txn'>;

function randomRead(random: Random, serializable: boolean): Read {
  const range = (): RangeRequest => {
    const [key = '', range_end = ''] = oneOf(random, [
      [oneOf(random, KEYS)],
      ['/a/', '/a0'],
      ['/b/', '/b0'],
      ['/a/', '/b0'],
    ]);
    return rangeRequest(key, { range_end, serializable });
  };
  if (random(2) === 0) return { op: 'kv.range', body: range() };
  const exists = compare(oneOf(random, KEYS), 'version', oneOf(random, ['greater', 'equal']));
  return { op: 'kv.txn', body: txnRequest([exists], [{ range: range() }], [{ range: range() }]) };
}

function randomWrite(random: Random): Request {
  const key = oneOf(random, KEYS);
  if (random(4) === 0) return { op: 'kv.delete', body: deleteRequest(key) };
  return { op: 'kv.put', body: putRequest(key, String(random(1_000))) };
}

function expectedOf(model: KvModel, { op, body }: Read): unknown {
  const txn = op === 'kv.txn' ? body : txnRequest([], [{ range: body }]);
  const { decision } = step(model, { type: 'txn', txn });
  assert.ok(decision.type === 'txn');
  return op === 'kv.txn' ? decision.body : (decision.body.responses[0] as { range: unknown }).range;
}

/** A caller of `watch.follow`, which keeps a copy of the keys below /a/. A page has about two events. */
class Follower {
  readonly #pairs = new Map<string, KeyValue>();
  cursor: Cursor | null = null;

  get request(): Request {
    const ranges = [{ key: fromText('/a/'), range_end: fromText('/a0') }];
    return { op: 'watch.follow', body: { ranges, cursor: this.cursor, wait_ms: 0, max_bytes: 1_600 } };
  }

  async receive({ result: { body } }: Followed, modelAt: (revision: number) => Promise<KvModel>): Promise<void> {
    assert.ok(body.cursor_revision >= (this.cursor?.revision ?? 0), 'a follower never goes back');
    this.cursor = body.cursor;
    if (body.reset) this.#pairs.clear();
    for (const { type, kv } of body.events) {
      if (type === 'put') this.#pairs.set(kv.key.toHex(), kv);
      else this.#pairs.delete(kv.key.toHex());
    }
    if (!body.complete) return;
    const model = await modelAt(body.cursor_revision);
    for (const key of ['/a/', '/a/1', '/a/2'].map((text) => fromText(text))) {
      assert.equal(this.#pairs.get(key.toHex())?.mod_revision, pairAt(model, key, model.revision)?.mod_revision);
    }
  }
}

/** A watcher at the cluster keeps the model. */
async function openSite(t: TestContext) {
  const site = await edge(t);
  const { link, clock } = site.cluster.connect('direct');
  const direct = await openClusterClient(link, 'quorate', null, clock);
  const contents = [...emptyModel.contents];
  const changes: StoreEvent[] = [];
  const note = (event: StoreEvent): void => {
    const { kv } = event;
    const pairs = new Map<string, KeyValue>(contents.at(-1));
    if (event.type === 'put') pairs.set(kv.key.toHex(), kv);
    else pairs.delete(kv.key.toHex());
    contents[kv.mod_revision] = pairs;
    changes.push(event);
  };
  direct.watch({ ...defaultWatch({ key: ALL, range_end: ALL }), start_revision: 2 }, ANONYMOUS, {
    ...{ created: ignore, fragment: ignore, dropFragments: ignore, progress: ignore, ended: ignore },
    events: (_header, _revision, events) => events.forEach(({ event }) => note(event)),
  });
  const modelAt = async (revision: number): Promise<KvModel> => {
    await site.until(() => contents.length > revision);
    return { ...emptyModel, contents, revision };
  };
  return { ...site, direct, changes, modelAt };
}

for (let seed = 1; seed <= bySize(4, 12); seed++) {
  test(`[safety] each read shows the cluster at its revision, and is as new as promised, seed ${seed}`, async (t) => {
    const random = makeRandom(seed);
    const { faults, run, start, direct, changes, modelAt, until } = await openSite(t);
    const stale_reads_ms = seed % 4 === 0 ? 0 : 3_600_000;
    const { router, replica } = await start('following', { stale_reads_ms });
    const latest = { written: 1, shown: 1 };
    const writtenHere: { readonly revision: number; readonly lease?: bigint }[] = [];
    let lastLease = 0n;

    const write = async (request: Request): Promise<void> => {
      latest.written = (await run(direct.request(request, HOW))).header.revision;
    };
    const tryHere = (request: Request) =>
      run(
        router.request(request, HOW).then(
          (answered) => ({ ...answered, wasConnected: replica.isConnected }),
          (error: unknown) => assert.ok(error instanceof QuorateError, String(error)),
        ),
      );
    const writeHere = async (request: Request): Promise<void> => {
      const before = (await run(direct.request({ op: 'kv.range', body: rangeRequest('/') }, HOW))).header.revision;
      const revision = (await tryHere(request))?.header.revision ?? 0;
      latest.shown = Math.max(latest.shown, revision);
      if (revision > before)
        writtenHere.push({ revision, ...(request.op === 'lease.revoke' && { lease: request.body.id }) });
    };
    const checkRead = async (request: Read, serializable: boolean): Promise<void> => {
      const answered = await tryHere(request);
      if (answered === undefined || !('result' in answered)) return;
      const { revision } = answered.header;
      const model = await modelAt(revision);
      assert.deepEqual(plain(answered.result.body), plain(expectedOf(model, request)));
      if (answered.wasConnected) assert.ok(revision >= latest.shown, 'no read goes back');
      latest.shown = Math.max(latest.shown, revision);
      if (serializable) return;
      if (answered.wasConnected || stale_reads_ms === 0) assert.ok(revision >= latest.written, 'it has every write');
      // A replica knows of a lease only the keys that its copy has.
      for (const { revision: later, lease } of writtenHere.filter((each) => each.revision > revision)) {
        const isMissed = ({ kv }: StoreEvent): boolean =>
          kv.mod_revision === later &&
          HELD.includes(toText(kv.key) ?? '') &&
          (lease === undefined || pairAt(model, kv.key, revision)?.lease === lease);
        assert.ok(!changes.some(isMissed), 'even a stale read has the writes of its own site');
      }
    };
    const read = (serializable = random(2) === 0) => checkRead(randomRead(random, serializable), serializable);
    const [steady, roaming] = [new Follower(), new Follower()];
    /** One follower stays here, one gets ahead of the copy at the cluster, and one is new. */
    const checkFollowers = async (): Promise<void> => {
      const fresh = new Follower();
      do await roaming.receive((await run(direct.request(roaming.request, HOW))) as Followed, modelAt);
      while (roaming.cursor?.rest !== null || roaming.cursor.revision < latest.written);
      for (const follower of [steady, steady, roaming, fresh]) {
        const answered = await tryHere(follower.request);
        if (answered === undefined) continue;
        await follower.receive(answered as Followed, modelAt);
        const mustBeNew = follower === fresh && (answered.wasConnected || stale_reads_ms === 0);
        if (mustBeNew) assert.ok((fresh.cursor?.revision ?? 0) >= latest.written, 'a first page has every write');
      }
    };
    const cutOff = async (): Promise<void> => {
      faults.isDown = true;
      await until(() => !replica.isConnected);
    };
    /** The replica then needs a new copy. */
    const compactMeanwhile = async (): Promise<void> => {
      await cutOff();
      await write(randomWrite(random));
      for (let count = 0; count < 2; count++) await write({ op: 'kv.put', body: putRequest('/other') });
      await write({ op: 'kv.compact', body: { revision: latest.written, physical: false } });
      Object.assign(faults, { isDown: false, dropsEvents: false, delay_ms: 300 });
      await until(() => replica.status().state === 'copying');
    };
    const attach = async (): Promise<void> => {
      lastLease++;
      await write({ op: 'lease.grant', body: { id: lastLease, ttl_ms: 3_600_000 } });
      await write({ op: 'kv.put', body: putRequest(oneOf(random, HELD), EMPTY, { lease: lastLease }) });
    };
    const revoke = (): Promise<void> => writeHere({ op: 'lease.revoke', body: { id: lastLease } });
    const checkCopy = async (): Promise<void> => {
      Object.assign(faults, { isDown: false, dropsEvents: false, delay_ms: 0 });
      await until(() => replica.status().state === 'following' && replica.status().revision >= latest.written);
      for (const key of HELD) await checkRead({ op: 'kv.range', body: rangeRequest(fromText(key)) }, false);
    };
    /** Each key in each part of a transaction whose other parts the copy could answer. */
    const checkParts = async (): Promise<void> => {
      const get = (key: string) => [{ range: rangeRequest(key) }];
      for (const key of KEYS) {
        const txns = [
          txnRequest([compare(key, 'version', 'greater')], get('/a/'), get('/b/')),
          txnRequest([], get(key)),
          txnRequest([compare('/a/', 'version', 'less')], [], get(key)),
        ];
        for (const body of txns) await checkRead({ op: 'kv.txn', body }, false);
      }
    };
    const loseEvents = async (): Promise<void> => void (faults.dropsEvents = true);
    const interruptCopy = async (): Promise<void> => {
      await compactMeanwhile();
      await until(() => replica.status().new_copy?.keys !== 0);
      await compactMeanwhile();
    };
    const troubles = [loseEvents, loseEvents, compactMeanwhile, compactMeanwhile, interruptCopy];
    const writes = [() => write(randomWrite(random)), () => writeHere(randomWrite(random)), revoke];

    for (let round = 0; round < 10; round++) {
      for (const key of KEYS) await write({ op: 'kv.put', body: putRequest(key, `${round}`) });
      await attach();
      await checkCopy();
      await oneOf(random, troubles)();
      await oneOf(random, writes)();
      if (random(2) === 0) await cutOff();
      for (let reads = 0; reads < 6; reads++) await read();
      await checkFollowers();
      await checkCopy();
      await checkFollowers();
    }
    for (const key of KEYS) await write({ op: 'kv.put', body: putRequest(key) });
    await checkCopy();
    await checkParts();
  });
}

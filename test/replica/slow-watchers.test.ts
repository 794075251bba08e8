/**
 * Watch streams whose clients stop reading again and again, at a gateway and at a replica with outages. Revisions come
 * in fragments, and windows and memory are small.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ANONYMOUS } from '../../common/api/principal.js';
import { fromText } from '../../common/base/bytes.js';
import { makeTurns } from '../../common/base/time-slices.js';
import type { MergedStream } from '../../replica/nats-watches.js';
import { openClusterClient } from '../../server/cluster-client/cluster-client.js';
import { createServiceContext } from '../../transport/etcd-api/service-context.js';
import { watchService } from '../../transport/etcd-api/services/watch.js';
import { bySize } from '../size.js';
import { putRequest, txnRequest } from '../store/kv-steps.js';
import { makeRandom, oneOf } from '../store/random-operations.js';
import { setLimits } from '../support/limits.js';
import { trackingWatchers } from '../transport/etcd-api/slow-stream.js';
import { edge } from './memory-replica.js';
import { EtcdClient, lineOf, NatsClient, type WatchClient } from './watch-clients.js';

const MiB = 1024 * 1024;
/** The replica holds the first two. */
const PREFIXES = ['/a/', '/b/', '/other/'];
const TIGHT = { watch_slice_events: 2, watch_message_bytes: 300, etcd_api_revisions_held_bytes: 100 };
const CLIENTS = 3;

async function openSite(t: TestContext, place: 'gateway' | 'replica') {
  const site = await edge(t);
  const { link, clock } = site.cluster.connect('gateway');
  const gateway = await openClusterClient(link, 'quorate', null, clock);
  const written: { readonly key: Uint8Array; readonly value: Uint8Array; readonly mod_revision: number }[] = [];
  const write = async (keys: readonly string[], value_bytes: number): Promise<void> => {
    const pairs = keys.map((key) => ({ key: fromText(key), value: new Uint8Array(value_bytes) }));
    const body = txnRequest(
      [],
      pairs.map(({ key, value }) => ({ put: putRequest(key, value) })),
    );
    const { header } = await site.run(
      gateway.request({ op: 'kv.txn', body }, { principal: ANONYMOUS, timeout_ms: 5_000 }),
    );
    written.push(...pairs.map((pair) => ({ ...pair, mod_revision: header.revision })));
  };
  // A watcher of these revisions starts at the cluster, and moves to the copy.
  for (const prefix of PREFIXES) await write([prefix], 1);

  const started = place === 'replica' ? await site.start() : undefined;
  const openWatchers = new Set<object>();
  const cluster = trackingWatchers(started?.router ?? gateway, openWatchers);
  const context = createServiceContext({ cluster, clock, member: null, version: '3.6.0', message_bytes_max: 500 });
  const service = watchService(context, clock, makeTurns(clock));
  const replica = started?.replica;
  const source = replica && {
    router: cluster,
    clock,
    streams: new Set<MergedStream>(),
    header: () => replica.header(),
    isConnected: () => replica.isConnected,
    positions: () => replica.positions,
  };
  const connect = (prefersNats: boolean): WatchClient =>
    prefersNats && source !== undefined ? new NatsClient(source, 1_000) : new EtcdClient(service);

  /** Once the client reads, all of its requests are answered, and its watchers get every event. */
  const checkComplete = async (client: WatchClient): Promise<void> => {
    const watchers = [...client.watchers.values()];
    const eventsOf = ({ prefix, start_revision }: (typeof watchers)[number]) =>
      written.filter((pair) => pair.mod_revision >= start_revision && lineOf(pair).includes(prefix)).map(lineOf);
    const isServed = (watcher: (typeof watchers)[number]): boolean =>
      watcher.isCancelSent
        ? watcher.state === 'canceled'
        : watcher.state === 'created' && watcher.events.length >= eventsOf(watcher).length;
    const isDone = (): boolean => !client.stream.isOpen || (!client.awaitsProgress && watchers.every(isServed));
    await site.cluster.until(isDone, 60_000);
    assert.deepEqual(client.faults, []);
    assert.match(client.stream.status ?? '', /^$|the client stopped reading/);
    for (const watcher of watchers) assert.deepEqual(watcher.events, eventsOf(watcher).slice(0, watcher.events.length));
    assert.ok(
      isDone(),
      `progress, or these watchers, stay unserved: ${JSON.stringify(watchers.filter((each) => !isServed(each)))}`,
    );
  };
  return { ...site, replica, source, written, write, connect, checkComplete, openWatchers };
}

for (let seed = 1; seed <= bySize(6, 24); seed++) {
  const place = seed % 3 === 0 ? 'gateway' : 'replica';
  test(`[safety] at a ${place}, each watcher gets each event once, and none stays open, seed ${seed}`, async (t) => {
    setLimits(t, { ...TIGHT, watch_window_bytes_max: 4_000 });
    const random = makeRandom(seed);
    const site = await openSite(t, place);
    const { cluster, faults, replica, written } = site;
    const clients = Array.from({ length: CLIENTS }, (_, at) => site.connect(at === 0));
    const all = [...clients];
    let lastId = 0;

    const leaveSoon = async ({ stream }: WatchClient): Promise<void> => {
      stream.isReading = false;
      await cluster.advance(50);
      stream.close();
    };
    let isLossy = false;
    Object.defineProperty(faults, 'dropsEvents', { get: () => isLossy && random(10) === 0 });

    const act = async (): Promise<void> => {
      const at = random(CLIENTS);
      if (clients[at]?.stream.isOpen === false) all.push((clients[at] = site.connect(at === 0)));
      const client = clients[at] ?? assert.fail();
      const action = random(24);
      if (action < 8) {
        const prefix = oneOf(random, PREFIXES);
        const count = oneOf(random, [1, 1, 5, 12]);
        await site.write(
          Array.from({ length: count }, (_, n) => `${prefix}${n}`),
          random(300),
        );
        if (random(4) === 0) await leaveSoon(client);
      } else if (action < 13) {
        // A replica that is cut off refuses the watchers that it would pass on.
        if (replica?.isConnected === false) return;
        const next = (written.at(-1)?.mod_revision ?? 0) + 1;
        const start_revision = oneOf(random, [next, next, Math.max(2, next - 3), 2]);
        client.create({ id: ++lastId, prefix: oneOf(random, PREFIXES), start_revision, fragment: random(2) === 0 });
        if (random(4) > 0) return;
        client.cancel(lastId);
        if (random(2) === 0) client.stream.close();
      } else if (action < 15) {
        if (random(2) === 0) client.requestProgress();
        for (const { id } of client.live.slice(random(client.live.length + 1))) client.cancel(id);
      } else if (action < 16) client.requestProgress();
      else if (action < 18) client.stream.isReading = false;
      else if (action < 20) client.readAgain();
      else if (action < 21) client.stream.close();
      else if (action < 23) Object.assign(faults, { isDown: random(3) === 0, delay_ms: 20 * random(3) });
      else site.directory.engines.beforeWrite = random(2) === 0 ? () => Promise.reject(new Error('no space')) : null;
      // Without a watcher, progress takes a read at the cluster, which a replica may fail to reach.
      if (replica !== undefined && client.live.length === 0) client.awaitsProgress = false;
      await cluster.advance(oneOf(random, [0, 0, 0, 10, 30, 300, 1_500]));
    };

    for (let round = 0; round < 4; round++) {
      isLossy = round % 2 === 1;
      for (let count = 0; count < 25; count++) await act();
      isLossy = false;
      faults.isDown = false;
      site.directory.engines.beforeWrite = null;
      for (const client of clients) client.readAgain();
      // A watcher reports no progress before its first revision.
      await site.write(['/unwatched'], 1);
      await site.until(() => replica === undefined || replica.status().revision === written.at(-1)?.mod_revision);
      for (const client of all) await site.checkComplete(client);
    }
    for (const client of clients) client.stream.close();
    await cluster.advance(2_000);
    assert.deepEqual(
      [site.openWatchers.size, replica?.status().watchers ?? 0, site.source?.streams.size ?? 0],
      [0, 0, 0],
    );
  });
}

test('a client of the etcd API that stops reading is held back each time, and then gets everything', async (t) => {
  const site = await openSite(t, 'gateway');
  const client = site.connect(false);
  client.create({ id: 1, prefix: '/a/', start_revision: 2, fragment: false });
  for (let round = 0; round < 3; round++) {
    client.stream.isReading = false;
    for (let count = 0; count < 8; count++) {
      await site.write(['/a/large'], MiB);
      await site.cluster.advance(100);
    }
    assert.ok(client.unread_bytes <= 6 * MiB, `round ${round}: ${client.unread_bytes} bytes`);
    client.readAgain();
    await site.checkComplete(client);
  }
  await site.write(['/a/small'], 1);
  await site.write(['/a/small'], 2);
  await site.checkComplete(client);
});

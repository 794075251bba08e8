/** What shared partitions and a semaphore cost in log entries, requests and watches, among 64 participants. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../../client/connection/wait.js';
import {
  type Client,
  createSemaphore,
  openSession,
  type OwnedPartition,
  sharePartitions,
} from '../../../../client/index.js';
import { follow } from '../../client-of.js';
import { numbers, startCrowd } from '../crowd.js';
import { untilAborted } from './fleet.js';
import { clockOf } from '../../../../client/hidden.js';

const PARTITIONS = 1_024;
const WORKERS = 64;
const SHARE = PARTITIONS / WORKERS;

test('64 workers share 1,024 partitions, and a join or a leave costs two entries a move at most', async (t) => {
  const { client, clients, run, entriesOf } = await startCrowd(t, WORKERS);
  let watches = 0;
  for (const each of clients) {
    const watch = each.watch.bind(each);
    t.mock.method(each, 'watch', (...given: Parameters<typeof watch>) => {
      watches++;
      return watch(...given).on('end', () => watches--);
    });
  }
  const running = new Set<number>();
  let starts = 0;
  const work = async (owned: OwnedPartition<number>): Promise<void> => {
    starts++;
    running.add(owned.partition);
    await untilAborted(owned);
    running.delete(owned.partition);
  };
  const start = (each: Client, signal?: AbortSignal) =>
    follow(sharePartitions(each, 'p', PARTITIONS, work, { signal }));
  /** Makes the change, and lets the time pass. */
  const costOf = async (what: string, time_ms: number, change: () => unknown) => {
    const before = starts;
    const entries = await entriesOf(async () => {
      change();
      await pause(clockOf(client), time_ms);
    });
    assert.equal(running.size, PARTITIONS);
    t.diagnostic(`${what}: ${starts - before} starts, ${entries} entries`);
    return { moves: starts - before, entries };
  };

  const cold = await costOf('a start of all', 2_000, () => clients.slice(1).map((each) => start(each)));
  assert.ok(cold.entries <= 2 * WORKERS + 2 * cold.moves && cold.moves <= 1.5 * PARTITIONS);
  const stop = new AbortController();
  const join = await costOf('a join', 1_000, () => start(clients[0] as Client, stop.signal));
  assert.ok(join.moves === SHARE && join.entries <= 2 + 2 * SHARE);
  assert.deepEqual(await costOf('no change', 20_000, () => undefined), { moves: 0, entries: 0 });
  assert.equal((await run(client.lease.list())).leases.length, WORKERS);
  assert.equal(watches, WORKERS);
  const leave = await costOf('a leave', 1_000, () => stop.abort());
  assert.ok(leave.moves === SHARE && leave.entries <= 2 + 2 * SHARE);
});

test('a permit of a semaphore costs two entries and a few reads, however long the queue is', async (t) => {
  const { clients, run, entriesOf } = await startCrowd(t, WORKERS);
  const sessions = await run(Promise.all(clients.map((each) => openSession(each))));
  const txns = clients.map(({ kv }) => t.mock.method(kv, 'txn'));
  const rounds = numbers(3);
  const takeTurns = sessions.map((session, n) => async () => {
    for (const round of rounds) {
      const held = await createSemaphore(session, 's', 4).acquire();
      await pause(clockOf(session.client), 20 + ((n * 7 + round) % 30));
      await held.release();
    }
  });
  const entries = await entriesOf(() => Promise.all(takeTurns.map((each) => each())));
  const permits = WORKERS * rounds.length;
  const reads = txns.reduce((sum, { mock }) => sum + mock.callCount(), 0) - entries;
  t.diagnostic(`${entries / permits} entries and ${(reads / permits).toFixed(1)} reads`);
  assert.ok(entries <= 2 * permits && reads <= 4 * permits);
});

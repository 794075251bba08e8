/** `sharePartitions` in a test cluster: moves, functions that misbehave, stops, and limits of the cluster. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { createClient, openConnection } from '../../../../client/client.js';
import {
  type Client,
  exclusively,
  LockLostError,
  type OwnedPartition,
  sharePartitions,
} from '../../../../client/index.js';
import { listLocks } from '../../../../client/recipes/locks/list-locks.js';
import { fromText } from '../../../../common/base/bytes.js';
import { lockTable } from '../../../../common/listings/locks.js';
import { startMemoryCluster } from '../../../../test-kit/testing/memory-cluster.js';
import { enableAuthWithRoot } from '../../../support/root-user.js';
import { follow } from '../../client-of.js';
import { Fleet, type Run, TTL_MS, untilAborted } from './fleet.js';

async function start(t: TestContext) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  return { cluster, fleet: new Fleet(cluster), admin: await cluster.client() };
}

const keysOf = async (client: Client) => (await client.text.list('jobs/')).entries.map(({ key }) => key);
const leasesOf = async (client: Client) => (await client.lease.list()).leases;

/** The function for `partition` ignores its signal until `finish` is called. */
function stuckAt(partition: number) {
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  return { finish, work: (run: Run) => (run.partition === partition ? finished : untilAborted(run)) };
}

test('a join and a leave restart only the partitions that move, and the last worker leaves nothing', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const [a, b, c] = [await fleet.join(10), await fleet.join(10), await fleet.join(10)];
  assert.deepEqual([fleet.sharesOf(a, b, c), fleet.runs.length], [[4, 3, 3], 10 + 5 + 3]);
  assert.match(String(fleet.runs[9]?.signal.reason), /partition 9 of jobs moves to another worker/);
  a.stop.abort();
  await cluster.settle();
  assert.deepEqual([fleet.sharesOf(a, b, c), fleet.runs.length], [[0, 5, 5], 18 + 4]);
  b.stop.abort();
  await Promise.all([b.client.close(), c.client.close()]);
  await cluster.settle();
  assert.deepEqual([a.call?.state, b.call?.state], ['ok', 'ok']);
  assert.equal(c.call?.error?.message, 'quorate: the client is closed');
  assert.deepEqual([await keysOf(admin), await leasesOf(admin), a.errors, c.errors], [[], [], [], []]);
});

test('[safety] a function that ignores its signal holds up only its partition, and is reported once', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const { work, finish } = stuckAt(3);
  const a = await fleet.join(4, { work });
  const b = await fleet.join(4);
  await cluster.advance(3 * TTL_MS);
  assert.deepEqual([fleet.partitionsOf(a), fleet.partitionsOf(b)], [[0, 1], [2]]);
  assert.deepEqual(
    a.errors.map(({ partition }) => partition),
    [3],
  );
  assert.match(a.errors[0]?.message ?? '', /partition 3 of jobs still runs 2000 ms after its signal aborted/);
  a.stop.abort();
  await cluster.advance(3 * TTL_MS);
  assert.deepEqual([fleet.partitionsOf(b), a.call?.state], [[0, 1, 2], 'open']);
  const stuck = fleet.runs[3] as Run;
  const isOwner = async () => (await admin.kv.txn().if(stuck.isOwner()).commit()).succeeded;
  assert.equal(await isOwner(), true);
  finish();
  await cluster.settle();
  assert.deepEqual([fleet.partitionsOf(b), a.call?.state, await isOwner()], [[0, 1, 2, 3], 'ok', false]);
});

test('[safety] close() passes on only the partitions whose functions have returned', async (t) => {
  const { cluster, fleet } = await start(t);
  const a = await fleet.join(4, { work: stuckAt(0).work });
  const b = await fleet.join(4);
  await a.client.close();
  assert.deepEqual(fleet.partitionsOf(b), [1, 2, 3]);
  await cluster.advance(TTL_MS);
  assert.deepEqual(fleet.partitionsOf(b), [0, 1, 2, 3]);
});

test('[safety] after a revocation the worker joins again, but never runs one partition twice at a time', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const { work, finish } = stuckAt(1);
  const a = await fleet.join(3, { work });
  const [lease = 0n] = await leasesOf(admin);
  await admin.lease.revoke(lease);
  await cluster.settle();
  assert.ok(fleet.runs.every(({ signal }) => signal.reason instanceof LockLostError));
  await cluster.advance(TTL_MS);
  assert.deepEqual([fleet.partitionsOf(a), a.errors.length], [[0, 2], 1]);
  finish();
  await cluster.settle();
  assert.deepEqual(
    fleet.runs.slice(3).map(({ partition }) => partition),
    [0, 2, 1],
  );
});

test('a function that throws or returns runs again after a second, with the same token and no write', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const work = (run: Run) => {
    if (run.partition === 'throws') throw new Error('no');
    return run.partition === 'returns' || untilAborted(run);
  };
  const a = await fleet.join(['returns', 'runs', 'throws'], { work });
  const { revision } = (await admin.kv.get('x')).header;
  await cluster.advance(2_500);
  const again = ['returns', 'throws'];
  assert.deepEqual(
    fleet.runs
      .map(({ partition }) => partition)
      .slice(3)
      .sort(),
    [...again, ...again].sort(),
  );
  assert.deepEqual(a.errors, Array(3).fill({ message: 'no', partition: 'throws' }));
  assert.deepEqual(new Set(fleet.runs.map(({ fencingToken }) => fencingToken)), new Set([revision]));
  assert.ok(fleet.runs.every(({ signal, hasReturned }) => signal.aborted === hasReturned));
  assert.equal((await admin.kv.get('x')).header.revision, revision);
});

test('an error of the abort is not reported, but another is; and an onError that throws ends the call', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const work = async (run: Run) => {
    await untilAborted(run);
    if (run.partition === 1) throw new Error('the flush failed');
    await admin.kv.get('x', { signal: run.signal });
  };
  const a = await fleet.join(2, { work });
  a.stop.abort();
  await cluster.settle();
  assert.deepEqual([a.call?.state, a.errors], ['ok', [{ message: 'the flush failed', partition: 1 }]]);
  const failure = new Error('fatal');
  const b = await fleet.join(2, {
    work: () => Promise.reject(failure),
    onError: (error) => Promise.reject(error as Error),
  });
  assert.match(b.call?.error?.message ?? '', /fatal/);
  assert.deepEqual(await keysOf(admin), []);
});

test('the partitions of a killed worker start within the TTL, with higher tokens', async (t) => {
  const { cluster, fleet } = await start(t);
  const [a, b] = [await fleet.join(4), await fleet.join(4)];
  const tokens = fleet.runs.map(({ fencingToken }) => fencingToken);
  await cluster.advance(500);
  fleet.kill(b);
  await cluster.advance(TTL_MS);
  assert.deepEqual([fleet.partitionsOf(a), fleet.runs.length], [[0, 1, 2, 3], 8]);
  assert.ok(fleet.runs.slice(6).every(({ fencingToken }) => fencingToken > Math.max(...tokens)));
});

test('a late renewal stops the functions, and they resume with their keys if the lease has survived', async (t) => {
  const { cluster, fleet } = await start(t);
  const [a] = [await fleet.join(4), await fleet.join(4)];
  const before = fleet.active.filter(({ worker }) => worker === a);
  cluster.pause(a.client);
  await cluster.advance(0.7 * TTL_MS);
  assert.ok(before.every(({ signal }) => signal.reason instanceof LockLostError));
  cluster.resume(a.client);
  await cluster.advance(TTL_MS);
  const held = ({ worker, partition, fencingToken }: Run) => [worker === a, partition, fencingToken];
  assert.deepEqual(fleet.runs.slice(6).map(held), before.map(held));
});

test('after an outage that outlasts the TTL, work resumes before the old leases expire', async (t) => {
  const { cluster, fleet } = await start(t);
  const workers = [await fleet.join(4, { ttlMs: 60_000 }), await fleet.join(4, { ttlMs: 60_000 })];
  cluster.kill('n1');
  await cluster.advance('70s');
  assert.equal(fleet.active.length, 0);
  cluster.heal();
  await cluster.until(() => fleet.sharesOf(...workers).join() === '2,2', { within: '20s' });
});

test('during a deploy with another list, each partition runs at a worker that lists it', async (t) => {
  const { cluster, fleet } = await start(t);
  const old = await fleet.join(['a', 'a/b', 'dropped', 'é %2F']);
  const next = await fleet.join(['é %2F', 'added', 'a/b', 'a']);
  const all = () => fleet.active.map(({ partition }) => partition).sort();
  assert.deepEqual(all(), ['a', 'a/b', 'added', 'dropped', 'é %2F']);
  assert.ok(fleet.partitionsOf(old).includes('dropped') && fleet.partitionsOf(next).includes('added'));
  assert.deepEqual(fleet.sharesOf(old, next), [3, 2]);
  old.stop.abort();
  await cluster.settle();
  assert.deepEqual(all(), ['a', 'a/b', 'added', 'é %2F']);
});

test('keys that others put, change or delete stop no more than their partition', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  await admin.kv.put('jobs/partition-worker-1', '{"partitions":3}');
  await admin.kv.put('jobs/partition/stray', '');
  const a = await exclusively(admin, 'jobs/partition/1', async () => {
    const worker = await fleet.join(3);
    assert.deepEqual(fleet.partitionsOf(worker), [0, 2]);
    return worker;
  });
  await cluster.settle();
  await admin.kv.delete('jobs/partition/0/', { prefix: true });
  await cluster.settle();
  assert.deepEqual(
    fleet.runs.map(({ partition }) => partition),
    [0, 2, 1, 0],
  );
  await admin.kv.delete('jobs/', { prefix: true });
  await cluster.settle();
  assert.deepEqual([fleet.partitionsOf(a), fleet.runs.length], [[0, 1, 2], 7]);
});

test('a claim that has lost its lease is reported once, and its owner keeps it', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  const a = await fleet.join(2);
  await admin.kv.put('jobs/partition/1/cursor', '');
  for (const { key } of (await admin.kv.get('jobs/partition/', { prefix: true })).kvs) await admin.kv.put(key, '');
  const b = await fleet.join(2);
  assert.deepEqual([fleet.sharesOf(a, b), a.errors.length, b.errors], [[2, 0], 1, a.errors]);
  assert.match(a.errors[0]?.message ?? '', /the key "jobs\/partition\/0\/\w+" looks like a claim, but has no lease/);
  await admin.kv.delete('jobs/partition/1/', { prefix: true });
  await cluster.settle();
  assert.deepEqual(fleet.sharesOf(a, b), [1, 1]);
});

test('a permission for the name suffices, also in a namespace, and without one the call rejects', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  await admin.auth.roleAdd('app');
  await admin.auth.roleGrantPermission('app', 'app/jobs/', 'readwrite', { prefix: true });
  await admin.auth.userAdd('app', 'secret');
  await admin.auth.userGrantRole('app', 'app');
  await enableAuthWithRoot(admin.auth, 'secret');
  const client = await cluster.client({ username: 'app', userPassword: 'secret' });
  const a = await fleet.join(4, { client: client.namespace('app/') });
  const b = await fleet.join(4, { client: client.namespace('app/') });
  const outside = await fleet.join(4, { client });
  assert.deepEqual([fleet.sharesOf(a, b), outside.call?.error?.code], [[2, 2], 'PermissionDenied']);
});

test('a worker reads no keys but its own, and needs no permission for others', async (t) => {
  const { cluster, fleet, admin } = await start(t);
  await admin.auth.roleAdd('app');
  for (const prefix of ['jobs/partition/', 'jobs/partition-worker-']) {
    await admin.auth.roleGrantPermission('app', prefix, 'readwrite', { prefix: true });
  }
  await admin.auth.userAdd('app', 'secret');
  await admin.auth.userGrantRole('app', 'app');
  await enableAuthWithRoot(admin.auth, 'secret');
  const client = await cluster.client({ username: 'app', userPassword: 'secret' });
  const [a, b] = [await fleet.join(4, { client }), await fleet.join(4, { client })];
  assert.deepEqual([fleet.sharesOf(a, b), a.errors, b.errors], [[2, 2], [], []]);
});

test('a worker whose list would be too large without its hung partition runs the others', async (t) => {
  const cluster = await startMemoryCluster({ members: 1, seed: 1, settings: { request_bytes_max: 1_024 } });
  t.after(() => cluster.close());
  const { link, clock, random } = cluster.connect('app');
  const client = createClient(await openConnection({ clock, random }, () => Promise.resolve(link)));
  let starts = 0;
  const work = (owned: OwnedPartition) => {
    starts++;
    return owned.partition === 0 ? new Promise(() => undefined) : untilAborted(owned);
  };
  const call = follow(sharePartitions(client, 'jobs', 200, work, { onError: () => undefined }));
  await cluster.advance(100);
  follow(leasesOf(client).then(([lease = 0n]) => client.lease.revoke(lease)));
  await cluster.advance(TTL_MS);
  assert.deepEqual([call.state, starts], ['open', 200 + 199]);
});

test('claims fit a cluster with low limits, and are listed as locks with their owner', async (t) => {
  const settings = { txn_ops_max: 16, request_bytes_max: 2_048 };
  const cluster = await startMemoryCluster({ members: 1, seed: 1, settings });
  t.after(() => cluster.close());
  const { link, clock, random } = cluster.connect('app');
  const connection = await openConnection({ clock, random }, () => Promise.resolve(link));
  const name = 'n'.repeat(100);
  follow(sharePartitions(createClient(connection), name, 100, untilAborted));
  await cluster.advance(100);
  const listing = listLocks(connection, fromText(name));
  await cluster.advance(100);
  const { rows } = lockTable(await listing);
  assert.equal(rows.length, 100);
  assert.deepEqual(rows[0]?.slice(0, 2), [`${name}/partition/0`, 'lock']);
  assert.ok(rows.every((row) => row[2]?.endsWith(`(pid ${process.pid})`)));
});

test('bad arguments are rejected before any request', async (t) => {
  const { admin } = await start(t);
  const mistakes: readonly (readonly [unknown, RegExp])[] = [
    [0, /given 0 partitions; it takes a whole number from 1 to 16384/],
    [1.5, /given 1.5 partitions/],
    [16_385, /given 16385 partitions/],
    ['8', /given a string as its partitions; it takes a number or a list of names/],
    [[1], /given a number as a partition's name/],
    [[''], /the partition ""; a name must not be empty/],
    [['\ud800'], /valid Unicode/],
    [['a', 'a'], /the partition "a" twice/],
  ];
  for (const [partitions, message] of mistakes) {
    await assert.rejects(sharePartitions(admin, 'jobs', partitions as number, untilAborted), {
      code: 'InvalidArgument',
      message,
    });
  }
  await assert.rejects(sharePartitions(admin, 'jobs\ud800', 1, untilAborted), /valid Unicode/);
  await assert.rejects(sharePartitions(admin, 'jobs', 1, undefined as never), /the callback of sharePartitions/);
  await sharePartitions(admin, 'jobs', 1, untilAborted, { signal: AbortSignal.abort() });
  assert.deepEqual(await leasesOf(admin), []);
});

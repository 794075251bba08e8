/** Every result of the client and its recipes, and each part of one, survives `JSON.stringify`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { z } from 'zod';
import * as quorate from '../../../client/index.js';
import { type Client, op } from '../../../client/index.js';
import { bytesAsJson, toText } from '../../../common/base/bytes.js';
import { print } from '../../../transport/wire/values.js';

const BINARY = new Uint8Array([0xff, 0]);
const encodeBytes = (_: string, value: unknown): unknown => (value instanceof Uint8Array ? bytesAsJson(value) : value);
const parsed = (value: unknown): unknown => JSON.parse(JSON.stringify(value, encodeBytes));

/** Checks the result, and each object and array in it, against the JSON that a node would send for the same data. */
function checkJson(result: unknown, path: string): void {
  if (typeof result !== 'object' || result === null || ArrayBuffer.isView(result)) return;
  if (result instanceof Error) return assert.doesNotThrow(() => JSON.stringify(result), path);
  if (!JSON.stringify(result).includes('"QuorateError"'))
    assert.equal(JSON.stringify(result, encodeBytes), toText(print(structuredClone(result) as never, 'json')), path);
  for (const [name, part] of Object.entries(result)) checkJson(part, `${path}.${name}`);
}

async function first<T>(iterable: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of iterable) return item;
  return undefined;
}

type Group = 'kv' | 'text' | 'lease' | 'cluster' | 'maintenance' | 'auth';

/** A call of each method. A method that is added to the client fails the compilation and the test until it is here. */
type Calls = { readonly [G in Group]: Readonly<Record<keyof Client[G], () => unknown>> };

/** `k` has a lease, and had other bytes at revision `before`. */
function callsOf(client: Client, id: bigint, before: number): Calls {
  const { kv, text, lease, cluster, maintenance, auth } = client;
  const watch = { prefix: true, prevKv: true, startRevision: before };
  const ops = [op.put('t', BINARY, { ttlMs: 60_000, prevKv: true }), op.get('k'), op.delete('none', { prevKv: true })];
  return {
    kv: {
      get: () => kv.get('k', { prefix: true }),
      put: async () => [await kv.put('p', 'v'), await kv.put('p', 'v', { ttlMs: 60_000, prevKv: true })],
      delete: () => kv.delete('p', { prevKv: true }),
      txn: () => kv.txn().then(op.txn([], ops), op.get('k')).commit(),
      history: () => kv.history('k'),
      diff: () => kv.diff('k', { from: before }),
      undo: async () => [await kv.undo('t', { to: before }), await kv.undo('none', { to: before })],
      revisionAt: () => assert.rejects(kv.revisionAt('1s ago'), /archive/),
      compact: () => kv.compact(1).catch((error: unknown) => error),
    },
    text: {
      put: () => text.put('k2', 'v', { ttlMs: 60_000 }),
      compareAndSet: () => text.compareAndSet('k3', 0, 'v', { ttlMs: 60_000 }),
      get: () => text.get('k').catch((error: unknown) => error),
      entry: () => text.entry('k2'),
      list: () => text.list('k', { limit: 2 }),
      watch: async () => [await first(text.watch('k2', watch)), await first(text.watch('k', watch))],
      delete: () => text.delete('k3', { prevKv: true }),
    },
    lease: {
      grant: () => lease.grant(60_000),
      keepAliveOnce: () => lease.keepAliveOnce(id),
      keepAlive: () => new Promise((resolve) => lease.keepAlive(id).onRenewed(resolve)),
      timeToLive: () => lease.timeToLive(id, { keys: true }),
      list: () => lease.list(),
      revoke: async () => lease.revoke((await lease.grant(60_000)).id),
    },
    maintenance: {
      status: async () => Promise.all(['n1', 'n2', 'n3'].map((name) => maintenance.status(name))),
      hashKv: () => maintenance.hashKv(),
      usage: () => maintenance.usage('n1'),
      defragment: () => maintenance.defragment('n1'),
      moveLeader: () => maintenance.moveLeader('n1'),
      snapshot: () => maintenance.snapshot().then(parsed, (error: unknown) => error),
    },
    cluster: {
      memberList: () => cluster.memberList(),
      memberUpdate: () => cluster.memberUpdate('n1', ['http://n1:2380']),
      memberAdd: () => cluster.memberAdd({ name: 'n4', isLearner: true }),
      memberPromote: () => cluster.memberPromote('n4').catch((error: unknown) => error),
      memberRemove: () => cluster.memberRemove('n4'),
      memberReplace: async () => cluster.memberReplace('n3').catch((error: unknown) => error),
    },
    auth: {
      userAdd: () => auth.userAdd('anna', '', { noPassword: true }),
      roleAdd: () => auth.roleAdd('reader'),
      roleGrantPermission: () => auth.roleGrantPermission('reader', BINARY, 'read'),
      userGrantRole: () => auth.userGrantRole('anna', 'reader'),
      userGet: () => auth.userGet('anna'),
      userList: () => auth.userList(),
      roleGet: () => auth.roleGet('reader'),
      roleList: () => auth.roleList(),
      status: () => auth.status(),
      userChangePassword: () => auth.userChangePassword('nobody', 'secret').catch((error: unknown) => error),
      authenticate: () => auth.authenticate('anna', '').catch((error: unknown) => error),
      enable: () => auth.enable().catch((error: unknown) => error),
      disable: () => auth.disable(),
      userRevokeRole: () => auth.userRevokeRole('anna', 'reader'),
      roleRevokePermission: () => auth.roleRevokePermission('reader', BINARY),
      roleDelete: () => auth.roleDelete('reader'),
      userDelete: () => auth.userDelete('anna'),
    },
  };
}

for (const prefix of ['', 'space/']) {
  test(`each method's result comes out as over NATS, with the namespace "${prefix}"`, async () => {
    await using cluster = await testCluster({ seed: 1 });
    const whole = await cluster.client();
    const client = prefix === '' ? whole : whole.namespace(prefix);
    const { id } = await client.lease.grant(600_000);
    const before = (await client.kv.put('k', new Uint8Array([0xfe, 1]))).header.revision;
    await client.kv.put('k', BINARY, { lease: id });
    const calls = callsOf(client, id, before);
    assert.deepEqual(Object.keys(client).sort(), [...Object.keys(calls), 'close', 'json', 'namespace', 'watch'].sort());
    for (const [group, methods] of Object.entries(calls)) {
      assert.deepEqual(Object.keys(methods).sort(), Object.keys(client[group as Group]).sort());
      for (const [name, call] of Object.entries<() => unknown>(methods)) checkJson(await call(), `${group}.${name}`);
    }
    const watcher = client.watch('k', { prevKv: true, startRevision: before });
    checkJson([await watcher.created, await cluster.until(first(watcher))], 'watch');
    checkJson((await quorate.planUndo(client, 'k', { to: before, prefix: true })).steps, 'planUndo');
  });
}

test("the recipes' results and handles survive", async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const session = await quorate.openSession(client);
  const election = quorate.createElection(session, 'election');
  await election.campaign(BINARY);
  const config = await quorate.openConfig(client, 'config', z.number(), { initial: 1 });
  const view = await quorate.openView(client, 'election/', { as: 'bytes' });
  const changes = new Promise((resolve) => view.onChange(resolve));
  const results = {
    proclaim: await election.proclaim(BINARY),
    changes: await cluster.until(changes),
    leader: await election.leader(),
    observe: await first(election.observe()),
    save: await config.save(2),
    transact: await quorate.transact(client, (stm) => stm.get(election.key ?? '')),
  };
  checkJson(results, 'results');
  assert.deepEqual(parsed(view), { [election.key ?? '']: { base64: '/wA=' } });
  const handles = [session, client.lease.keepAlive(session.lease), election, config, client.watch('k')];
  const [ofSession, ofKeepAlive] = parsed(handles) as { lease?: string; id?: string }[];
  assert.deepEqual([ofSession?.lease, ofKeepAlive?.id], [`${session.lease}`, `${session.lease}`]);
});

test('a bigint from a schema or from failed work does not break an entry or an error', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await client.json().put('n/large', { n: '7' });
  await client.json().put('n/small', { n: '3' });
  const { entries, invalid } = await client.json(z.object({ n: z.coerce.bigint().min(5n) })).list('n/');
  assert.match(JSON.stringify(entries), /"value":\{"n":"7"\}/);
  assert.match(JSON.stringify(invalid), /"minimum":"5"/);

  const thrown = Object.assign(new Error('failed'), { lease: 1n });
  const work = async (): Promise<void> => {
    await client.kv.delete('job/', { prefix: true });
    await cluster.settle();
    throw thrown;
  };
  const lost = (await quorate.exclusively(client, 'job', work).catch((error: unknown) => error)) as Error;
  assert.equal(lost.cause, thrown);
  assert.match(JSON.stringify(lost), /"code":"Aborted"/);
});

test("a program's replacer gets keys and values as bytes", async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await client.kv.put('k', 'v');
  const asBase64 = (_: string, value: unknown): unknown =>
    value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value;
  const text = JSON.stringify(await client.kv.get('k'), asBase64);
  assert.match(text, /"key":"aw==".*"value":"dg=="/);
});

test('results are still equal to plain objects, and no global prototype has changed', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const put = await client.text.put('k', 'v');
  const revisions = { createRevision: 2, modRevision: 2, version: 1 };
  assert.deepStrictEqual(await client.text.entry('k'), { key: 'k', value: 'v', ...revisions, lease: 0n });
  assert.deepStrictEqual(put, structuredClone(put));
  assert.deepStrictEqual((await client.lease.list()).leases, []);
  assert.deepEqual(parsed({ ...put }), parsed(put));
  for (const value of [1n, {}, [], BINARY]) assert.equal('toJSON' in Object(value), false);
});

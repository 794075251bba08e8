/** Locks and elections as a program in any language uses them: two requests to the services, on real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headers } from 'nats';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

interface Reply {
  readonly header?: { readonly revision: number };
  readonly error?: { readonly code: string; readonly message: string };
  readonly key?: string;
  readonly rev?: number;
  readonly lease?: string;
  readonly leader?: { readonly name: string; readonly key: string; readonly rev: number; readonly lease: string };
  readonly kv?: { readonly value: string };
}

// The follower is paused for a moment, and the leader goes on leading.
const cluster = await withCluster({ nodes: 2, steadyLeader: true });
const client = await cluster.connect({ timeoutMs: 20_000 });
const nats = await cluster.connectNats();

async function ask(op: string, body: unknown, timeout_ms = 10_000): Promise<Reply> {
  const given = headers();
  given.set('Quorate-Timeout-Ms', String(timeout_ms));
  const options = { timeout: timeout_ms + 5_000, headers: given };
  const answer = await nats.request(`${cluster.clusterName}.${op}`, JSON.stringify(body), options);
  return JSON.parse(new TextDecoder().decode(answer.data)) as Reply;
}

test('a lock goes to one after the other, in order, each with a greater fencing token', async () => {
  const first = await ask('lock.lock', { name: 'a' });
  const second = ask('lock.lock', { name: 'a' });
  await ask('lock.unlock', { key: first.key });
  const { rev, key } = await second;
  assert.ok((rev ?? 0) > (first.rev ?? 0));
  await ask('lock.unlock', { key });
});

test('a contender that waits too long gets an error, and leaves no key behind', async () => {
  const holder = await ask('lock.lock', { name: 'b' });
  const { error } = await ask('lock.lock', { name: 'b' }, 300);
  assert.equal(error?.message, 'etcdserver: context deadline exceeded');
  const { kvs } = await client.kv.get('b/', { prefix: true, keysOnly: true });
  assert.deepEqual(
    kvs.map((kv) => Buffer.from(kv.key).toString()),
    [holder.key],
  );
});

test('a contender committed too late leaves no key behind either, though it enters later', async () => {
  const { leader } = await client.maintenance.status();
  const { members } = await client.cluster.memberList();
  const follower = members.find(({ id }) => id !== leader)?.name ?? '';
  await cluster.kill(follower, 'SIGSTOP');
  const contending = ask('lock.lock', { name: 'f' }, 100);
  // Sent later and given up later: by then that of the lock is over.
  const { error: late } = await ask('kv.put', { key: 'f' }, 200);
  await cluster.kill(follower, 'SIGCONT');
  assert.match(late?.message ?? '', /timed out|deadline/);
  assert.notEqual((await contending).error, undefined);
  const { count } = await client.kv.get('f/', { prefix: true, countOnly: true });
  assert.equal(count, 0);
});

/** Sends a request whose answer nobody will receive. Resolves when its key is in the queue. */
async function askAndLeave(subject: string, body: unknown, name: string): Promise<void> {
  const watcher = client.watch(`${name}/`, { prefix: true });
  await watcher.created;
  const given = headers();
  given.set('Quorate-Timeout-Ms', '60000');
  nats.publish(`${cluster.clusterName}.${subject}`, JSON.stringify(body), { reply: '_INBOX.left', headers: given });
  for await (const { events } of watcher) if (events.length > 0) break;
}

const contending = { name: 'left', ttl: 3_600 };
for (const [subject, body] of [
  ['lock.lock', contending],
  ['election.campaign', contending],
  ['batch', { requests: [{ number: 1, op: 'lock.lock', body: contending }] }],
] as const) {
  test(`what ${subject} wins for a caller who has left goes to the next caller`, async () => {
    const holder = await ask('lock.lock', { name: 'left' });
    await askAndLeave(subject, body, 'left');
    await ask('lock.unlock', { key: holder.key });
    const next = await ask('lock.lock', { name: 'left' });
    assert.equal(next.error, undefined);
    await ask('lock.unlock', { key: next.key });
  });
}

test('[safety] a lock stays held if its answer was received, or if its caller knows the lease', async () => {
  const received = await ask('lock.lock', { name: 'received' });
  const { id } = await client.lease.grant(3_600_000);
  await askAndLeave('lock.lock', { name: 'known', lease: String(id) }, 'known');
  for (const name of ['received', 'known']) {
    assert.equal((await ask('lock.lock', { name }, 500)).error?.code, 'DeadlineExceeded', name);
  }
  await ask('lock.unlock', { key: received.key });
  await client.lease.revoke(id);
});

test('[safety] a lock stays held if its caller confirms the answer with an empty message', async () => {
  const answer = await nats.request(`${cluster.clusterName}.lock.lock`, '{"name":"confirmed"}', { timeout: 20_000 });
  answer.respond();
  assert.equal((await ask('lock.lock', { name: 'confirmed' }, 500)).error?.code, 'DeadlineExceeded');
  await ask('lock.unlock', { key: answer.json<Reply>().key });
});

test('the same lease again is the same lock, and a lease that is not there takes none', async () => {
  const lease = await client.lease.grant(60_000);
  const once = await ask('lock.lock', { name: 'c', lease: String(lease.id) });
  const again = await ask('lock.lock', { name: 'c', lease: String(lease.id) });
  assert.deepEqual([again.key, again.rev], [once.key, once.rev]);
  const { error } = await ask('lock.lock', { name: 'c', lease: '12345' });
  assert.equal(error?.message, 'etcdserver: requested lease not found');
  const { count } = await client.kv.get('c/', { prefix: true, countOnly: true });
  assert.equal(count, 1);
});

test('[safety] a waiter whose lease ends does not get the lock', async () => {
  const holder = await ask('lock.lock', { name: 'd' });
  const lease = await client.lease.grant(60_000);
  const waiting = ask('lock.lock', { name: 'd', lease: String(lease.id) });
  await until('two are queued', async () => (await client.kv.get('d/', { prefix: true, countOnly: true })).count >= 2);
  await client.lease.revoke(lease.id);
  await ask('lock.unlock', { key: holder.key });
  const { error } = await waiting;
  assert.equal(error?.message, 'mutex: session is expired');
  const { count } = await client.kv.get('d/', { prefix: true, countOnly: true });
  assert.equal(count, 0);
});

test('an election: campaign, proclaim, resign, and what is said where nobody leads', async () => {
  const { leader } = await ask('election.campaign', { name: 'e', value: 'one' });
  await ask('election.proclaim', { leader, value: 'uno' });
  assert.equal((await ask('election.leader', { name: 'e' })).kv?.value, 'uno');
  await ask('election.resign', { leader });
  assert.equal((await ask('election.leader', { name: 'e' })).error?.message, 'election: no leader');
  const late = await ask('election.proclaim', { leader, value: 'x' });
  assert.equal(late.error?.message, 'election: not leader');
});

test('an election’s observer receives each leader and each new value, and nothing else', async () => {
  const waiting = ask('election.observe', { name: 'o' });
  await client.kv.put('other/o', '');
  const { leader } = await ask('election.campaign', { name: 'o', value: 'one' });
  const first = await waiting;
  assert.equal(first.kv?.value, 'one');
  const next = ask('election.observe', { name: 'o', after_revision: first.header?.revision });
  await ask('election.proclaim', { leader, value: 'uno' });
  const proclaimed = await next;
  assert.equal(proclaimed.kv?.value, 'uno');
  const rival = await client.lease.grant(60_000);
  await client.kv.put('o/older', 'two', { lease: rival.id });
  const known = await ask('election.proclaim', { leader, value: 'eins' });
  const after = ask('election.observe', { name: 'o', after_revision: known.header?.revision });
  await ask('election.resign', { leader });
  assert.equal((await after).kv?.value, 'two');
  await client.lease.revoke(rival.id);
  const none = await ask('election.observe', { name: 'o' }, 300);
  assert.equal(none.error?.message, 'etcdserver: context deadline exceeded');
});

test('an observer that saw the winner’s key while it still waited does not receive that leader again', async () => {
  const { leader } = await ask('election.campaign', { name: 'twice', value: 'one' });
  const request = { name: 'twice', after_revision: leader?.rev };
  assert.equal((await ask('election.observe', request, 300)).error?.message, 'etcdserver: context deadline exceeded');
  await ask('election.proclaim', { leader, value: 'one' });
  assert.equal((await ask('election.observe', request)).kv?.value, 'one');
});

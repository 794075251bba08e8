/** A `timeoutMs` of 0 takes a lock that is free, and tells one that is taken from a cluster that is silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { createElection, createMutex, createRwMutex, exclusively } from '../../../../client/index.js';
import { LockHeldError, openSession, type Session } from '../../../../client/index.js';
import { follow } from '../../client-of.js';

const now = { timeoutMs: 0 };
const isTaken = (error: unknown) => error instanceof LockHeldError && error.code === 'DeadlineExceeded';

const calls: Readonly<Record<string, (session: Session, name: string) => Promise<unknown>>> = {
  exclusively: ({ client }, name) => exclusively(client, name, () => undefined, now),
  acquire: (session, name) => createMutex(session, name).acquire(now),
  'a write lock': (session, name) => createRwMutex(session, name).write.lock(now),
  campaign: (session, name) => createElection(session, name).campaign('me', now),
};

for (const [name, call] of Object.entries(calls)) {
  test(`${name}: free, taken and unknown`, async () => {
    await using cluster = await testCluster({ members: 1, seed: 1 });
    const client = await cluster.client();
    const [session, holder] = [await openSession(client), await openSession(client)];
    await call(session, 'free');
    await createMutex(holder, 'taken').lock();
    for (const each of [session, holder]) await assert.rejects(call(each, 'taken'), isTaken);
    await cluster.settle();
    assert.equal((await client.kv.get('taken/', { prefix: true })).count, 1);
    cluster.cutOff(client);
    const unanswered = follow(call(session, 'unknown'));
    await cluster.advance('20s');
    assert.equal(unanswered.error?.code, 'Unavailable');
  });
}

test('tryLock rejects with the same class, and a skipped job that exits leaves no lease', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [client, job] = [await cluster.client(), await cluster.client()];
  const holder = await openSession(client);
  await createMutex(holder, 'job').lock();
  await assert.rejects(createMutex(holder, 'job').tryLock(), LockHeldError);
  await exclusively(job, 'job', () => undefined, now).catch(() => job.close());
  assert.equal((await client.lease.list()).leases.length, 1);
});

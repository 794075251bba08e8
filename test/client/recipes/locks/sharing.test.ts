/** The warning for one holder object that several callers share. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import * as quorate from '../../../../client/index.js';
import { toText } from '../../../../common/base/bytes.js';
import { modelCluster } from '../../model-client.js';

async function start(t: TestContext) {
  const warnings: string[] = [];
  t.mock.method(process, 'emitWarning', (text: string) => warnings.push(text));
  const { client } = modelCluster();
  const session = await quorate.openSession(client);
  t.after(() => session.close());
  return { client, session, warnings };
}

const locksOf = (session: quorate.Session): quorate.Lock[] => [
  quorate.createSemaphore(session, 'pool\n', 2),
  quorate.createMutex(session, 'mutex'),
  quorate.createRwMutex(session, 'readers').read,
  quorate.createRwMutex(session, 'writers').write,
];

// A process warns only once, so the silent uses come first.
test('separate holds, holds in turn and a resumed leadership cause no warning', async (t) => {
  const { client, session, warnings } = await start(t);
  for (const lock of locksOf(session)) {
    await Promise.all([1, 2, 3].map(async () => (await lock.acquire()).release()));
    await lock.lock();
    await lock.unlock();
    await lock.tryLock();
    await client.kv.delete(lock.key ?? '');
    await lock.lock();
  }
  const election = quorate.createElection(session, 'election');
  const fencingToken = await election.campaign('a');
  await quorate.resumeElection(session, 'election', { key: election.key ?? '', fencingToken }).campaign('b');
  assert.deepEqual(warnings, []);
});

test('a lock that admits a second caller to its hold warns once, and names acquire', async (t) => {
  const { session, warnings } = await start(t);
  for (const lock of locksOf(session)) {
    const fencingToken = await lock.tryLock();
    assert.deepEqual([await lock.tryLock(), await lock.lock()], [fencingToken, fencingToken]);
  }
  assert.equal(warnings.length, 1);
  assert.match(warnings[0] ?? '', /^quorate: semaphore pool\\.+ acquire\(\{ timeoutMs: 0 \}\) instead of tryLock/);
});

test('a second campaign at the same time warns, and leaves the value of the first', async (t) => {
  const { session, warnings } = await start(t);
  const election = quorate.createElection(session, 'election');
  const first = election.campaign('a');
  await assert.rejects(election.campaign('b'), /another call is in progress/);
  await first;
  assert.equal(toText((await election.leader()).value), 'a');
  assert.match(warnings.join(), /its own createElection/);
});

/** Times and users in a key's history, in a cluster where only one member archives. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../server/process/clock.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { until } from '../../support/until.js';

const backups = temporaryDirectory();
const flags = (name: string) => ({
  'bcrypt-cost': '4',
  ...(name === 'n1' && { 'backup-dir': backups, archive: '1d' }),
});
const cluster = await withCluster({ nodes: 2, steadyLeader: true, flags });

/** Times are left out while the archive is slow, and a transfer of leadership may time out. */
async function retried(work: () => Promise<unknown>, attempts = 100): Promise<void> {
  await work().catch(async (error: unknown) => {
    if (attempts === 0) throw error;
    await pause(200);
    await retried(work, attempts - 1);
  });
}

test('history has times and users, and takes a time, whichever member leads', async () => {
  const { auth } = await cluster.connect();
  await enableAuthWithRoot(auth, 'secret');
  const client = await cluster.connect({ username: 'root', userPassword: 'secret' });
  const { kv } = client.namespace('app/');
  await retried(() => client.maintenance.moveLeader('n1'));
  const { revision } = (await kv.put('k', 'good')).header;
  const between = new Date();
  await until('the clock has moved on', () => Date.now() > between.getTime() + 1);
  await kv.delete('k');

  const check = async (): Promise<void> => {
    const { events } = await kv.history('k');
    const seen = events.map(({ user, time }) => [user, time && time > between]);
    assert.deepEqual(seen, [
      ['root', true],
      ['root', false],
    ]);
    assert.equal((await kv.revisionAt(between)).revision, revision);
    assert.equal((await kv.revisionAt('now')).revision, revision + 1);
    assert.deepEqual((await kv.history('k', { revision: events[1]?.time })).events, events.slice(1));
    assert.equal((await kv.diff('k', { from: between })).before?.modRevision, revision);
    await assert.rejects(kv.revisionAt('2h ago'), { code: 'FailedPrecondition', message: /precede/ });
  };
  await retried(check);
  await retried(() => client.maintenance.moveLeader('n2'));
  await retried(check);
  await assert.rejects(kv.revisionAt(between, { member: 'n2' }), /no archive runs.*--archive/);
  await assert.rejects(kv.revisionAt(new Date(NaN)), { code: 'InvalidArgument' });
});

/**
 * A member that missed more than the log keeps comes back with a snapshot, also when it is killed while it installs
 * one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertSameState } from '../support/load.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ flags: { 'snapshot-count': '100' } });
const client = await cluster.connect({ timeoutMs: 20_000 });

/** Several pieces of a snapshot, and more entries than the log keeps for a member that was away for a moment only. */
async function writeMuch(round: string): Promise<void> {
  const value = 'value'.repeat(1_000);
  for (let turn = 0; turn < 50; turn++) {
    await Promise.all(Array.from({ length: 20 }, (_, index) => client.kv.put(`${round}/${turn}/${index}`, value)));
  }
}

test('a member that was away while the log was trimmed installs a snapshot, and is ready only then', async () => {
  await cluster.kill('n3');
  await writeMuch('first');
  const { header } = await client.kv.get('first');
  await cluster.start('n3');
  assert.equal((await client.maintenance.status('n3')).header.revision, header.revision);
  await cluster.logged('n3', /snapshot received/);
  await assertSameState(client, cluster.names);
  assert.equal((await client.kv.get('first/', { prefix: true, countOnly: true, member: 'n3' })).count, 1_000);
});

test('killed while it fetches one, it fetches the next', async () => {
  /** With the leader comes its offer. */
  const leadersFound = () => cluster.output('n3').match(/following a leader/g)?.length ?? 0;
  const received = () => cluster.output('n3').match(/snapshot received/g)?.length ?? 0;
  const known = received();
  await cluster.kill('n3');
  await writeMuch('second');
  for (let round = 0; round < 3; round++) {
    const foundBefore = leadersFound();
    cluster.launch('n3');
    await cluster.untilOutput(() => leadersFound() > foundBefore);
    await cluster.kill('n3');
    await client.kv.put(`between/${round}`, 'x');
  }
  await cluster.start('n3');
  await assertSameState(client, cluster.names);
  assert.ok(received() > known, cluster.output('n3'));
});

test('kill -9 of the leader that a member fetches a snapshot from: the two that are left elect the next', async () => {
  const { leader } = await client.maintenance.status();
  const { members } = await client.cluster.memberList();
  const source = members.find(({ id }) => id === leader)?.name ?? '';
  const far = cluster.names.find((name) => name !== source) ?? '';
  await cluster.kill(far);
  await writeMuch('trimmed');
  // Large enough that the leader is dead before all of it is fetched.
  const value = 'v'.repeat(100_000);
  for (let turn = 0; turn < 20; turn++) {
    await Promise.all(Array.from({ length: 10 }, (_, index) => client.kv.put(`third/${turn}/${index}`, value)));
  }
  const output = () => cluster.output(far).split('fetching a snapshot');
  const before = output().length;
  cluster.launch(far);
  await cluster.untilOutput(() => output().length > before);
  await cluster.kill(source);
  // It gives up since another campaigns and wants its vote, not since the dead one stays silent.
  await cluster.untilOutput(() => /failed to install a snapshot/.test(output()[before] ?? ''));
  assert.match(output()[before] ?? '', /the member that offered it is no longer the leader/);
  await client.kv.put('elected', 'x', { timeoutMs: 120_000 });
  await cluster.start(source);
  await assertSameState(client, cluster.names);
});

/** What is meant to run for ever goes on in a restored cluster: even if its password was changed after the backup. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import * as quorate from '../../../client/index.js';
import { program } from '../../../cli/up/node-process.js';
import { withCluster } from '../support/with-cluster.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { until } from '../../support/until.js';

const cluster = await withCluster({
  nodes: 0,
  flags: (name) => ({ 'initial-members': name, 'peer-key-file': keyFile, 'bcrypt-cost': '4' }),
});
const keyFile: string = join(cluster.directory, 'peer.key');
writeFileSync(keyFile, 'k'.repeat(64), { mode: 0o600 });
await cluster.start('old');
const login = (userPassword = 'changed') => cluster.connect({ username: 'root', userPassword, timeoutMs: 30_000 });

async function prepareRestore(client: quorate.Client): Promise<void> {
  await enableAuthWithRoot(client.auth, 'secret');
  await client.json().put('v/settings', 'of the backup');
  await quorate.createBarrier(client, 'barrier').hold();
  const file = join(cluster.directory, 'backup.db');
  await writeFile(file, await client.maintenance.snapshot());
  const target = ['--name=new', '--cluster-name=test', `--data-dir=${cluster.dataDirectory('new')}`];
  execFileSync(process.execPath, [program, 'restore', file, ...target, `--peer-key-file=${keyFile}`]);
  await client.auth.userChangePassword('root', 'changed');
}

test('views, configurations, observers, consumers and jobs outlast a restore', { timeout: 120_000 }, async () => {
  // The reader learns of the restore from its watches alone.
  await prepareRestore(await login('secret'));
  const [client, reader] = [await login(), await login()];
  const view = await quorate.openView(reader, 'v/', { as: 'json' });
  const config = await quorate.openConfig(reader, 'v/settings', String);
  await config.save('undone');
  await Promise.all(Array.from({ length: 1_000 }, () => client.kv.put('filler', '')));
  await view.reached(await client.json().put('v/undone', 1));
  const busyConsumer = quorate.createServiceRegistry(reader, 's').watch()[Symbol.asyncIterator]();
  await busyConsumer.next();
  const registration = await quorate.createServiceRegistry(client, 's').register({ id: 'a', address: 'a:80' });
  const stop = new AbortController();
  const { signal } = stop;
  const counts = { leads: 0, ticks: 0, partitions: 0 };
  const lead = (lock: quorate.Exclusive) => (counts.leads++, once(lock.signal, 'abort'));
  const own = (owned: quorate.Exclusive) => (counts.partitions++, once(owned.signal, 'abort'));
  const waits: Promise<unknown>[] = [
    quorate.observeLeader(reader, 'election').next(),
    quorate.createQueue(reader, 'queue').dequeue(),
    quorate.createBarrier(reader, 'barrier').wait(),
    quorate.oncePerTick(client, 'ticks', () => counts.ticks++, { everyMs: 200, signal }),
    quorate.createTaskScheduler(client, 't').work(await quorate.openSession(client), { name: 'w', run: () => 0 }),
    quorate.createTaskScheduler(client, 'lasting').work({ name: 'w', run: () => 'done', signal }),
    quorate.sharePartitions(client, 'shared', 2, own, { signal }),
  ];
  await until('both partitions run', () => counts.partitions === 2);
  await cluster.kill('old');
  waits.push(quorate.exclusively(client, 'job', lead, { repeat: true, signal }));
  await cluster.start('new');
  counts.ticks = 0;

  for (const each of [client, reader]) {
    const refusal = () => each.kv.get('key').then(String, (error: Error) => error.message);
    await until('the new password is refused', async () => /authentication failed/.test(await refusal()));
  }
  await (await login('secret')).auth.userChangePassword('root', 'changed');
  const writer = await login();
  await writer.json().put('v/settings', 'afterwards');
  const areWorking = () => config.current === 'afterwards' && counts.leads > 0 && counts.ticks > 0 && registration.here;
  await until('all recipes work again', areWorking);
  await until('both partitions run again', () => counts.partitions === 4);
  await view.reached(await reader.json().put('v/new', 2));
  assert.deepEqual(Object.fromEntries(view), { 'v/settings': 'afterwards', 'v/new': 2 });
  await until('the view is current', () => !view.stale);
  assert.deepEqual((await busyConsumer.next()).value, [{ id: 'a', address: 'a:80' }]);
  await quorate.createElection(await quorate.openSession(writer), 'election').campaign('me');
  await quorate.createQueue(writer, 'queue').enqueue('item');
  await quorate.createBarrier(writer, 'barrier').release();
  const tasks = quorate.createTaskScheduler(writer, 'lasting');
  await tasks.schedule('a', null);
  let result: unknown;
  for await (const task of tasks.follow('a')) result = task.result;
  assert.equal(result, 'done');
  stop.abort();
  await Promise.all(waits);
});

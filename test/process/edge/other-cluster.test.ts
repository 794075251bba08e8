/** While a replica is cut off, its cluster is replaced. It follows only a cluster that was restored. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { test, type TestContext } from 'node:test';
import { program } from '../../../cli/up/node-process.js';
import { openView } from '../../../client/index.js';
import { startHubAndLeaf } from './hub-and-leaf.js';
import { leftToNightly } from '../../size.js';
import { copyDirectory } from '../../support/directories.js';

const restore = (directory: string, ...more: string[]) => {
  const flags = ['--name=n1', '--cluster-name=test', `--data-dir=${directory}`, ...more];
  execFileSync(process.execPath, [program, 'restore', `${directory}.db`, ...flags]);
};

/** A replica has the value `kept`. A backup, and a copy of the member's directory, are from before that value. */
async function startWithBackups(t: TestContext) {
  const sites = await startHubAndLeaf({ nodes: 1 });
  t.after(sites.stop);
  const { cluster, link } = sites;
  const directory = cluster.dataDirectory('n1');
  const write = async (value: string, times: number): Promise<void> => {
    const { kv } = await sites.connect();
    for (let turn = 0; turn < times; turn++) await kv.put('key', value);
  };
  await write('saved', 1);
  await writeFile(`${directory}.db`, await (await sites.connect()).maintenance.snapshot());
  await cluster.kill('n1', 'SIGSTOP');
  copyDirectory(directory, `${directory}.old`);
  await cluster.kill('n1', 'SIGCONT');
  await write('kept', 10);
  const replica = await sites.replica('shop');
  await replica.start();
  /** Makes the member's directory anew, while the link is down. */
  const replace = async (make: (directory: string) => void, foreignPuts = 0): Promise<void> => {
    link.cut();
    await cluster.kill('n1');
    rmSync(directory, { recursive: true });
    make(directory);
    await cluster.start('n1');
    await write('foreign', foreignPuts);
    link.mend();
  };
  return { sites, replica, write, replace };
}

const olderDisk = (directory: string): void => copyDirectory(`${directory}.old`, directory);

/** After 20 puts, the cluster's revision is above the replica's. */
for (const [name, make, puts, skip] of [
  ['a new empty cluster', () => undefined, 20, leftToNightly],
  ['its own cluster on an older disk', olderDisk, 1, leftToNightly],
  ['its own cluster on an older disk, which has passed its revision', olderDisk, 20, false],
] as const) {
  test(`it does not follow ${name}, until that is restored`, { skip }, async (t) => {
    const { replica, write, replace } = await startWithBackups(t);
    await replace(make, puts);
    const assertHalted = async (): Promise<void> => {
      await replica.logged('replica-halted');
      assert.equal(await replica.get('key', { serializable: true }), 'kept');
      await assert.rejects(replica.get('key'), /no leader/);
      await assert.rejects(replica.put('key', 'refused'), /no leader/);
      assert.match(await (await fetch(`${replica.url}/readyz`)).text(), /\[-\]not_halted/);
    };
    await assertHalted();
    // Now the revision no longer shows that the cluster went back.
    await write('foreign', 20);
    await replica.kill('SIGTERM');
    await replica.start();
    await assertHalted();
    await replace(restore);
    await replica.follows('key', 'saved');
  });
}

test('it does not follow a restore to a lower revision', async (t) => {
  const { replica, replace } = await startWithBackups(t);
  await replace((directory) => restore(directory, '--bump-revision=0'));
  await replica.logged('replica-halted');
  assert.equal(await replica.get('key', { serializable: true }), 'kept');
});

test('it follows a restored cluster, and cancels watchers as compacted', async (t) => {
  const { sites, replica, replace } = await startWithBackups(t);
  const body = JSON.stringify({ create_request: { key: btoa('key') } });
  const watch = await fetch(`${replica.url}/v3/watch`, { method: 'POST', body });
  await using view = await openView(await sites.connect({ replica: 'shop' }), 'key');
  await replace(restore);
  let seen = '';
  for await (const bytes of watch.body ?? []) {
    seen += String(Buffer.from(bytes as Uint8Array));
    if (seen.includes('"canceled"')) break;
  }
  assert.match(seen, /"compact_revision":"\d{14}"/);
  await replica.follows('key', 'saved');
  await replica.put('key', 'new');
  await replica.until('the view has the new value', () => view.get('key') === 'new');
});

for (const [name, make] of Object.entries({ 'an older disk': olderDisk, 'an empty cluster': () => undefined }))
  test(`after a halted replica is reset, its clients do not follow ${name}`, async (t) => {
    const { sites, replica, replace } = await startWithBackups(t);
    const client = await sites.connect({ replica: 'shop' });
    await using view = await openView(client, 'key');
    await replace(make);
    await replica.logged('replica-halted');
    await replica.kill();
    rmSync(replica.directory, { recursive: true });
    await replica.start();
    for (const _ of [1, 2]) await assert.rejects(client.kv.get('key'), /cluster ID mismatch/);
    assert.equal(view.get('key'), 'kept');
  });

test('[safety] a replica that is reset while it is cut off delivers no event of the other history', async (t) => {
  const { sites, replica, replace } = await startWithBackups(t);
  const client = await sites.connect({ replica: 'shop' });
  const first = client.watch('key');
  const { revision } = await first.created;
  await first.cancel();
  await replace(olderDisk, 20);
  await replica.logged('replica-halted');
  await replica.kill();
  rmSync(replica.directory, { recursive: true });
  sites.link.cut();
  replica.launch();
  // The status has no timeline, so the client begins a check of the history. That fails like the read after it.
  await client.maintenance.status();
  await assert.rejects(client.kv.get('key'), /no leader/);
  const watcher = client.watch('key', { startRevision: revision + 1 });
  sites.link.mend();
  await assert.rejects(watcher[Symbol.asyncIterator]().next(), /cluster ID mismatch/);
});

test('[safety] nor does a reset replica that has copied the other history, and is cut off again', async (t) => {
  const { sites, replica, replace, write } = await startWithBackups(t);
  const client = await sites.connect({ replica: 'shop' });
  const { revision } = (await client.kv.get('key')).header;
  await replica.kill();
  rmSync(replica.directory, { recursive: true });
  await replace(olderDisk);
  await replica.start();
  await write('foreign', 20);
  await write('last', 1);
  await replica.follows('key', 'last');
  sites.link.cut();
  await assert.rejects(replica.get('key'), /no leader/);
  const watcher = client.watch('key', { startRevision: revision + 1 });
  const ended = assert.rejects(watcher[Symbol.asyncIterator]().next(), /cluster ID mismatch/);
  await watcher.created;
  sites.link.mend();
  await ended;
});

test('a cut-off replica that has restarted delivers the events after an election that a client missed', async (t) => {
  const { sites, replica, write } = await startWithBackups(t);
  const client = await sites.connect({ replica: 'shop' });
  const { revision } = (await client.kv.get('key')).header;
  await sites.cluster.kill('n1');
  await sites.cluster.start('n1');
  await write('later', 1);
  await replica.follows('key', 'later');
  sites.link.cut();
  await replica.kill('SIGTERM');
  await replica.start();
  const watcher = client.watch('key', { startRevision: revision + 1 });
  assert.equal((await watcher[Symbol.asyncIterator]().next()).done, false);
});

test('a replica that has never reached a member is not taken for another cluster', async (t) => {
  const { sites, replica } = await startWithBackups(t);
  const earlier = await sites.connect({ replica: 'shop' });
  await earlier.kv.get('key');
  await replica.kill();
  rmSync(replica.directory, { recursive: true });
  sites.link.cut();
  replica.launch();
  const later = await sites.connect({ replica: 'shop' });
  for (const client of [later, earlier]) assert.match(String((await client.maintenance.status()).errors), /cut off/);
  sites.link.mend();
  await replica.follows('key', 'kept');
  for (const client of [later, earlier]) assert.equal((await client.kv.get('key')).count, 1);
});

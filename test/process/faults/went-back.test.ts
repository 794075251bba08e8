/** A data directory is put back from a copy, or is missing: clients that have seen more refuse to go on. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { program } from '../../../cli/up/node-process.js';
import {
  type Client,
  createMutex,
  exclusively,
  openConfig,
  openSession,
  openView,
  type Watcher,
} from '../../../client/index.js';
import { SiteLink } from '../edge/link.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { until } from '../../support/until.js';

const MISMATCH = 'etcdserver: cluster ID mismatch';
const cluster = await withCluster({ nodes: 1, flags: { 'heartbeat-interval': '20', 'election-timeout': '200' } });
const [name = ''] = cluster.names;
const directory = cluster.dataDirectory(name);
const link = new SiteLink();
const [port = 0] = await freePorts(1);
await link.listen(port, Number(new URL(cluster.servers[0] ?? '').port));
const connectOverLink = () => cluster.connect({ servers: `nats://127.0.0.1:${port}`, timeoutMs: 30_000 });

async function restart(meanwhile: () => void): Promise<void> {
  await cluster.kill(name, 'SIGTERM');
  meanwhile();
  await cluster.start(name);
}

function putBack(): void {
  rmSync(directory, { recursive: true });
  cpSync(`${directory}.copy`, directory, { recursive: true });
}

const backup = `${directory}.db`;

function restore(...flags: string[]): void {
  rmSync(directory, { recursive: true });
  const node = [`--name=${name}`, '--cluster-name=test', `--data-dir=${directory}`];
  execFileSync(process.execPath, [program, 'restore', backup, ...node, ...flags]);
}

const token = (client: Client) => exclusively(client, 'job', ({ fencingToken }) => fencingToken);

const refusal = (reason: RegExp) => (error: Error) => error.message === MISMATCH && reason.test(String(error.cause));

async function putAll(client: Client, pairs: Record<string, string>): Promise<void> {
  for (const [key, value] of Object.entries(pairs)) await client.kv.put(key, value);
}

function follow(watcher: Watcher) {
  const seen = { keys: [] as string[], error: '' };
  watcher.on('put', ({ kv }) => seen.keys.push(Buffer.from(kv.key).toString()));
  watcher.on('error', ({ message }) => (seen.error = message));
  return seen;
}

test('[safety] watchers, views and locks notice a history that went back', { timeout: 120_000 }, async () => {
  // A finding ends all work of its client, so each has a client of its own.
  const [writer, holder] = [await cluster.connect({ timeoutMs: 30_000 }), await connectOverLink()];
  const session = await openSession(holder, { ttlMs: 600_000 });
  const unread = await cluster.connect({ timeoutMs: 30_000 });
  const plainSession = await openSession(unread, { ttlMs: 600_000 });
  const busy = follow((await connectOverLink()).watch('v/', { prefix: true }));
  const idle = (await connectOverLink()).watch('idle');
  const idleSeen = follow(idle);
  await idle.created;
  await restart(() => cpSync(directory, `${directory}.copy`, { recursive: true }));

  await putAll(writer, { 'v/a': 'abandoned', 'v/b': '1' });
  const held = await createMutex(session, 'lock').acquire();
  const { signal } = held;
  const plain = createMutex(plainSession, 'plain');
  const last = await plain.lock();
  const view = await openView((await connectOverLink()).namespace('v/'), '', { as: 'text' });
  const config = await openConfig(await connectOverLink(), 'v/b', String);
  await until('the watchers have caught up', () => busy.keys.length === 2 && idle.revision >= last);
  assert.deepEqual([busy.error, idleSeen.error, plain.held], ['', '', true], 'a plain restart ends nothing');

  link.cut();
  await restart(putBack);
  await assert.rejects(unread.lease.keepAliveOnce(plainSession.lease), refusal(/history went back/));
  assert.equal((await plainSession.lost).message, MISMATCH);
  assert.equal(plain.held, false);

  const later = await cluster.connect({ timeoutMs: 30_000 });
  await putAll(later, { 'v/a': 'real', 'v/b': '2', idle: 'real', x: '', y: '', 'v/c': 'real' });
  link.mend();
  const haveEnded = () => busy.error !== '' && idleSeen.error !== '' && signal.aborted;
  await until('the watchers and the lock have ended', haveEnded);
  assert.deepEqual([busy.error, idleSeen.error], [MISMATCH, MISMATCH]);
  assert.deepEqual(busy.keys, ['v/a', 'v/b'], 'no event of the other history is delivered');
  await assert.rejects(writer.kv.get('v/a'), refusal(/history went back/));
  assert.deepEqual([Object.fromEntries(view), config.current], [{ a: 'abandoned', b: '1' }, '1']);

  await writeFile(backup, await later.maintenance.snapshot());
  await restart(restore);
  await until('the view and the configuration are current', () => view.has('c') && config.current === '2');
  assert.deepEqual(Object.fromEntries(view), { a: 'real', b: '2', c: 'real' });
});

test('[safety] a client does not follow an empty cluster, and goes on when its data is back', async () => {
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await client.kv.put('order', 'paid');
  const watcher = (await cluster.connect()).watch('order');
  const seen = follow(watcher);
  await watcher.created;
  await restart(() => renameSync(directory, `${directory}.unmounted`));
  await assert.rejects(client.kv.get('order'), refusal(/lacks the data of the earlier one/));
  await assert.rejects(client.kv.put('order', 'new'), refusal(/lacks the data of the earlier one/));
  await until('the watcher has ended', () => seen.error === MISMATCH);
  assert.equal(await (await cluster.connect()).text.get('order'), undefined);
  await restart(() => {
    rmSync(directory, { recursive: true });
    renameSync(`${directory}.unmounted`, directory);
  });
  assert.equal(await client.text.get('order'), 'paid');
});

test('[safety] fencing tokens rise with each restore, whichever backup it takes', { timeout: 180_000 }, async () => {
  const tokens = [];
  for (const savesBackup of [true, false, true, false]) {
    await using client = await cluster.connect({ timeoutMs: 30_000 });
    if (savesBackup) await writeFile(backup, await client.maintenance.snapshot());
    const first = await token(client);
    tokens.push(first, await token(client));
    await restart(restore);
  }
  const client = await cluster.connect({ timeoutMs: 30_000 });
  tokens.push(await token(client));
  assert.deepEqual(
    tokens,
    [...new Set(tokens)].sort((a, b) => a - b),
  );
  // Without its jump, a restore is no successor for a client that has seen more.
  await restart(() => restore('--bump-revision=0'));
  await assert.rejects(client.kv.get('order'), refusal(/was seen before/));
});

test('[safety] with --cluster-record, a node without its data creates no second cluster', async (t) => {
  const record = join(temporaryDirectory(), 'record');
  const lone = await withCluster({ nodes: 1, flags: { 'cluster-record': record } }, t);
  await lone.kill('n1');
  rmSync(lone.dataDirectory('n1'), { recursive: true });
  lone.launch('n1');
  await lone.logged('n1', /has been in a cluster/);
  await lone.logged('n1', /waiting to join the cluster/);
  await lone.kill('n1');
  rmSync(record);
  await lone.start('n1');
});

/** `quoratectl make-mirror` through outages of both clusters, as processes: it ends equal, or says why it does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, op } from '../../../client/index.js';
import type { ProcessCluster } from '../support/cluster.js';
import { startLoad } from '../support/load.js';
import { follow } from '../support/watch-checker.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { flagsFor, Program, quoratectlPath } from '../../support/programs.js';

interface Side {
  readonly cluster: ProcessCluster;
  readonly client: Client;
}

async function startSide(flags: Readonly<Record<string, string>> = {}): Promise<Side> {
  const cluster = await withCluster({ nodes: 1, flags });
  return { cluster, client: await cluster.connect({ timeoutMs: 60_000 }) };
}

const [source, mirror] = await Promise.all([startSide(), startSide({ 'max-txn-ops': '3' })]);

const env = { ...process.env, XDG_CONFIG_HOME: temporaryDirectory() };

function makeMirror(...words: readonly string[]) {
  const where = [...flagsFor(source.cluster), 'make-mirror', '--dest-servers', mirror.cluster.servers.join(',')];
  const { child, ended } = new Program(process.execPath, [quoratectlPath, ...where, ...words], { env });
  return { child, ended: ended.then(({ code, stderr }) => ({ code, stderr })) };
}

async function pairsOf({ client }: Side, prefix: string): Promise<readonly string[]> {
  const { kvs } = await client.kv.get(prefix, { prefix: true });
  return kvs.map(({ key, value }) => `${Buffer.from(key).toString()}=${Buffer.from(value).toString()}`);
}

const outages: Readonly<Record<string, (cluster: ProcessCluster, meanwhile: () => Promise<void>) => Promise<void>>> = {
  'its NATS server is killed': async (cluster, meanwhile) => {
    await cluster.stopNats();
    await meanwhile();
    await cluster.startNats();
  },
  'its node is killed': async (cluster, meanwhile) => {
    await cluster.kill('n1');
    await meanwhile();
    await cluster.start('n1');
  },
};

test('both clusters lose their NATS server and their node, and the mirror ends equal', async (t) => {
  const [load, there] = [startLoad(source.client, 4, 'm'), follow(mirror.client.watch('m/', { prefix: true }))];
  await load.more(20);
  const running = makeMirror('--prefix', 'm/');
  const failed = running.ended.then(({ code, stderr }) => assert.fail(`it ended with ${code}: ${stderr}`));
  failed.catch(() => undefined);
  const mirrors = (): Promise<void> => Promise.race([there.more(), failed]);
  await mirrors();
  for (const [what, outage] of Object.entries(outages)) {
    await outage(mirror.cluster, () => load.more(20));
    await mirrors();
    t.diagnostic(`the mirror's cluster: ${what}`);
    await outage(source.cluster, async () => undefined);
    await load.more(20);
    await mirrors();
    t.diagnostic(`the source's cluster: ${what}`);
  }
  await load.stop();
  await source.client.kv.delete('m/0/', { prefix: true });
  await source.client.kv.put('m/end', 'of all');
  const isWhole = (): boolean =>
    there.responses.some(({ events }) => events.some(({ kv }) => Buffer.from(kv.key).toString() === 'm/end'));
  while (!isWhole()) await mirrors();
  assert.deepEqual(await pairsOf(mirror, 'm/'), await pairsOf(source, 'm/'));
  running.child.kill('SIGKILL');
  await running.ended;
});

/** Runs until the mirror holds these pairs; answers with what it said. */
async function mirrorUntil(prefix: string, pairs: readonly string[], ...words: readonly string[]): Promise<string> {
  const there = follow(mirror.client.watch(prefix, { prefix: true }));
  const running = makeMirror('--prefix', prefix, ...words);
  const failed = running.ended.then(({ code, stderr }) => assert.fail(`it ended with ${code}: ${stderr}`));
  failed.catch(() => undefined);
  for (;;) {
    const next = there.more();
    if ((await pairsOf(mirror, prefix)).join() === pairs.join()) break;
    await Promise.race([next, failed]);
  }
  running.child.kill('SIGKILL');
  return (await running.ended).stderr;
}

test('begun again, it deletes what was deleted meanwhile, and nothing that it does not know', async () => {
  const { kv } = source.client;
  for (const key of ['r/1', 'r/2', 'r/3', 'r/4']) await kv.put(key, 'a');
  assert.equal(await mirrorUntil('r/', ['r/1=a', 'r/2=a', 'r/3=a', 'r/4=a']), '');
  await mirror.client.kv.put('r/own', 'b');
  await kv.delete('r/1');
  const { header } = await kv.put('r/3', 'c');
  await kv.compact(header.revision);
  await kv.delete('r/2');
  const output = await mirrorUntil('r/', ['r/1=a', 'r/3=c', 'r/4=a', 'r/own=b']);
  assert.match(output, /^Warning: keeping "r\/1" and 1 more at the destination, .*; --prune deletes such keys\n$/);
  assert.equal(await mirrorUntil('r/', ['r/3=c', 'r/4=a'], '--prune'), '');
});

test('one revision deletes and puts a key, with more operations than the mirror takes', async () => {
  const { kv } = source.client;
  await kv.put('t/1', 'a');
  const puts = ['t/1', 't/2', 't/3', 't/4', 't/5'].map((key) => op.put(key, 'c'));
  const { header } = await kv
    .txn()
    .then(op.delete('t/', { fromKey: true }), ...puts)
    .commit();
  const pairs = ['t/1=c', 't/2=c', 't/3=c', 't/4=c', 't/5=c'];
  await mirrorUntil('t/', pairs, '--rev', String(header.revision));
});

test('what is compacted away at the source cannot be mirrored, and that is said', async () => {
  await source.client.kv.put('c/1', '1');
  const { header } = await source.client.kv.put('c/1', '2');
  await source.client.kv.compact(header.revision);
  const { code, stderr } = await makeMirror('--prefix', 'c/', '--rev', String(header.revision - 1)).ended;
  assert.equal(stderr, 'Error: etcdserver: mvcc: required revision has been compacted\n');
  assert.equal(code, 1);
  assert.deepEqual(await pairsOf(mirror, 'c/'), []);
});

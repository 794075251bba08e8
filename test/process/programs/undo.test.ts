/** `quoratectl undo` where it meets the limits of a real node, and commands whose output is closed. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { planUndo } from '../../../client/index.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { flagsFor, Program, quoratectlPath } from '../../support/programs.js';

const directory = temporaryDirectory();
const limitsFile = join(directory, 'limits.yaml');
writeFileSync(limitsFile, 'prefixes: { /bytes/*/: { bytes: 100KiB }, /keys/: { keys: 3 } }');
const cluster = await withCluster({
  clusterName: 'undo',
  nodes: 1,
  flags: { 'limits-file': limitsFile, 'quota-backend-bytes': String(8 << 20) },
});
const client = await cluster.connect({ timeoutMs: 60_000 });

const countBelow = async (prefix: string) => (await client.kv.get(prefix, { prefix: true, countOnly: true })).count;

/** Returns the revision before the deletion. */
async function fillAndDelete(prefix: string, keys: number, value_bytes: number): Promise<number> {
  await Promise.all(Array.from({ length: keys }, (_, n) => client.kv.put(`${prefix}${n}`, 'x'.repeat(value_bytes))));
  return (await client.kv.delete(prefix, { prefix: true })).header.revision - 1;
}

/** Runs quoratectl with both of its outputs closed. */
async function exitCodeUnread(...words: readonly string[]): Promise<unknown> {
  const flags = [...flagsFor(cluster), '--command-timeout', '60s'];
  const { child, ended } = new Program(process.execPath, [quoratectlPath, ...flags, ...words]);
  child.stdin.end();
  child.stdout.destroy();
  child.stderr.destroy();
  return (await ended).code;
}

test('a command whose output is closed finishes its work, or does not report success', async () => {
  const to = await fillAndDelete('/app/', 300, 1);
  assert.equal(await exitCodeUnread('undo', '--prefix', '/app/', `--to=${to}`), 0);
  assert.equal(await countBelow('/app/'), 300);
  const { id } = await client.lease.grant(600_000);
  assert.equal(await exitCodeUnread('lease', 'keep-alive', id.toString(16)), 6);
  assert.equal(await exitCodeUnread('watch', '/app/', '--prefix', '--rev=2'), 0);
});

test("an undo beyond a prefix's bytes writes nothing, also in a namespace; one within them is whole", async () => {
  const to = await fillAndDelete('/bytes/red/', 200, 250);
  const plan = await planUndo(client.namespace('/bytes/'), 'red/', { prefix: true, to });
  await assert.rejects(plan.write(), /nothing was written: .* bytes below "\/bytes\/red\/", .* allows 102,400; raise/);
  assert.equal(await exitCodeUnread('undo', '--prefix', '/bytes/red/', `--to=${to}`), 1);
  assert.equal(await countBelow('/bytes/red/'), 0);

  const smaller = await fillAndDelete('/bytes/blue/', 200, 150);
  await (await planUndo(client, '/bytes/blue/', { prefix: true, to: smaller })).write();
  assert.equal(await countBelow('/bytes/blue/'), 200);
});

test('at the limit of keys, the keys that an undo deletes make space for those that it puts back', async () => {
  const to = await fillAndDelete('/keys/a/', 3, 1);
  for (const key of ['/keys/a/x', '/keys/a/y', '/keys/b']) await client.kv.put(key, '');
  assert.match((await planUndo(client, '/keys/a/', { prefix: true, to })).shortage?.message ?? '', /allows 3;/);
  await client.kv.delete('/keys/b');
  await (await planUndo(client, '/keys/a/', { prefix: true, to })).write();
  assert.equal(await countBelow('/keys/a/'), 3);
});

test('an undo beyond the quota writes nothing', async () => {
  const to = await fillAndDelete('/large/', 10, 500_000);
  await assert.rejects(
    (await planUndo(client, '/large/', { prefix: true, to })).write(),
    /--quota-backend-bytes allows/,
  );
  assert.equal(await countBelow('/large/'), 0);
});

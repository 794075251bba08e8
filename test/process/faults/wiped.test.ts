/**
 * A member whose data directory is gone is another one under the same name: it must not vote, acknowledge or be silent
 * about it.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { before, test } from 'node:test';
import { assertKept, startLoad } from '../support/load.js';
import type { Load } from '../support/load.js';
import { withCluster } from '../support/with-cluster.js';

let load: Load;

const cluster = await withCluster();
const client = await cluster.connect({ timeoutMs: 20_000 });
before(async () => {
  load = startLoad(client, 4);
  await load.more(100);
  await cluster.kill('n3');
  rmSync(cluster.dataDirectory('n3'), { recursive: true });
  cluster.launch('n3');
});

test('it says in its log why it does not serve, and the others go on', async () => {
  await cluster.logged('n3', /n1 is in a cluster already, and this data directory of n3 is new/);
  // The others say it too, once.
  await cluster.logged('n1', /a process with an empty data directory asks to be n3/);
  await load.more(100);
  assert.equal(cluster.output('n1').match(/asks to be n3/g)?.length, 1);
  await load.stop();
  await assertKept(client, load);
  assert.deepEqual(load.failures, []);
  // Logged once, not five times a second.
  const reported = cluster.output('n3').match(/"n1 is in a cluster already/g) ?? [];
  assert.equal(reported.length, 1);
});

test('it is no part of a quorum: with one other member there is none', async () => {
  await cluster.kill('n2');
  await assert.rejects(client.kv.put('lost', 'x', { timeoutMs: 3_000 }), /no leader|timed out/);
});

test('with the members of the cluster there is one, and all that was acknowledged', async () => {
  await cluster.start('n2');
  await client.kv.put('found', 'x');
  await assertKept(client, load);
});

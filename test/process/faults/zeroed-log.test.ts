/** A disk zeroes the end of one log, and the only other copy of the last write is on a leader that is away. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { quoratectl } from '../../support/programs.js';
import { leaderOf } from '../support/cluster.js';
import { withCluster } from '../support/with-cluster.js';

async function startWithoutLeader(t: TestContext) {
  const cluster = await withCluster({ nodes: 3 }, t);
  const client = await cluster.connect({ timeoutMs: 20_000 });
  const absent = await leaderOf(client, cluster.names);
  const [damaged = '', behind = ''] = cluster.names.filter((name) => name !== absent);
  await cluster.kill(behind);
  // A member that has flushed the write to its store would notice the loss by that.
  const killed = client.kv.put('last', 'acknowledged').then(() => [cluster.kill(absent), cluster.kill(damaged)]);
  await Promise.all(await killed);

  const directory = join(cluster.dataDirectory(damaged), 'log');
  const path = join(directory, readdirSync(directory).sort().at(-1) ?? '');
  const bytes = readFileSync(path);
  // From the batch's first byte, so that nothing is left of it.
  writeFileSync(path, bytes.fill(0, bytes.lastIndexOf('QRB1', bytes.lastIndexOf('acknowledged'))));
  cluster.launch(damaged);
  cluster.launch(behind);
  await cluster.logged(damaged, new RegExp(`"vote-withheld","waiting_for":\\["${absent}"\\].*--trust-log-end`));
  return { cluster, client, absent, damaged };
}

test('[safety] the others wait for that leader, and the write is kept', async (t) => {
  const { cluster, client, absent, damaged } = await startWithoutLeader(t);
  const { stdout } = await quoratectl([`--servers=${cluster.servers.join()}`, '--cluster-name=test', 'doctor']);
  assert.match(stdout, new RegExp(`1\\. Start all members.* ${damaged} once with --trust-log-end`));
  await cluster.start(absent);
  assert.equal(await client.text.get('last'), 'acknowledged');
  await cluster.logged(damaged, /"ends":"vote-withheld"/);
});

test('with --trust-log-end, they go on without it, and its client notices the loss', async (t) => {
  const { cluster, client, damaged } = await startWithoutLeader(t);
  await cluster.kill(damaged);
  cluster.launch(damaged, damaged, { 'trust-log-end': 'true' });
  await cluster.logged(damaged, /"leader-elected"[^]*"vote-withheld"[^]*"leader-elected"/);
  assert.equal(await (await cluster.connect({ timeoutMs: 20_000 })).text.get('last'), undefined);
  await assert.rejects(client.kv.get('last'), /cluster ID mismatch/);
});

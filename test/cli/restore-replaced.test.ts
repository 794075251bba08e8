/** `quorate restore` beside the data that it replaces. */
import assert from 'node:assert/strict';
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { quorate } from '../interop/backup/tools.js';
import { withCluster } from '../process/support/with-cluster.js';
import { copyOf } from '../store/salvage/old-member.js';

const cluster = await withCluster({ nodes: 1 });
const data = cluster.dataDirectory('n1');
const restore = (source: string, ...flags: string[]) =>
  quorate('restore', source, '--name=n1', '--cluster-name=test', `--data-dir=${data}`, ...flags);
const moveAside = (suffix: string) => renameSync(data, data + suffix);

async function putAndStop(signal: 'SIGTERM' | 'SIGKILL') {
  const client = await cluster.connect({ timeoutMs: 60_000 });
  await client.kv.put('a', '1');
  await client.close();
  await cluster.kill('n1', signal);
}

test('a restore never repeats the revisions of the data that it replaces', async () => {
  await putAndStop('SIGTERM');
  const backup = copyOf(data);
  moveAside('.first');
  assert.match(await restore(backup, '--bump-revision=0'), /revision +2\n/, 'a planned move');

  moveAside('.moved');
  await restore(backup, '--bump-revision=5000000000');
  moveAside('.never-started');
  assert.match(await restore(backup), /revision +1000000002 /);

  await cluster.start('n1');
  await putAndStop('SIGKILL');
  moveAside('-second');
  const refusal = { code: 2, stderr: /tokens would go down.*-second may reach[^]*--bump-revision 2000000000 / };
  await assert.rejects(restore(backup), refusal);
  writeFileSync(join(`${data}-second`, 'identity.json'), 'damaged');
  await assert.rejects(restore(backup, '--bump-revision=0'), refusal);
  assert.equal(existsSync(data), false);
  assert.match(await restore(backup, '--bump-revision=2000000000'), /revision +2000000002 /);
});

/** `quorate restore` beside the data that it replaces. */
import assert from 'node:assert/strict';
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { quorate } from '../interop/backup/tools.js';
import { withCluster } from '../process/support/with-cluster.js';
import { put } from '../store/kv-steps.js';
import { copyOf, fresh, OldMember, removeFiles } from '../store/salvage/old-member.js';
import { Program, quoratePath } from '../support/programs.js';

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

/** Moves the data aside, and returns its new path and the flags that restore beside it. */
function replace(directory: string) {
  const target = join(fresh(), 'n1');
  renameSync(directory, `${target}.old`);
  return { old: `${target}.old`, flags: ['--name=n1', `--data-dir=${target}`] };
}

test('a planned move is stopped by a write that only the Raft log has, and not by a failed one', async () => {
  const failing = put('failing', 'value', { lease: 7n });
  const member = await OldMember.start();
  await member.run(put('saved'));
  const backup = copyOf(member.directory);
  await member.run(failing);
  await quorate('restore', backup, '--bump-revision=0', ...replace(copyOf(member.directory)).flags);

  await member.log(put('late'), failing);
  const { old, flags } = replace((await member.kill()).directory);
  await assert.rejects(quorate('restore', backup, '--bump-revision=0', ...flags), { stderr: /tokens would go down/ });
  assert.match(await quorate('restore', old, '--bump-revision=0', ...flags), /revision +3\n/);
});

test('a restore warns if damage hides the earlier revision', async () => {
  const { directory } = await (await OldMember.restored(['key'], 1_000_000_000)).kill();
  const { old, flags } = replace(copyOf(directory));
  removeFiles(old, /^store.*\.(sst|log)$/);
  const { stderr } = await new Program(process.execPath, [quoratePath, 'restore', directory, ...flags]).ended;
  assert.match(stderr, /cannot tell whether .*n1.old has a higher revision/);
});

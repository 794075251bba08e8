/** `quorate restore` beside the data that it replaces. */
import assert from 'node:assert/strict';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { withCluster } from '../process/support/with-cluster.js';
import { put } from '../store/kv-steps.js';
import { copyOf, fresh, OldMember, removeFiles } from '../store/salvage/old-member.js';
import { Program, quoratePath } from '../support/programs.js';

const cluster = await withCluster({ nodes: 1 });
const data = cluster.dataDirectory('n1');

/** Returns the warnings, and then the report. */
async function restoreWith(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Program(process.execPath, [quoratePath, 'restore', ...words]).ended;
  assert.equal(code, 0, stderr);
  return stderr + stdout;
}
const restore = (source: string, ...flags: string[]) =>
  restoreWith(source, '--name=n1', '--cluster-name=test', `--data-dir=${data}`, ...flags);
const moveAside = (suffix: string) => renameSync(data, data + suffix);

function assertNoWarning(output: string, revision: number): void {
  assert.doesNotMatch(output, /go down/);
  assert.equal(Number(/^ *revision +(\d+)/m.exec(output)?.[1]), revision, output);
}

async function putAndStop(signal: 'SIGTERM' | 'SIGKILL') {
  const client = await cluster.connect({ timeoutMs: 60_000 });
  await client.kv.put('a', '1');
  await client.close();
  await cluster.kill('n1', signal);
}

test('a restore warns if it repeats the revisions of the data that it replaces', async (t) => {
  await putAndStop('SIGTERM');
  const backup = copyOf(data);
  const warning = /tokens may go down.*-second may reach[^]*--bump-revision 2000000000 /;

  await t.test('a planned move repeats none', async () => {
    moveAside('.first');
    assertNoWarning(await restore(backup, '--bump-revision=0'), 2);
  });

  await t.test('an earlier restore that never started does not count', async () => {
    moveAside('.moved');
    await restore(backup, '--bump-revision=5000000000');
    moveAside('.never-started');
    assertNoWarning(await restore(backup), 1_000_000_002);
  });

  await t.test('an earlier restore that took a write counts', async () => {
    await cluster.start('n1');
    await putAndStop('SIGKILL');
    moveAside('-second');
    assert.match(await restore(backup), warning);
  });

  await t.test('it also counts if its identity is damaged', async () => {
    rmSync(data, { recursive: true });
    writeFileSync(join(`${data}-second`, 'identity.json'), 'damaged');
    assert.match(await restore(backup, '--bump-revision=0'), warning);
  });

  await t.test('the bump that the warning names is enough', async () => {
    moveAside('.too-low');
    assertNoWarning(await restore(backup, '--bump-revision=2000000000'), 2_000_000_002);
  });
});

/** Moves the data aside, and returns its new path and the flags that restore beside it. */
function replace(directory: string) {
  const target = join(fresh(), 'n1');
  renameSync(directory, `${target}.old`);
  return { old: `${target}.old`, target, flags: ['--name=n1', `--data-dir=${target}`] };
}

test('a planned move warns of a write that only the Raft log has, and not of a failed one', async () => {
  const failing = put('failing', 'value', { lease: 7n });
  const member = await OldMember.start();
  await member.run(put('saved'));
  const backup = copyOf(member.directory);
  await member.run(failing);
  const beforeLate = replace(copyOf(member.directory));
  assert.doesNotMatch(await restoreWith(backup, '--bump-revision=0', ...beforeLate.flags), /go down/);

  await member.log(put('late'), failing);
  const { old, target, flags } = replace((await member.kill()).directory);
  assert.match(await restoreWith(backup, '--bump-revision=0', ...flags), /tokens may go down/);
  rmSync(target, { recursive: true });
  assertNoWarning(await restoreWith(old, '--bump-revision=0', ...flags), 3);
});

test('a restore warns if damage hides the earlier revision', async () => {
  const { directory } = await (await OldMember.restored(['key'], 1_000_000_000)).kill();
  const { old, flags } = replace(copyOf(directory));
  removeFiles(old, /^store.*\.(sst|log)$/);
  assert.match(await restoreWith(directory, ...flags), /cannot tell whether .*n1.old has a higher revision/);
});

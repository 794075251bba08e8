/** A member archives random changes of keys and users. Each restore must give a state that it had at the target. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { CommandBody } from '../../common/operations/commands.js';
import type { Content } from '../model/store-content.js';
import { archivingMembers, atTime } from '../store/archive/archiving-members.js';
import { bytesOf, put, remove } from '../store/kv-steps.js';
import { ADD_ROOT, makeRandom } from '../store/random-operations.js';
import { keptByArchive } from '../store/restore/kept-content.js';

const addUser = (name: string, hash = 'hash'): CommandBody => ({
  type: 'auth.useradd',
  name,
  hash,
  no_password: false,
});

const assertRestored = (restored: { readonly content: Content }, content: Content): void =>
  assert.deepEqual(keptByArchive(restored.content), keptByArchive(content));

function randomCommand(random: (below: number) => number): CommandBody {
  const name = `user${random(2)}`;
  const role = `role${random(2)}`;
  const range = { key: bytesOf(`k${random(2)}`), range_end: bytesOf('l') };
  const commands: CommandBody[] = [
    ...[1, 2, 3, 4].map(() => put(`k${random(5)}`, `${random(1e6)}`)),
    remove(`k${random(5)}`),
    addUser(name, `${random(1e6)}`),
    { type: 'auth.userdelete', name },
    { type: 'auth.userchangepassword', name, hash: `${random(1e6)}` },
    { type: 'auth.usergrantrole', name, role },
    { type: 'auth.roleadd', name: role },
    { type: 'auth.roledelete', role },
    { type: 'auth.rolegrantpermission', role, access: 'read', ...range },
    { type: 'auth.enable' },
    { type: 'auth.disable' },
  ];
  return commands[random(commands.length)] as CommandBody;
}

test('[safety] members that read different backups restore the same state', async (t) => {
  const random = makeRandom(1);
  const { directory, member, stop, restore, survey } = archivingMembers(t);
  const { kv, run, start, backUp, content } = await member();
  await start();
  await backUp();
  await run(put('first'), ...ADD_ROOT);
  for (let count = 0; count < 120; count++) {
    await run(randomCommand(random));
    if (random(8) === 0) await backUp();
    if (random(20) === 0) await stop().then(start);
  }
  await stop();
  const end = await restore();
  assertRestored(end, await content());
  const [span] = (await survey()).restorable;
  assert.deepEqual([span?.first, span?.last], [1, kv.status.revision]);
  for (const time_ms of [span?.first_ms ?? 0, span?.last_ms ?? 0]) await restore(atTime(time_ms));
  for (const name of readdirSync(directory)) if (/(?<!-r1)\.db$/.test(name)) rmSync(join(directory, name));
  assert.deepEqual(await restore(), end);
});

test('[safety] a change of users that a crash kept from the archive is refused where it matters', async (t) => {
  const { world, member, stop, restore } = archivingMembers(t);
  const { run, start, backUp, content } = await member();
  await start();
  await backUp();
  await run(addUser('dismissed'), put('a'));
  const before = await content();
  await stop();
  await run({ type: 'auth.userdelete', name: 'dismissed' }, put('b'), put('c'));
  world.wall_ms += 5_000;
  await start();
  await stop();
  assertRestored(await restore(), await content());
  await assert.rejects(restore({ 'to-revision': '3' }), { message: /users and roles .* unknown/, reachable: 2 });
  assertRestored(await restore({ 'to-revision': '2' }), before);
});

test('after crashes, a restore accepts exactly the revisions that count as restorable, and their times', async (t) => {
  const random = makeRandom(2);
  const { world, member, stop, restore, reach } = archivingMembers(t);
  const { kv, run, start, backUp } = await member();
  const runSome = async (): Promise<void> => {
    for (let count = 0; count < 6; count++) {
      await run(randomCommand(random));
      if (random(12) === 0) await backUp();
    }
  };
  await start();
  await backUp();
  await run(put('first'), ...ADD_ROOT);
  for (let crash = 0; crash < 2; crash++) {
    await runSome();
    await stop();
    await runSome();
    world.wall_ms += 1_000;
    await start();
  }
  await stop();
  const { restorable, unknown_users } = await reach();
  assert.notEqual(unknown_users.length, 0);
  for (let revision = 1; revision <= kv.status.revision; revision++) {
    const restoring = restore({ 'to-revision': `${revision}` });
    if (restorable.some(({ first, last }) => first <= revision && revision <= last)) await restoring;
    else await assert.rejects(restoring, /users and roles .* unknown/, `revision ${revision}`);
  }
  for (const { first, last, first_ms, last_ms } of restorable) {
    await restore(atTime(first_ms));
    if (first < last) await restore(atTime(last_ms));
  }
});

test('a later backup shows that the cluster was idle at a time after its last change', async (t) => {
  const { world, member, stop, restore } = archivingMembers(t);
  const { run, start, backUp, content } = await member();
  await start();
  await backUp();
  await run(put('a'));
  await stop();
  const idle = atTime(world.wall_ms + 60_000);
  await assert.rejects(restore(idle), /the archive ends before that time/);
  world.wall_ms += 120_000;
  await backUp();
  assertRestored(await restore(idle), await content());
});

test('[safety] revisions that are missing near the end of a file do not look like another history', async (t) => {
  const { directory, member, stop, survey } = archivingMembers(t);
  const { run, start, archived } = await member();
  await start();
  const sizes = [];
  const path = () => join(directory, readdirSync(directory)[0] ?? '');
  for (const command of [put('a', 'old'), put('a', 'new'), put('b')]) {
    await run(command);
    await archived();
    sizes.push(statSync(path()).size);
  }
  await stop();
  const [, endOfSecond = 0] = sizes;
  writeFileSync(path(), readFileSync(path()).fill(0, endOfSecond - 8, endOfSecond));
  await start();
  const { abandoned, damaged } = await survey();
  assert.deepEqual([abandoned, damaged.length], [[], 1]);
});

const OTHER_HISTORIES: Record<string, CommandBody[]> = {
  'is shorter': [],
  'has passed it': [put('real'), put('same'), addUser('abandoned'), put('later')],
  'lacks only a user': [put('abandoned'), put('same')],
};

for (const [how, commands] of Object.entries(OTHER_HISTORIES)) {
  test(`[safety] files of an abandoned history are moved aside when the new one ${how}`, async (t) => {
    const { member, stop, restore, survey } = archivingMembers(t);
    const old = await member('n2');
    await old.start();
    await old.backUp();
    await old.run(put('base'), put('abandoned'), put('same'), addUser('abandoned'));
    await stop();

    // Another member shares the directory, and n2 never comes back.
    const { run, start, backUp, content } = await member();
    await run(put('base'), ...commands);
    await start();
    await backUp();
    await run(put('x'), put('y'), put('z'));
    await stop();
    assertRestored(await restore(), await content());
    const { abandoned } = await survey();
    assert.equal(abandoned.length, 1);
    assertRestored(await restore({}, abandoned[0]), await old.content());
  });
}

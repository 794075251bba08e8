/** Restored clusters on whole simulated nodes. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultPut } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { revisionAt } from '../../common/revision-clock.js';
import type { Disk } from '../../store/engine/ports.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { replace } from '../model/replace.js';
import type { ClusterMember, ClusterTwist } from './engine/cluster.js';
import { createIncarnation } from '../../test-kit/testing/simulated/incarnation.js';
import { raftOf } from './members/machines.js';
import { mustBeRestored, restored, restoreOn, restoreVariants } from './variants/restore-variants.js';
import { loseMajority, type Scene, succession } from './variants/succession-variants.js';

const play = (title: string, script: (scene: Scene) => Promise<void>): void =>
  void test(title, async () => assert.ifError(await succession(script)(1)));

for (const variant of restoreVariants) {
  test(`the product passes the script of a broken variant: ${variant.name}`, async () => {
    assert.ifError(await variant.play?.(1));
  });
}

const MINUTE_MS = 60_000;
const YEAR_MS = 365 * 24 * 60 * MINUTE_MS;
/** The clock's revision is then still below the ordinary jump. In other simulations, it is negative. */
const EARLY_MS = Date.UTC(2026, 0, 1) + MINUTE_MS;

/** `succession` adds a minute for each start. The clocks of r1 and r3 are wrong. */
const clocksAt =
  (wall_ms: number): ClusterTwist =>
  (name) => {
    const error_ms = { r1: YEAR_MS, r3: -YEAR_MS }[name] ?? 0;
    return { ports: (own) => ({ ...own, clock: { ...own.clock, wall_ms: () => wall_ms + error_ms } }) };
  };

function assertOfClock(revision: number, wall_ms: number): void {
  assert.ok(revision >= revisionAt(wall_ms) && revision < revisionAt(wall_ms + 10 * MINUTE_MS), `${revision}`);
}

test("[safety] a restored cluster begins at its median clock's revision, or at a large jump", async () => {
  const names = ['r1', 'r2', 'r3'];
  for (const [wall_ms, jump, isOfClock] of [
    [EARLY_MS, 1e9, true],
    [EARLY_MS, 3e9, false],
    [EARLY_MS + YEAR_MS, 3e9, true],
    [EARLY_MS + YEAR_MS, 0, false],
  ] as const) {
    const script = succession(async (s) => {
      s.stopAll();
      const members: ClusterMember[] = [];
      for (const name of names) members.push(s.start(await restored(s, name, names, 'v', jump)));
      await s.leader(members);
      const { revision } = (await s.done((await s.connect()).kv.put('new', 'v'))).header;
      if (isOfClock) assertOfClock(revision, wall_ms);
      else assert.equal(revision, jump + 3);
      const isWhole = ({ kv }: ClusterMember): boolean => kv?.status.revision === revision && kv.status.keys === 2;
      await s.until('all have that revision', () => members.every(isWhole));
    });
    assert.ifError(await script(1, clocksAt(wall_ms)));
  }
});

test('[safety] a forced cluster begins at the revision of its clock', async () => {
  const script = succession(async (s) => {
    await loseMajority(s);
    await s.leader([s.force()]);
    assertOfClock((await s.done((await s.connect()).kv.get('last'))).header.revision, EARLY_MS + YEAR_MS);
  });
  assert.ifError(await script(1, clocksAt(EARLY_MS + YEAR_MS)));
});

/** Calls `before` ahead of each operation that makes something durable. */
function intercepted(disk: Disk, before: () => Promise<void>): Disk {
  return replace(disk, {
    rename: (from, to) => before().then(() => disk.rename(from, to)),
    syncDirectory: (path) => before().then(() => disk.syncDirectory(path)),
    open: async (path) => {
      const file = await disk.open(path);
      return replace(file, {
        sync: () => before().then(() => file.sync()),
        writeSynced: (bytes, at) => before().then(() => file.writeSynced(bytes, at)),
      });
    },
  });
}

const never = new Promise<void>(() => undefined);
const mount = (s: Scene, { disk }: ClusterMember): Disk => disk.mount(createIncarnation(s.cluster.world));

play('a restore that fails at any step leaves an empty directory', async (s) => {
  const member = s.cluster.add('r1', {});
  for (let step = 1; ; step++) {
    let count = 0;
    const disk = intercepted(mount(s, member), async () => assert.notEqual(++count, step));
    if (await s.done(restoreOn(member, disk, ['r1']).catch(() => null))) return assert.ok(step > 5);
    assert.deepEqual([await s.done(disk.list('.')), await member.engines.list('store')], [[], []]);
  }
});

play('a restore that is killed at any step is refused by the node, and can be repeated', async (s) => {
  for (let step = 1, isWhole = false; !isWhole; step++) {
    s.stopAll();
    const member = s.cluster.add('r1', {});
    let count = 0;
    void restoreOn(
      member,
      intercepted(mount(s, member), () => (++count === step ? never : Promise.resolve())),
      ['r1'],
    );
    await s.until('the step is reached', () => count === step);
    member.disk.kill();
    isWhole = (await s.done(mount(s, member).list('.'))).includes('identity.json');
    if (!isWhole) {
      await s.refused('the directory is not used', [s.start(member)], /did not finish/);
      member.engines.beforeWrite = () => Promise.resolve();
      await s.done(restoreOn(member, mount(s, member), ['r1']));
    }
    await mustBeRestored(s, [s.start(member)]);
  }
});

test('a power loss at any step of the founding loses nothing', async () => {
  let left = Infinity;
  const script = succession(async (s) => {
    for (let step = 1, served = false; !served; step++) {
      s.stopAll();
      const members = [await restored(s, 'r1', ['r1', 'r2']), await restored(s, 'r2', ['r1', 'r2'])] as const;
      left = step;
      for (const member of members) s.start(member);
      await s.until('the step is reached', () => left <= 0);
      served = members[0].voters !== null;
      s.cluster.stop(members[0], true);
      s.start(members[0]);
      await mustBeRestored(s, members);
    }
  });
  const disk = (own: Disk): Disk => intercepted(own, () => (--left === 0 ? never : Promise.resolve()));
  assert.ifError(await script(1, (name) => (name === 'r1' ? { disk } : {})));
});

play('a restored directory that has lost its state founds nothing', async (s) => {
  s.stopAll();
  const member = await restored(s, 'r1');
  await member.engines.destroy('store/0');
  await s.refused('it ends', [s.start(member)], /restored state is damaged/);
});

play('a client of the old cluster fails its open write as possibly applied, then follows', async (s) => {
  for (const follower of [s.survivor, s.third]) s.cluster.stop(follower, true);
  const open = assert.rejects(s.client.kv.put('open', 'v'), { message: /cluster ID mismatch/, maybe_applied: true });
  await s.pass(50);
  s.stopAll();
  await mustBeRestored(s, [s.start(await restored(s, 'r1'))]);
  await s.done(open);
  assert.deepEqual(
    [(await s.done(s.client.kv.get('saved'))).count, (await s.done(s.client.kv.get('open'))).count],
    [1, 0],
  );
});

play('a write that has seen more than the log holds is expired, but only by a confirmed leader', async (s) => {
  const put = async (beyond: number): Promise<string> => {
    const { log, hardState } = raftOf(s.first) ?? assert.fail('it does not run');
    const id = { client: new Uint8Array(16), number: beyond, since: log.last + beyond };
    const request = { op: 'kv.put', body: defaultPut(Uint8Array.of(1)) } as const;
    const pending = { request, principal: ANONYMOUS, id, timeout_ms: 5_000, term: hardState.currentTerm };
    const given = await s.done(new Promise<Answer>((answer) => s.first.node?.request([{ ...pending, answer }])));
    return given.ok ? 'applied' : given.error.message;
  };
  assert.match(await put(1), /request expired/);
  assert.equal(await put(0), 'applied');
  s.apart([s.first], [s.survivor, s.third]);
  assert.match(await put(1), /not leader/);
});

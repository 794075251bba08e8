/** A member that makes no progress sends its watchers to the others, and only such a member does. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { errors } from '../../../common/api/errors.js';
import { principalOf } from '../../../common/api/principal.js';
import type { Member } from '../../../test-kit/testing/member.js';
import { MemoryNetwork } from '../../../transport/memory/network.js';
import { SiteLinks } from '../../simulation/links/site-links.js';
import {
  etcdWatcher,
  followersAt,
  plainClient,
  readiness,
  type Scene,
  type Stall,
  stalledCluster,
  watchersAt,
} from './stalled-cluster.js';

const HUNG_MS = 1e9;
const AWAY = 'this member is behind and makes no progress: sending its watchers to other members';
const BACK = 'this member has caught up: accepting watchers again';

/** Stalls the member while at least one write is applied elsewhere. Returns the function that ends the stall. */
type Staller = (scene: Scene, member: Member) => Promise<() => void>;

const hungLog: Staller = async ({ write }, member) => {
  member.slowDisk(HUNG_MS);
  await write();
  return () => member.slowDisk(0);
};

const noEntries: Staller = async ({ write, stallsOf }, member) => {
  stallsOf(member).begin('entries');
  await write();
  return () => stallsOf(member).end('entries');
};

/** A leader that applies nothing responds to no write, so the test cannot wait for them. */
const hungFlush: Staller = async ({ client, cluster, stallsOf }, member) => {
  stallsOf(member).begin('flush');
  for (let i = 0; i < 15; i++) {
    void client.text.put('other', '').catch(() => undefined);
    await cluster.advance(20);
  }
  return () => stallsOf(member).end('flush');
};

const stuckSnapshot =
  (stall: Stall): Staller =>
  async ({ write, stallsOf, until }, member) => {
    stallsOf(member).begin(stall);
    stallsOf(member).begin('entries');
    await write(90, 10);
    stallsOf(member).end('entries');
    await until(() => member.node?.stats()?.rebuilding === true, 1_000);
    return () => stallsOf(member).end(stall);
  };

const cases: readonly (readonly [string, 'leader' | 'follower', Staller])[] = [
  ['a hung log', 'follower', hungLog],
  ['a hung log', 'leader', hungLog],
  ['a hung flush', 'follower', hungFlush],
  ['a hung flush', 'leader', hungFlush],
  ['a snapshot that does not arrive', 'follower', stuckSnapshot('download')],
  ['a snapshot that cannot be opened', 'follower', stuckSnapshot('switch')],
  ['heartbeats but no entries', 'follower', noEntries],
];

for (const [what, role, stall] of cases) {
  test(`a ${role} with ${what} sends every kind of watcher to other members, and comes back`, async (t) => {
    const scene = await stalledCluster(t);
    const { cluster, lines, write, behind, until } = scene;
    const member = cluster.member(role);
    const followers = await followersAt(scene, member);
    await cluster.advance(3_000);
    const expectAllAt = async (last: string): Promise<void> => {
      await cluster.advance(1_000);
      const all = Array.from({ length: Number(last) }, (_, at) => String(at + 1));
      for (const [name, seen] of followers) {
        const values = seen().filter((value) => value !== '0');
        assert.deepEqual(values, name.startsWith('view') ? [last] : all, name);
      }
    };

    const heal = await stall(scene, member);
    await until(() => behind().includes(member.name), 5_000);
    await until(() => ![member, undefined].includes(cluster.leader()), 2_000);
    await expectAllAt(await write(2));
    const asked_ms = cluster.now_ms;
    assert.match((await readiness(scene, member)).text, /\[-\]not_behind failed: this member is behind the others/);
    assert.equal(cluster.now_ms, asked_ms, 'no check waits for its timeout');
    await cluster.advance(10_000);
    assert.equal(watchersAt(member), 0);

    heal();
    await until(() => behind().length === 0, 15_000);
    assert.equal((await readiness(scene, member)).ok, true);
    // The watcher of its etcd API returns.
    await until(() => watchersAt(member) > 0, 5_000);
    await expectAllAt(await write(2));
    assert.deepEqual(lines, [`${member.name}: ${AWAY}`, `${member.name}: ${BACK}`]);
  });
}

test('a member that is behind serves serializable reads by name, and nothing that follows keys', async (t) => {
  const scene = await stalledCluster(t);
  const { cluster, run, behind, until } = scene;
  const member = cluster.member('follower');
  const { send } = plainClient(scene, 'plain');
  const at = `member.${member.name}`;
  const old = await run(send('watch.history', { key: 'config/x', cursor: '' }));
  await hungLog(scene, member);
  const ahead = await run(
    send(`member.${cluster.member('leader').name}.watch.history`, { key: 'config/x', cursor: '' }),
  );
  // This request waits for the member to reach its cursor.
  const waiting = send(`${at}.watch.history`, { key: 'config/x', cursor: ahead.cursor, wait_ms: 50_000 });
  await until(() => behind().length > 0, 5_000);

  const rejections = [
    waiting,
    send(`${at}.watch.history`, { key: 'config/x', cursor: old.cursor }),
    send(`${at}.watch.create`, { key: 'config/x' }),
  ];
  for (const { error } of await run(Promise.all(rejections))) {
    assert.deepEqual([error?.message, error?.retry], [errors.MemberBehind.message, true]);
  }
  const { kvs } = await run(send(`${at}.kv.range`, { key: 'config/x', serializable: true }));
  assert.equal(kvs[0]?.value, '0');
  for (let i = 0; i < 6; i++) {
    assert.equal((await run(send('watch.history', { key: 'config/x', cursor: old.cursor }))).events[0]?.kv.value, '1');
  }

  const seen = await etcdWatcher(scene, member);
  await cluster.advance(1_000);
  await scene.write(1, 100);
  assert.deepEqual(seen(), ['2']);
});

test('a disk that works only now and then does not bring its member back each time', async (t) => {
  const scene = await stalledCluster(t);
  const member = scene.cluster.member('follower');
  for (let round = 0; round < 5; round++) {
    member.slowDisk(HUNG_MS);
    await scene.write(10, 500);
    member.slowDisk(0);
    await scene.write(3, 500);
  }
  assert.deepEqual(scene.lines, [`${member.name}: ${AWAY}`]);
});

test('a member that is behind takes watchers again once no other member makes progress', async (t) => {
  const scene = await stalledCluster(t);
  const { cluster, behind, until } = scene;
  const member = cluster.member('follower');
  await noEntries(scene, member);
  await until(() => behind().length > 0, 5_000);
  for (const other of cluster.members) if (other !== member) other.kill();
  await until(() => behind().length === 0, 10_000);
  await etcdWatcher(scene, member);
  await until(() => watchersAt(member) > 0, 5_000);
});

const harmless: Record<string, (scene: Scene) => Promise<void>> = {
  'a disk hangs, but nothing is written': async ({ cluster }) => {
    cluster.member('follower').slowDisk(HUNG_MS);
  },
  'all logs hang': async ({ cluster, writeBlindly }) => {
    for (const member of cluster.members) member.slowDisk(HUNG_MS);
    writeBlindly();
  },
  'all flushes hang, and the members stop at different entries': async (scene) => {
    const { cluster, stallsOf, write, writeBlindly } = scene;
    stallsOf(cluster.member('follower')).begin('flush');
    await write(5, 100);
    for (const member of cluster.members) stallsOf(member).begin('flush');
    for (let i = 0; i < 30; i++) {
      writeBlindly();
      await cluster.advance(20);
    }
    assert.ok(new Set(cluster.members.map((member) => member.status().revision)).size > 1);
  },
  'a member was paused': async ({ cluster, write }) => {
    const member = cluster.member('follower');
    member.pause();
    await write(10, 1_000);
    member.resume();
  },
  'the quorum is lost just after a write that one member missed': async (scene) => {
    const member = scene.cluster.member('follower');
    await noEntries(scene, member);
    await scene.cluster.advance(1_500);
    for (const other of scene.cluster.members) if (other !== member) other.kill();
  },
};

for (const [what, cause] of Object.entries(harmless)) {
  test(`nobody is sent away if ${what}`, async (t) => {
    const scene = await stalledCluster(t);
    await cause(scene);
    await scene.cluster.advance(15_000);
    assert.deepEqual(scene.lines, []);
  });
}

test('nobody is sent away if all disks are slow, and one is slower still', async (t) => {
  const { cluster, writeBlindly, lines } = await stalledCluster(t, { hasSmallLimits: false });
  const slowest = cluster.member('follower');
  for (const member of cluster.members) member.slowDisk(member === slowest ? 1_000 : 150);
  for (let i = 0; i < 150; i++) {
    writeBlindly();
    await cluster.advance(200);
  }
  assert.ok(slowest.status().revision < cluster.member('leader').status().revision);
  assert.deepEqual(lines, []);
});

/** Puts the member at a site of its own, behind a link of 1 Mbit/s. */
function thinLinkTo(t: TestContext, { cluster }: Scene, member: Member): void {
  const links = new SiteLinks(cluster.scheduler.world, { mbit: 1, round_trip_ms: 40 }, [member.name]);
  for (const other of cluster.members) if (other !== member) links.place(other.name, 'main');
  const { clock } = cluster.connect('cable');
  const schedule = Reflect.get(MemoryNetwork.prototype, 'schedule');
  t.mock.method(MemoryNetwork.prototype, 'schedule', function (this: unknown, ...sent: Parameters<typeof schedule>) {
    const [message] = sent;
    const delay_ms = links.carry(message.from, message.to, message.bytes.length, 0);
    clock.setTimeout(() => schedule.apply(this, sent), delay_ms);
  });
}

const putLarge = ({ run, client }: Scene) => run(client.text.put('large', 'x'.repeat(1e6)));

test('nobody is sent away while a large write crosses a thin link', async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false });
  const { cluster, until, lines } = scene;
  const member = cluster.member('follower');
  thinLinkTo(t, scene, member);
  await putLarge(scene);
  const { revision } = cluster.member('leader').status();
  await cluster.advance(6_000);
  assert.ok(member.status().revision < revision);
  await until(() => member.status().revision === revision, 10_000);
  assert.deepEqual(lines, []);
});

test('a large write that is still arriving does not excuse a hung log', async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false });
  const member = scene.cluster.member('follower');
  thinLinkTo(t, scene, member);
  await hungLog(scene, member);
  await putLarge(scene);
  await scene.until(() => scene.behind().includes(member.name), 5_000);
});

test('a stuck leader hands over to the member that is furthest', async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false });
  const { cluster, client, stallsOf, until } = scene;
  const [leader, far] = [cluster.member('leader'), cluster.member('follower')];
  await cluster.advance(2_000);
  thinLinkTo(t, scene, far);
  stallsOf(leader).begin('apply');
  for (let i = 0; i < 3; i++) void client.text.put('large', 'x'.repeat(1e6)).catch(() => undefined);
  await until(() => ![leader, far, undefined].includes(cluster.leader()), 7_000);
});

test("a watcher of etcd's API moves there and back after its token has expired, but gets no new rights", async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false, settings: { token_ttl_ms: 5_000 } });
  const { cluster, client, run, open, behind, until } = scene;
  await run(client.auth.userAdd('root', 'secret'));
  await run(client.auth.roleAdd('root'));
  await run(client.auth.userGrantRole('root', 'root'));
  await run(client.auth.enable());
  const root = await open('root');
  const put = (value: string) => run(root.text.put('config/x', value));
  const member = cluster.member('follower');
  const { token } = await run(client.auth.authenticate('root', 'secret'));
  const seen = await etcdWatcher(scene, member, principalOf(token));
  await cluster.advance(6_000);
  const late = await etcdWatcher(scene, member, principalOf(token));

  member.slowDisk(HUNG_MS);
  await put('1');
  await until(() => seen().length > 0, 8_000);
  member.slowDisk(0);
  await until(() => behind().length === 0, 10_000);
  await cluster.advance(2_000);
  await put('2');
  await cluster.advance(1_000);
  assert.deepEqual(seen(), ['1', '2']);
  assert.deepEqual(late(), [errors.InvalidAuthToken.message]);
});

test('a stall is noticed even if heartbeats are further apart than a report is valid', async (t) => {
  const scene = await stalledCluster(t, { hasSmallLimits: false, settings: { tick_ms: 1_500 } });
  const member = scene.cluster.member('follower');
  await noEntries(scene, member);
  await scene.until(() => scene.behind().includes(member.name), 15_000);
});

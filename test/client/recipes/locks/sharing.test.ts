/** Callers that share a holder object take turns. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../../client/index.js';
import { toText } from '../../../../common/base/bytes.js';
import { createChance } from '../../../../test-kit/testing/simulated/random.js';
import { follow } from '../../client-of.js';
import { type AnyHolder, HOLDERS, ofElection, recipesOf } from '../holders.js';

const TTL_MS = 60_000;

test('each recipe that returns a lock or an election has a row', () => {
  const returnsHolder = /(?<=^export function )\w+(?=\([^)]*\): (Lock|RwMutex|Election) {)/gm;
  const found = readdirSync('client/recipes', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => readFileSync(`client/recipes/${path}`, 'utf8').match(returnsHolder) ?? [])
    .filter((name) => name in quorate);
  assert.deepEqual(found.sort(), [...recipesOf(HOLDERS), 'resumeElection'].sort());
});

async function start(t: TestContext, create: (session: quorate.Session, name: string) => AnyHolder) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  t.after(() => cluster.close());
  const [client, admin] = [await cluster.client(), await cluster.client()];
  const session = await quorate.openSession(client, { ttlMs: TTL_MS });
  const holder = create(session, 'job');
  return {
    cluster,
    client,
    session,
    holder,
    keys: async () => (await admin.kv.get('job/', { prefix: true })).count,
    passes: async (guard: quorate.Comparison) => (await admin.kv.txn().if(guard).commit()).succeeded,
    deleteKey: () => admin.kv.delete(holder.state().key ?? ''),
    /** The outcomes of the calls a little later. */
    states: async (...calls: readonly ReturnType<typeof follow<number>>[]) => {
      await cluster.advance(500);
      return calls.map(({ error, state }) => error?.code ?? state);
    },
  };
}

for (const [name, create] of Object.entries(HOLDERS)) {
  test(`[safety] ${name}: the oldest caller is inside alone, whoever comes, gives up or leaves`, async (t) => {
    const { holder, keys, passes, states } = await start(t, create);
    const chance = createChance(1);
    const line: { readonly stop: AbortController; readonly call: ReturnType<typeof follow<number>> }[] = [];
    for (let step = 0; step < 60 || line.length > 0; step++) {
      if (step < 60 && chance.happens(0.55)) {
        const stop = new AbortController();
        line.push({ stop, call: follow(holder.enter({ signal: stop.signal })) });
      } else if (line.length > 1 && chance.happens(0.3)) {
        line.splice(chance.below(1, line.length), 1)[0]?.stop.abort();
      } else if (line.shift() !== undefined) {
        const guard = holder.guard();
        await (chance.happens(0.5) ? holder.leave() : holder.dispose());
        assert.equal(await passes(guard), false);
      }
      assert.deepEqual(
        await states(...line.map(({ call }) => call)),
        line.map((_, at) => (at === 0 ? 'ok' : 'open')),
      );
      const { token, held } = holder.state();
      assert.deepEqual([token, held, await keys()], [line[0]?.call.value, line.length > 0, Math.min(1, line.length)]);
      if (!held) continue;
      assert.ok(await passes(holder.guard()));
      await assert.rejects(holder.enter({ timeoutMs: 0 }), quorate.LockHeldError);
    }
  });

  test(`${name}: a wait ends with its timeout, its session or its client`, async (t) => {
    for (const end of ['session', 'client'] as const) {
      const stage = await start(t, create);
      const { holder, states } = stage;
      await holder.enter();
      const calls = [follow(holder.enter({ timeoutMs: 100 })), follow(holder.enter()), follow(holder.enter())];
      assert.deepEqual([await states(...calls), holder.state().held], [['DeadlineExceeded', 'open', 'open'], true]);
      await stage[end].close();
      assert.deepEqual(await states(...calls), ['DeadlineExceeded', 'Unknown', 'Unknown']);
    }
  });

  test(`[safety] ${name}: a stray release, or one with wrong options, does not touch the next caller`, async (t) => {
    const { holder, states } = await start(t, create);
    await holder.enter();
    const calls = [follow(holder.enter()), follow(holder.enter())];
    await assert.rejects(holder.leave({ timeoutMs: '1' }), /timeoutMs of (unlock|resign) is a string/);
    await Promise.allSettled([holder.leave(), holder.leave()]);
    await Promise.allSettled([holder.leave(), holder.dispose()]);
    assert.throws(() => holder.guard(), /already been released|not leader/);
    assert.deepEqual(await states(...calls), ['ok', 'open']);
  });

  test(`[safety] ${name}: a release outlasts an outage, and admits one caller`, async (t) => {
    const { cluster, client, holder, states } = await start(t, create);
    await holder.enter();
    const calls = [follow(holder.enter()), follow(holder.enter())];
    await states();
    cluster.cutOff(client);
    const leaving = follow(holder.leave());
    await cluster.advance('15s');
    assert.equal(leaving.state, 'open');
    cluster.heal();
    await cluster.advance('10s');
    assert.deepEqual([leaving.state, await states(...calls), holder.state().held], ['ok', ['ok', 'open'], true]);
  });

  test(`${name}: a caller that has lost its hold, and asks again, does not wait for itself`, async (t) => {
    const { holder, keys, passes, deleteKey } = await start(t, create);
    let token = await holder.enter();
    for (const timeoutMs of [1_000, 0]) {
      await deleteKey();
      await assert.rejects(holder.enter({ timeoutMs }), /is lost: .* must first unlock or resign/);
      assert.equal(await passes(holder.guard()), false);
      await holder.leave();
      const next = await holder.enter({ timeoutMs });
      assert.ok(next > token && holder.state().held);
      token = next;
    }
    await holder.leave();
    assert.equal(await keys(), 0);
  });
}

test('calls of one mutex object keep their order among the other calls of the session', async (t) => {
  const { session, holder, states } = await start(t, HOLDERS.createMutex);
  await holder.enter();
  const calls = [follow(holder.enter()), follow(quorate.createMutex(session, 'job').lock())];
  await holder.leave();
  assert.deepEqual(await states(...calls), ['ok', 'open']);
});

test('the end of its block ends a campaign that waits', async (t) => {
  const { client, holder, keys, states } = await start(t, HOLDERS.createElection);
  await quorate.createElection(await quorate.openSession(client), 'job').campaign('rival');
  const call = follow(holder.enter());
  await states();
  await assert.rejects(holder.leave(), /not won yet; abort the campaign's signal/);
  await holder.dispose();
  assert.deepEqual([await states(call), await keys()], [['Canceled'], 1]);
});

test('[safety] a campaign that waits leaves the value and the key of a leader, also of a resumed one', async (t) => {
  const { client, session, holder, states } = await start(t, HOLDERS.createElection);
  const value = async () => toText((await quorate.leaderOf(client, 'job')).value);
  const fencingToken = await holder.enter({}, 'first');
  await assert.rejects(holder.enter({ timeoutMs: 500 }, 'waiting'), { code: 'DeadlineExceeded' });
  const resumed = ofElection(quorate.resumeElection(session, 'job', { key: holder.state().key ?? '', fencingToken }));
  const calls = ['second', 'third'].map((next) => follow(resumed.enter({}, next)));
  assert.deepEqual([await states(...calls), await value()], [['open', 'open'], 'first']);
  await resumed.leave();
  assert.deepEqual([await states(...calls), await value()], [['ok', 'open'], 'second']);
});

test('an election refuses a value, a key or a token that cannot be right, before it writes', async (t) => {
  const { session, holder, keys } = await start(t, HOLDERS.createElection);
  await assert.rejects(holder.enter({}, 7 as never), /the value is number/);
  const key = `job/${session.lease.toString(16)}`;
  const resume = (resumed: object) => () => quorate.resumeElection(session, 'job', resumed as never);
  for (const wrong of ['', 'job/config', 'job/1', `other/${key}`, undefined]) {
    assert.throws(resume({ key: wrong, fencingToken: 1 }), /the key given to resumeElection/);
  }
  for (const wrong of [0, 1.5, '1', undefined]) {
    assert.throws(resume({ key, fencingToken: wrong }), /the fencingToken given to resumeElection/);
  }
  assert.equal(await keys(), 0);
});

/** The doctor's verdict must agree with a put, also where the leader is slow to answer or has only just gone. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ClientLink } from '../../../transport/ports/link.js';
import { patient, textOf } from './in-memory.js';

const ROOT = { name: 'root', password: 'secret' };
const GIVING_UP = /disaster-recovery|force-new-cluster|member replace|Restart (the members|at least|n\d)|is stopped/;

/** A cluster with users, and a way to it on which each request for the leader waits in line. */
async function withSlowLeader(t: TestContext, members: number, wait_ms: number) {
  const parts = await patient(t, { members });
  const { cluster, client, run, open } = parts;
  await run(client.auth.userAdd(ROOT.name, ROOT.password));
  await run(client.auth.userGrantRole(ROOT.name, 'root'));
  await run(client.auth.enable());
  const root = await open({ username: ROOT.name, userPassword: ROOT.password });
  const { clock } = cluster.connect('line');
  const followers = cluster.members.filter((member) => member !== cluster.leader());

  const through = (link: ClientLink): ClientLink => {
    const stream: ClientLink['stream'] = (subject, body, headers, listener) => {
      const isLate = subject.includes('.member.')
        ? subject.includes(`.${cluster.leader()?.name}.`)
        : !subject.startsWith('$SRV') && !subject.endsWith('.leaderless');
      const isShared = subject === 'quorate.maintenance.status' && followers.length > 0;
      if (isShared)
        return link.stream(`quorate.member.${followers[0]?.name}.maintenance.status`, body, headers, listener);
      if (!isLate) return link.stream(subject, body, headers, listener);
      return link.stream(subject, body, headers, {
        message: (message) => void clock.setTimeout(() => listener.message(message), wait_ms),
        ended: (error) => listener.ended(error),
      });
    };
    return Object.create(link, { stream: { value: stream } }) as ClientLink;
  };

  const keepWriting = (): void => {
    root.kv.put('key', 'value').catch(() => undefined);
    clock.setTimeout(keepWriting, 500);
  };
  return { ...parts, through, keepWriting };
}

for (const [members, wait_ms] of [
  [3, 3_000],
  [3, 20_000],
  [1, 3_000],
] as const) {
  test(`a leader of ${members} that commits, and answers after ${wait_ms} ms, is not missing`, async (t) => {
    const { diagnosis, through, keepWriting } = await withSlowLeader(t, members, wait_ms);
    keepWriting();
    for (const login of [ROOT, undefined]) {
      const { health, verdict, findings } = await diagnosis({ login }, through);
      assert.notEqual(health, 'down', verdict);
      assert.doesNotMatch(findings.map(textOf).join(), GIVING_UP);
    }
  });
}

test('a leader that is followed, but neither answers nor commits, is no reason to give members up', async (t) => {
  const { diagnosis, through } = await withSlowLeader(t, 3, 20_000);
  const { health, findings } = await diagnosis({ login: ROOT }, through);
  assert.deepEqual([health, findings[0]?.what], ['down', 'The leader does not respond to reads.']);
  assert.doesNotMatch(findings.map(textOf).join(), GIVING_UP);
});

test('it waits for an election, as a put does', async (t) => {
  const { cluster, diagnosis } = await patient(t, { members: 3 });
  const leader = cluster.member('leader');
  leader.kill();
  const { health, findings } = await diagnosis();
  assert.deepEqual([health, findings.flatMap(({ members }) => members)], ['warning', [leader.name]]);
});

/** Barriers that are used more than once, by participants of which one is far away. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../client/index.js';
import { numbers, startCrowd } from './crowd.js';

const PARTICIPANTS = 4;
const ROUNDS = 3;

test('nobody begins or ends a round of a double barrier before the others', async (t) => {
  const { clients, run } = await startCrowd(t, PARTICIPANTS);
  const steps: string[] = [];
  const takePart = async (client: quorate.Client): Promise<void> => {
    const barrier = quorate.createDoubleBarrier(await quorate.openSession(client), 'b', PARTICIPANTS);
    for (let round = 0; round < ROUNDS; round++) {
      await barrier.enter();
      steps.push('entered');
      await barrier.leave();
      steps.push('left');
    }
  };
  await run(Promise.all(clients.map(takePart)));
  const round = ['entered', 'left'].flatMap((step) => clients.map(() => step));
  const rounds = numbers(ROUNDS).flatMap(() => round);
  assert.deepEqual(steps, rounds);
});

test('a double barrier waits for the replacement of a dead participant', async (t) => {
  const crowd = await startCrowd(t, 3);
  const sessions = await crowd.run(Promise.all(crowd.clients.map((client) => quorate.openSession(client))));
  const [survivor, dead, replacement] = sessions.map((session) => quorate.createDoubleBarrier(session, 'b', 2));
  assert.ok(survivor && dead && replacement);
  await crowd.run(Promise.all([survivor.enter(), dead.enter()]));
  await crowd.run(Promise.resolve(sessions[1]?.close()));
  await crowd.run(replacement.enter());
  await assert.rejects(crowd.run(survivor.leave({ timeoutMs: 1_000 })), /not all participants left/);
});

test('one participant of a double barrier never counts twice', async (t) => {
  const { client, run } = await startCrowd(t, 1);
  const session = await run(quorate.openSession(client));
  const create = () => quorate.createDoubleBarrier(session, 'b', 2);
  const barrier = create();
  const enterAlone = () => assert.rejects(barrier.enter({ timeoutMs: 500 }), { code: 'DeadlineExceeded' });
  await run(enterAlone().then(enterAlone));
  const entering = barrier.enter();
  await run(assert.rejects(barrier.enter(), /has already entered/));
  await run(Promise.all([entering, create().enter()]));
  await run(assert.rejects(barrier.enter(), /has already entered/));
  for (const count of [0, 1.5, '2', undefined]) {
    assert.throws(() => quorate.createDoubleBarrier(session, 'b', count as number), /a whole number above 0/);
  }
});

test('a barrier releases all its waiters, although it is raised again at once', async (t) => {
  const { cluster, client, clients, run } = await startCrowd(t, PARTICIPANTS);
  const barrier = quorate.createBarrier(client, 'b');
  await run(barrier.hold());
  for (let round = 0; round < ROUNDS; round++) {
    const waiting = Promise.all(clients.map((each) => quorate.createBarrier(each, 'b').wait()));
    await cluster.advance(1_000);
    await run(barrier.release().then(() => barrier.hold()));
    await run(waiting);
  }
});

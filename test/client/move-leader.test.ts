/** `moveLeader` takes a member's name, and sends its id to the current leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { benchOf, errorOfCall } from './client-of.js';
import { noAnswer } from './scripted-link.js';

test('a name is looked up in the member list, an id is not', async () => {
  const { client, sent } = await benchOf();
  const byName = client.maintenance.moveLeader('n2');
  const [list] = await sent();
  assert.equal(list?.subject, 'quorate.cluster.list');
  list?.answerAll();
  const byId = client.maintenance.moveLeader(7n);
  const moves = await sent();
  assert.deepEqual(
    moves.map(({ subject, requests }) => [subject, requests[0]?.request.body]),
    [
      ['quorate.maintenance.moveleader', { target: 7n }],
      ['quorate.maintenance.moveleader', { target: 2n }],
    ],
  );
  for (const move of moves) move.answerAll();
  assert.equal((await byName).header.memberId, 1n);
  await byId;
});

test('the error for an unknown name lists the members', async () => {
  const { client, sent } = await benchOf();
  const call = errorOfCall(client.maintenance.moveLeader('n9'));
  for (const list of await sent()) list.answerAll();
  assert.equal((await call).message, 'quorate: client: no member is named "n9"; the members are n1, n2');
  assert.match((await errorOfCall(client.maintenance.moveLeader('n 1'))).message, /member name "n 1" is not valid/);
});

test('a former leader’s refusal is retried, a transfer that took too long is not', async () => {
  const { client, sent, clock } = await benchOf();
  const call = errorOfCall(client.maintenance.moveLeader(2n));
  for (const move of await sent()) move.answerAll(() => noAnswer('NotLeader'));
  await clock.pass(100);
  const [again] = await sent();
  assert.equal(again?.subject, 'quorate.maintenance.moveleader');
  again?.answerAll(() => noAnswer('TimeoutLeaderTransfer'));
  assert.match((await call).message, /leader transfer took too long/);
});

/** Probes for late answers: when they are sent and where, and what makes the client repeat its open calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { benchOf, follow } from '../client-of.js';
import { TERM } from '../scripted-link.js';

test('quick responses and an idle client cost no probe', async () => {
  const { client, link, clock } = await benchOf();
  link.onSent = (message) => void clock.setTimeout(() => message.answerAll(), 9);
  for (let i = 0; i < 20; i++) await Promise.all([client.kv.put('k', 'v'), clock.pass(9)]);
  await clock.pass(5_000);
  assert.deepEqual(link.probed, []);
});

test('late calls share probes, which become rarer; a leader that is only slow gets nothing twice', async () => {
  const { client, link, clock, sent } = await benchOf();
  for (let i = 0; i < 50; i++) follow(client.kv.put(`k${i}`, 'v'));
  await clock.pass(10);
  assert.deepEqual(link.probed, ['quorate.batch']);
  await clock.pass(490);
  link.probed.length = 0;
  await clock.pass(450);
  assert.equal(link.probed.length, 5);
  assert.equal((await sent()).length, 1);
});

for (const [sign, probesGet] of [
  ['no responders', 'noResponders'],
  ['a higher term', TERM + 1],
] as const) {
  test(`after ${sign} the open calls are repeated at once, in order and under their ids`, async () => {
    const { client, link, clock, sent } = await benchOf();
    const calls = [client.kv.put('k', 'v'), client.kv.get('k')];
    const [first] = await sent();
    link.probesGet = probesGet;
    await clock.pass(10);
    const [second, ...more] = await sent();
    assert.deepEqual([second?.client, second?.requests, more], [first?.client, first?.requests, []]);
    second?.answerAll();
    await Promise.all(calls);
  });
}

test('a slow first call is not repeated for the first term that the client sees', async () => {
  const { client, clock, sent } = await benchOf({ unprimed: true });
  follow(client.kv.get('k'));
  await clock.pass(500);
  assert.equal((await sent()).length, 1);
});

test('after "no responders", a call is retried every 10 ms at first', async () => {
  const { client, link, clock, sent } = await benchOf();
  link.onSent = (message) => message.fail('noResponders');
  follow(client.kv.put('k', 'v'));
  await clock.pass(250);
  assert.equal((await sent()).length, 26);
});

test('a user who may not send batches is probed for on the subject of its reads', async () => {
  const { client, link, clock, sent } = await benchOf({ unprimed: true });
  follow(client.kv.get('k'));
  (await sent())[0]?.fail('denied');
  await clock.pass(100);
  assert.deepEqual([...new Set(link.probed)], ['quorate.kv.range']);
});

test('a blocking call is not probed for', async () => {
  const { client, link, clock } = await benchOf();
  follow(client.maintenance.defragment());
  await clock.pass(900);
  assert.deepEqual(link.probed, []);
});

test('a probe without a response has the server checked', async () => {
  const { client, link, clock } = await benchOf();
  let suspected = false;
  link.suspect = () => void (suspected = true);
  link.probesGet = 'timeout';
  follow(client.kv.put('k', 'v'));
  await clock.pass(100);
  assert.ok(suspected);
});

/** What the client does when a NATS server swallows its messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchResponse } from '../../../common/api/watch-types.js';
import { benchOf, follow } from '../client-of.js';
import { turn } from '../manual-clock.js';

for (const [title, isLost, repeats] of [
  ['a probe that overtakes lost ones has the open calls repeated, once', true, 1],
  ['probes that are answered late but in order repeat nothing', false, 0],
] as const) {
  test(title, async () => {
    const { client, link, clock, sent } = await benchOf();
    const request = link.request.bind(link);
    const held: (() => void)[] = [];
    link.request = (...given) => new Promise((resolve) => held.push(() => resolve(request(...given))));
    follow(client.kv.put('k', 'v'));
    await sent();
    await clock.pass(200);
    link.request = request;
    if (!isLost) for (const answer of held) answer();
    await clock.pass(500);
    assert.equal((await sent()).length, repeats);
    await client.close();
  });
}

test('a watch has the server checked when a heartbeat is late, and not before', async () => {
  const { client, link, clock } = await benchOf();
  let checks = 0;
  link.suspect = () => void checks++;
  client.watch('k');
  await turn();
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 5, { created: true })] });
  for (const sent of link.sent.splice(0)) sent.answerAll();
  for (let second = 0; second < 5; second++) {
    await clock.pass(1_000);
    link.opened[0]?.send({ number: 1, heartbeat: { leader: true, behind: [] }, responses: [] }, 5);
  }
  assert.equal(checks, 0);
  await clock.pass(1_060);
  assert.notEqual(checks, 0);
  await client.close();
});

test('a list of the members that is swallowed several times is still answered within two seconds', async () => {
  const { client, link, clock } = await benchOf();
  let swallowed = 0;
  link.onSent = (message) => void (swallowed++ >= 3 && message.answerAll());
  const list = follow(client.cluster.memberList());
  await clock.pass(2_000);
  assert.equal(list.state, 'ok');
  await client.close();
});

test('a call that was lost with the connection is not waited for longer the next time', async () => {
  const { client, clock, sent } = await benchOf();
  follow(client.kv.put('k', 'v'));
  (await sent())[0]?.fail('disconnected');
  await clock.pass(700);
  assert.equal((await sent()).length, 2);
  await client.close();
});

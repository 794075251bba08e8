/** Requests and responses on a slow link: little queues up, nothing crosses twice, and losses are still made good. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FORWARDING } from '../../../client/connection/server-options.js';
import { follow } from '../client-of.js';
import { overSlowLink } from './slow-link.js';

const MB = 1_000_000;
const NARROW = { mbit: 10, rtt_ms: 40 };
const large = new Uint8Array(MB);

for (const path of [NARROW, { mbit: 50, rtt_ms: 2 }, { mbit: 20, rtt_ms: 400 }])
  for (const size of [MB, 50_000, 2_000])
    for (const op of ['put', 'get'])
      test(`${op}s of ${size} bytes follow a link of ${path.mbit} Mbit/s and ${path.rtt_ms} ms`, async () => {
        const { client, link, finish } = await overSlowLink(path);
        const total = 6 * MB;
        const call = () => (op === 'put' ? client.kv.put('k', large.subarray(0, size)) : client.kv.get(`${size}`));
        const took_ms = await finish(...Array.from({ length: total / size }, call));
        const { bytes, longest_queue_ms } = op === 'put' ? link.up : link.down;
        assert.ok(bytes > total && bytes < 1.15 * total, `${bytes} bytes`);
        assert.ok(longest_queue_ms < 400 + path.rtt_ms, `a queue of ${longest_queue_ms} ms`);
        assert.ok(took_ms < (1.25 * total) / (path.mbit * 125) + 10 * path.rtt_ms, `${took_ms} ms`);
      });

test('responses leave in the order of their requests, so that a large batch does not starve', async () => {
  const { client, clock, finish } = await overSlowLink(NARROW);
  const first = Array.from({ length: 40 }, () => follow(client.kv.get('50000')));
  await clock.pass(200);
  await finish(client.kv.get('50000'));
  assert.ok(first.every(({ state }) => state === 'ok'));
});

test('a small response passes large ones', async () => {
  const { client, finish } = await overSlowLink(NARROW);
  const others = Array.from({ length: 40 }, () => follow(client.kv.get('50000')));
  await finish(client.kv.get('10'));
  assert.equal(others[10]?.state, 'open');
});

for (const [name, options, expected] of [
  ["only a renewal passes a program's large put", {}, ['lease.keepalive', 'kv.put', 'kv.delete']],
  ['small forwarded calls pass a large put', FORWARDING, ['kv.delete', 'lease.keepalive', 'kv.put']],
] as const)
  test(name, async () => {
    const { client, link, finish } = await overSlowLink(NARROW, options);
    const calls = [client.kv.put('k', large), client.kv.delete('k')];
    follow(client.lease.keepAliveOnce(1n));
    await finish(...calls);
    assert.deepEqual([...new Set(link.arrived.map(({ op }) => op))], expected);
  });

test('a renewal does not wait for a call about another lease', async () => {
  const { client, link, finish } = await overSlowLink(NARROW);
  const put = client.kv.put('k', large);
  follow(client.lease.revoke(2n));
  follow(client.lease.keepAliveOnce(1n));
  await finish(put);
  assert.equal(link.arrived[0]?.op, 'lease.keepalive');
});

test('one stalled response does not delay later resends', async () => {
  const { client, clock, link, finish } = await overSlowLink(NARROW);
  for (let puts = 0; puts < 10; puts++) await finish(client.kv.put('k', 'v'));
  link.down.free_ms = clock.now_ms() + 3_000;
  await finish(client.kv.put('k', 'v'));
  link.commit_ms = 100;
  const call = client.kv.put('k', 'v');
  await clock.pass(119);
  link.down.isDown = true;
  await clock.pass(2);
  link.down.isDown = false;
  assert.ok((await finish(call)) < 1_500);
});

test('where sessions are dropped, a request with a short timeout goes whole the next time', async () => {
  const { client, clock, link, finish } = await overSlowLink({ mbit: 1_000, rtt_ms: 2 });
  link.sessions = 'dropped';
  follow(client.kv.put('k', large, { timeoutMs: 500 }));
  await clock.pass(600);
  await finish(client.kv.put('k', large, { timeoutMs: 500 }));
});

test('a write whose commit is slow is sent once', async () => {
  const { client, link, finish } = await overSlowLink(NARROW);
  link.commit_ms = 4_000;
  await finish(client.kv.put('k', 'v'), client.kv.put('k', large));
  assert.equal(link.arrived.length, 2);
});

test('a write whose response is lost is sent again', async () => {
  const { client, clock, link, finish } = await overSlowLink(NARROW);
  link.commit_ms = 1_000;
  const call = client.kv.put('k', 'v');
  await clock.pass(1_019);
  link.down.isDown = true;
  await clock.pass(2);
  link.down.isDown = false;
  await finish(call);
  assert.equal(link.arrived.length, 2);
});

test('a large request outlasts a stall of the link', async () => {
  const { client, clock, link, finish } = await overSlowLink(NARROW);
  const call = client.kv.put('k', large);
  await clock.pass(400);
  link.up.free_ms += 3_000;
  await finish(call);
  assert.ok(link.up.bytes < 1.1 * MB, `${link.up.bytes} bytes`);
});

for (const direction of ['up', 'down'] as const)
  for (const op of ['put', 'get'])
    test(`a large ${op} recovers from lost messages on the way ${direction}`, async () => {
      const { client, clock, link, finish } = await overSlowLink(NARROW);
      const call = op === 'put' ? client.kv.put('k', large) : client.kv.get(`${MB}`);
      await clock.pass(300);
      link[direction].isDown = true;
      await clock.pass(400);
      link[direction].isDown = false;
      assert.ok((await finish(call)) < 4_000);
    });

test('an aborted request stops, and frees the window', async () => {
  const { client, clock, link, finish } = await overSlowLink(NARROW);
  const controller = new AbortController();
  follow(client.kv.put('k', new Uint8Array(20 * MB), { signal: controller.signal }));
  await clock.pass(300);
  controller.abort();
  await finish(client.kv.put('k', large));
  assert.ok(link.up.bytes < 2 * MB);
});

for (const sessions of ['denied', 'noResponders', 'dropped'] as const)
  test(`large calls work where messages to sessions are ${sessions}, and only the first are slow`, async () => {
    const { client, link, finish } = await overSlowLink({ mbit: 1_000, rtt_ms: 2 });
    link.sessions = sessions;
    assert.ok((await finish(client.kv.put('k', large))) < 1_500);
    assert.ok((await finish(client.kv.get(`${MB}`))) < 600);
    await finish(client.kv.get(`${MB}`));
    assert.ok((await finish(client.kv.put('k', large), client.kv.get(`${MB}`))) < 100);
    assert.equal(link.arrived.length, 2);
  });

for (const sessions of ['denied', 'noResponders', 'dropped'] as const)
  test(`where messages to sessions are ${sessions}, a large put wastes only a small chunk`, async () => {
    const { client, link, finish } = await overSlowLink(NARROW);
    link.sessions = sessions;
    await finish(client.kv.put('k', large.subarray(0, 140_000)));
    assert.ok(link.up.bytes < 145_000, `${link.up.bytes} bytes`);
  });

test('only the first large put of a connection waits a round trip for a small chunk', async () => {
  const rtt_ms = 200;
  const { client, clock, finish } = await overSlowLink({ mbit: 1_000, rtt_ms });
  const putAfterPause = async (): Promise<number> => {
    await clock.pass(5_000);
    await finish(client.kv.get('k'));
    return finish(client.kv.put('k', large.subarray(0, 100_000)));
  };
  const first_ms = await putAfterPause();
  const second_ms = await putAfterPause();
  assert.ok(first_ms < 4.5 * rtt_ms, `${first_ms} ms`);
  assert.ok(second_ms < 3.5 * rtt_ms, `${second_ms} ms`);
});

test('a round trip of more than a second causes no resend', async () => {
  const { client, link, finish } = await overSlowLink({ mbit: 10, rtt_ms: 1_200 });
  await finish(client.kv.put('k', 'v'));
  await finish(client.kv.get('k'));
  assert.equal(link.arrived.length, 1);
});

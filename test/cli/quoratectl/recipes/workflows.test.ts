/** `workflows` on a cluster in memory. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { DAY_MS, stage } from '../../../client/recipes/workflows/stage.js';
import { wordsOf } from '../../../support/words.js';
import { fakeCluster, runCtl } from '../fake-cluster.js';

async function withWorkflow(t: TestContext) {
  const { client, ...staged } = await stage(t);
  const connect = async () => ({ ...fakeCluster(), ...client, close: async () => undefined });
  const ctl = async (line: string, expectedCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await runCtl(wordsOf(`workflows ${line}`), { connect });
    assert.equal(code, expectedCode, `${line}: ${stderr}`);
    return stdout + stderr;
  };
  return { ...staged, ctl };
}

test('it counts by state, shows what is set aside and overdue, and retries', async (t) => {
  const { cluster, orders, work, stateOf, ctl } = await withWorkflow(t);
  for (const id of ['a', 'b\u001b', 'c', 'd']) await orders.start(id);
  await orders.send('d', { type: 'pay' });
  for (const id of ['a', 'b\u001b']) await orders.send(id, { type: 'poison' });
  await (await work()).stop();
  await cluster.skip(31 * DAY_MS);
  assert.match(
    await ctl('orders'),
    /^STATE +INSTANCES *\nwaiting +3 *\npaid +1 *\n\nSET ASIDE[^]*b\\x1b +waiting +the event poison[^]*1 instance\./,
  );
  assert.equal(await ctl('orders/'), await ctl('orders'));
  assert.match(await ctl('other'), /no instances below other\/instance\//);
  const { counts, more, overdue } = JSON.parse(await ctl('orders --limit 1 -w json')) as Record<string, unknown>;
  assert.deepEqual([counts, more, overdue], [{ waiting: 3, paid: 1 }, true, 1]);

  for (const line of ['', 'orders a', 'orders --retry', 'orders --retry-all --skip-event']) await ctl(line, 128);
  for (const line of ['orders --retry a --retry-all', 'orders --limit -1']) await ctl(line, 128);
  await ctl('orders --retry-all -w table', 4);
  assert.match(await ctl('orders --retry a c --skip-event', 1), /^Retried 1 instance\n.*1 instance not retried: "c"/);
  assert.equal(await ctl('orders --retry-all'), 'Retried 1 instance\n');
  await work();
  assert.deepEqual([await stateOf('a'), await stateOf('b\u001b')], ['expired', 'setAside']);
});

test('--limit cuts only the listing, and a retry keeps the event that has failed', async (t) => {
  const { orders, work, stateOf, ctl } = await withWorkflow(t);
  const ids = Array.from({ length: 23 }, (_, n) => `o${n}`);
  for (const id of ids) await orders.start(id);
  for (const id of ids) await orders.send(id, { type: 'poison' });
  await (await work()).stop();
  const listed = async (flags: string) => {
    const listing = JSON.parse(await ctl(`orders -w json ${flags}`)) as { set_aside: unknown[]; more: boolean };
    return `${listing.set_aside.length} ${listing.more}`;
  };
  const limits = { '': '20 true', '--limit 22': '22 true', '--limit 23': '23 false', '--limit 0': '23 false' };
  for (const [flags, expected] of Object.entries(limits)) assert.equal(await listed(flags), expected);
  assert.equal(await ctl('orders/ --retry o0 o0'), 'Retried 1 instance\n');
  assert.equal(await ctl('orders --retry-all'), 'Retried 22 instances\n');
  assert.equal(await listed(''), '0 false');
  await work();
  assert.equal(await stateOf('o0'), 'setAside');
});

/**
 * What a client does at each fault of NATS or of the members. Change a row only on purpose, because
 * docs/reference/nats-servers.md promises it. Each row holds with and without a subscriber to `>`, at default pings.
 *
 * A busy machine stretches real time, so the tests report `seconds` beside the measured time, and do not assert it.
 * test/client/connection/routes.test.ts checks the times of the client's decisions on a virtual clock.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Client } from '../../../../client/index.js';
import { AT_FOLLOWER, AT_LEADER, AT_NO_MEMBER, type Site } from './site.js';
import { until } from '../../../support/until.js';

interface Row {
  readonly fault: string;
  readonly during: (site: Site, work: () => Promise<void>) => Promise<void>;
  /** The client's server, if not the server of the follower n3. */
  readonly at?: number;
  /** `waits`: the client stays, and the cluster serves nobody until the fault ends. */
  readonly client: 'moves' | 'stays' | 'waits';
  /** From the fault until a put succeeds. For `waits`, how long the fault lasts. */
  readonly seconds: number;
  /** A move takes one login for the test of another server, and one to use it. */
  readonly logins: number;
}

const cut =
  (how: 'hang' | 'close', server: number, to?: number): Row['during'] =>
  ({ routes }, work) =>
    routes.whileCut({ how, server, ...(to !== undefined && { to }) }, work);

const stall =
  (...names: string[]): Row['during'] =>
  (site, work) =>
    site.whileStalled(names, work);

const freeze: Row['during'] = ({ nats }, work) => nats.whileFrozen(AT_FOLLOWER, work);
const killTwo: Row['during'] = (site, work) => site.whileDown(['n1', 'n2'], work);

const ROWS: readonly Row[] = [
  { fault: 'its routes close', during: cut('close', AT_FOLLOWER), client: 'moves', seconds: 3, logins: 2 },
  { fault: 'its routes hang', during: cut('hang', AT_FOLLOWER), client: 'moves', seconds: 3, logins: 2 },
  {
    fault: 'its route to the leader closes',
    during: cut('close', AT_FOLLOWER, AT_LEADER),
    client: 'moves',
    seconds: 3,
    logins: 2,
  },
  {
    fault: 'its route to the leader hangs',
    during: cut('hang', AT_FOLLOWER, AT_LEADER),
    client: 'moves',
    seconds: 3,
    logins: 2,
  },
  {
    fault: 'the routes hang beside the leader',
    during: cut('hang', AT_LEADER),
    at: AT_LEADER,
    client: 'moves',
    seconds: 3,
    logins: 2,
  },
  {
    fault: 'the routes hang beside no member',
    during: cut('hang', AT_NO_MEMBER),
    at: AT_NO_MEMBER,
    client: 'moves',
    seconds: 3,
    logins: 2,
  },
  { fault: 'its server freezes', during: freeze, client: 'moves', seconds: 2, logins: 1 },
  { fault: 'a route to a follower hangs', during: cut('hang', AT_FOLLOWER, 1), client: 'stays', seconds: 0, logins: 0 },
  { fault: 'a follower stalls', during: stall('n3'), client: 'stays', seconds: 0, logins: 0 },
  { fault: 'the leader stalls', during: stall('n1'), client: 'stays', seconds: 2, logins: 0 },
  { fault: 'all members stall', during: stall('n1', 'n2', 'n3'), client: 'waits', seconds: 4, logins: 0 },
  {
    fault: 'all members stall, far from it',
    during: stall('n1', 'n2', 'n3'),
    at: AT_NO_MEMBER,
    client: 'waits',
    seconds: 4,
    logins: 2,
  },
  { fault: 'there is no quorum', during: killTwo, client: 'waits', seconds: 3, logins: 2 },
];

/** Far below the minute or more after which NATS itself closes a hanging route. */
const patient = { timeoutMs: 40_000 };
/** On a busy machine, or during an election, the first test of another server can fail. */
const SPARE_LOGINS = 2;

export function testRows(site: Site): void {
  for (const [index, row] of ROWS.entries()) {
    test(`${row.fault}: the client ${row.client}`, (t) => testRow(site, row, `row ${index}`, t));
  }
}

async function testRow(site: Site, row: Row, name: string, t: TestContext): Promise<void> {
  const { nats, cluster } = site;
  const { at = AT_FOLLOWER } = row;
  await site.settle();
  const writer = await cluster.connect({ servers: [site.urlOf(at)], name: `${name} writer`, ...patient });
  const watching = await cluster.connect({ servers: [site.urlOf(at)], name: `${name} watcher`, ...patient });
  t.after(() => Promise.all([writer.close(), watching.close()]));
  const events = await watchKey(watching, name);
  // The second call follows the response that names the members.
  await writer.kv.put('key', 'before');
  await writer.cluster.memberList();

  await row.during(site, async () => {
    const began_ms = performance.now();
    const timeoutMs = 1_000 * row.seconds;
    if (row.client === 'waits') return assert.rejects(writer.kv.put('key', '', { timeoutMs }), { code: 'Unavailable' });
    await writer.kv.put(name, 'during');
    t.diagnostic(`served after ${Math.round(performance.now() - began_ms)} ms; expected about ${row.seconds} s`);
    await events.next();
  });

  // A server that has just been woken lists a connection that it is closing as neither open nor closed.
  const least = row.client === 'moves' ? row.logins : 0;
  await until('NATS lists the logins', async () => (await nats.loginsOf(`${name} writer`)) > least);
  const logins = (await nats.loginsOf(`${name} writer`)) - 1;
  const places = await nats.placesOf(`${name} writer`);
  if (row.client === 'moves') {
    assert.ok(places.some((place) => place !== at));
    assert.ok(logins >= row.logins && logins <= row.logins + SPARE_LOGINS, `${logins} logins`);
    return;
  }
  assert.deepEqual(places, [at]);
  assert.ok(logins <= row.logins, `${logins} logins`);
  if (row.logins === 0) assert.equal(await nats.loginsOf(`${name} watcher`), 1);
}

async function watchKey(client: Client, key: string) {
  const watcher = client.watch(key);
  await watcher.created;
  await client.cluster.memberList();
  return watcher[Symbol.asyncIterator]();
}

/** Patroni, with a user of its own, chooses PostgreSQL's leader through the etcd API, also while nodes are killed. */
import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { freePorts } from '../process/support/ports.js';
import { directoryOnDisk } from '../support/directories.js';
import { until } from '../support/until.js';
import { enableAuth, passwordOf } from './auth/calls.js';
import { type PatroniMember, postgres, startMember } from './patroni-member.js';
import { type Served, startEtcdApis } from './served.js';
import { missing } from './side-by-side.js';

const skip = missing('patroni', 'psql') || (postgres === undefined && 'PostgreSQL is not installed here (postgresql)');
const directory = directoryOnDisk();
const members: PatroniMember[] = [];
let cluster: Served;
before(async () => {
  if (skip !== false) return;
  chmodSync(directory, 0o755);
  // Its tokens reach their signed expiry several times during the test.
  cluster = await startEtcdApis({ 'auth-token-ttl': '15', 'bcrypt-cost': '4' });
  await enableAuth(cluster.endpoints[0] ?? '', { patroni: '/service/things/' });
  const login = { username: 'patroni', password: passwordOf('patroni') };
  const [rest1 = 0, sql1 = 0, rest2 = 0, sql2 = 0] = await freePorts(4);
  members.push(startMember('p1', directory, { rest: rest1, sql: sql1 }, cluster.endpoints, login));
  await untilTaken('create table things (n int)');
  members.push(startMember('p2', directory, { rest: rest2, sql: sql2 }, cluster.endpoints, login));
  // With `use_proxies`, Patroni exits if a node is away while it starts.
  await firstThat((member) => member.isSynchronous());
});
after(async () => {
  await Promise.all(members.map((member) => member.stop()));
  if (skip === false) await cluster.stop();
});

/** Tries each member until one passes. After three minutes it fails with their logs. */
async function firstThat(passes: (member: PatroniMember) => Promise<boolean>): Promise<PatroniMember> {
  const find = async () => {
    for (const member of members) if (await passes(member).catch(() => false)) return member;
    return undefined;
  };
  const details = () => members.map((member) => member.output().slice(-4_000)).join('\n');
  return until('a member of Patroni passes', find, { max_ms: 180_000, every_ms: 1_000, details });
}

const untilTaken = (statement: string): Promise<PatroniMember> =>
  firstThat(async (member) => (await member.sql(statement)) === '');

test('PostgreSQL has a leader while each node is killed in turn, and another one when it dies', { skip }, async () => {
  for (const index of [0, 1, 2]) {
    await cluster.kill(index);
    await untilTaken(`insert into things values (${index})`);
    await cluster.start(index);
  }
  // The other one has all that was written: only then may Patroni let it lead.
  const standby = await firstThat((member) => member.isSynchronous());
  await members.find((member) => member !== standby)?.kill();
  const second = await untilTaken('insert into things values (3)');
  assert.equal(second, standby);
  assert.equal(await second.sql("select string_agg(n::text, ' ' order by n) from things"), '0 1 2 3');
});

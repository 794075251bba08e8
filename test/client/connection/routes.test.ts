/** When a client that gets no response has its link test another NATS server. The clock is virtual. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RouteCheck } from '../../../client/connection/checks/routes.js';
import { ClusterIdentity } from '../../../client/connection/cluster-identity.js';
import { undialled } from '../../../client/connection/connection.js';
import { KnownMembers } from '../../../client/connection/members/known.js';
import { openKeeper } from '../../../client/lease-keepalive.js';
import { Stalls } from '../../../client/connection/stalls.js';
import { EMPTY } from '../../../common/base/bytes.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { type ClientLink, LinkError } from '../../../transport/ports/link.js';
import { encodeAnswer, headerNames } from '../../../transport/wire/codec.js';
import { PROBE_HEADERS } from '../../../transport/wire/probe.js';
import { manualClock } from '../manual-clock.js';

/** `leads`: the voter responds, and confirms a leader. `gone`: NATS reports "no responders". */
type Voter = 'leads' | 'responds' | 'silent' | 'gone' | 'denied';

interface Case {
  readonly voters: readonly Voter[];
  readonly subject?: string;
  /** When the subject is served again. */
  readonly served_ms?: number;
  readonly ttl_ms?: number;
  readonly isNew?: boolean;
  /** No voter has ever responded on its own subject. */
  readonly lacksSubjects?: boolean;
  readonly link?: Partial<ClientLink>;
  readonly pong_ms?: number;
}

const HEADER = { cluster_id: 1n, member_id: 1n, revision: 1, raft_term: 1, raft_index: 1 };
const VERDICT = {
  ok: true,
  header: HEADER,
  result: { op: 'kv.timeline', body: { revision: 1, verdict: 'valid', time_ms: 0, doubt_ms: 0 } },
};

/** A request is sent at 0 ms, and reported as overdue at 1,000 ms. */
async function run({ voters, subject = 'c.batch', served_ms = Infinity, ttl_ms, ...given }: Case) {
  const clock = manualClock();
  const since_ms = clock.now_ms();
  const tests_ms: number[] = [];
  const probed: string[] = [];
  const isServed = (): boolean => clock.now_ms() - since_ms >= served_ms;
  const link: ClientLink = {
    ...undialled,
    hasMemberAtServer: true,
    ...given.link,
    check: () => new Promise((resolve) => clock.setTimeout(resolve, given.pong_ms ?? 1)),
    testRoutes: () => void tests_ms.push(clock.now_ms() - since_ms),
    async request(to, _, headers, timeout_ms) {
      probed.push(to);
      const voter = to === subject ? (isServed() ? 'responds' : 'silent') : voters[Number(to.split('.')[2])];
      const asksLeader = headers.has(headerNames.timeline);
      if (voter === 'gone') throw new LinkError('noResponders', to);
      if (voter === 'denied') throw new LinkError('denied', to);
      if (voter === 'leads' && asksLeader)
        return { subject: to, headers: PROBE_HEADERS, body: encodeAnswer(VERDICT as never, 'json').body };
      if (voter !== 'silent' && !asksLeader) return { subject: to, headers: PROBE_HEADERS, body: EMPTY };
      await new Promise<void>((resolve) => clock.setTimeout(resolve, timeout_ms));
      throw new LinkError('timeout', to);
    },
  };
  const identity = new ClusterIdentity();
  if (given.isNew !== true) identity.pin(1n as ClusterId);
  const members = new KnownMembers(0);
  members.setVoters(voters.map((_, index) => ({ id: BigInt(index), name: String(index) })));
  if (given.lacksSubjects !== true) for (const name of members.names) members.distances.set(name, 1);
  const check = new RouteCheck({ clock, cluster: 'c', identity, members, link: () => link, isWatching: () => false });
  const renew = () => new Promise<never>(() => undefined);
  const keeper = openKeeper({ clock, stalls: new Stalls(clock), renew, explainWait: () => undefined });
  check.protectLeases(keeper.renewalNeeded_ms);
  if (ttl_ms !== undefined) {
    // The silent request is a renewal, which is sent a third of the TTL after the last one.
    keeper.keep(1n, { ttlMs: ttl_ms, [Symbol.for('quorate.hidden')]: { since_ms: since_ms - ttl_ms / 3 } });
  }
  await clock.pass(1_000);
  const silence = { subject, since_ms, lasts: () => !isServed() };
  void check.report(silence);
  void check.report(silence);
  await clock.pass(30_000);
  return { tests_ms, probed };
}

const SILENT: readonly Voter[] = ['silent', 'silent', 'silent'];
const ELECTING: readonly Voter[] = ['silent', 'responds', 'responds'];

const AWAY = { hasMemberAtServer: false };

const CASES: Record<string, readonly [Case, tested_ms?: number]> = {
  'only the voter at its server responds': [{ voters: ['silent', 'silent', 'responds'] }, 2_000],
  'the voter at its server has left': [{ voters: ['silent', 'silent', 'gone'] }, 2_000],
  'two of five voters respond': [{ voters: [...SILENT, 'responds', 'responds'] }, 2_000],
  'a voter reaches the leader': [{ voters: ['silent', 'leads', 'responds'] }, 2_000],
  'a voter reaches a leader that the client reaches too': [{ voters: ['silent', 'leads', 'leads'], served_ms: 1_000 }],
  'a majority responds, and elects a leader late': [{ voters: ELECTING, served_ms: 20_000 }],
  'the same while a lock needs a renewal': [{ voters: ELECTING, served_ms: 20_000, ttl_ms: 5_000 }],
  'the same at a server that announces no other': [{ voters: ELECTING, served_ms: 6_000, link: { routes: 'none' } }],
  'a majority responds to a watcher': [{ voters: ['silent', 'leads', 'leads'], subject: 'c.watch.create' }],
  'all voters stall for six seconds': [{ voters: SILENT, served_ms: 6_000 }],
  'all are silent, and none is at its server': [{ voters: SILENT, link: AWAY }, 2_000],
  'the same behind an upload': [{ voters: SILENT, link: AWAY, pong_ms: 900, served_ms: 6_000 }],
  'the only voter stalls for six seconds': [{ voters: ['silent'], link: AWAY, served_ms: 6_000 }],
  'all voters stay silent': [{ voters: SILENT }, 7_000],
  'the voters are unknown': [{ voters: [] }, 7_000],
  'all are silent, and a lock with the default TTL needs a renewal in 5 s': [{ voters: SILENT, ttl_ms: 15_000 }, 3_000],
  'all stall for six seconds, and a lease can wait': [{ voters: SILENT, ttl_ms: 60_000, served_ms: 6_000 }],
  'all are silent, and the server announces no other': [{ voters: SILENT, link: { routes: 'none' } }, 2_000],
  'no member has ever responded': [{ voters: [], isNew: true }, 2_000],
};

for (const [name, [given, tested_ms]] of Object.entries(CASES)) {
  test(`${name}: ${tested_ms === undefined ? 'no test' : `a test after ${tested_ms} ms`}`, async () => {
    const { tests_ms } = await run(given);
    assert.deepEqual(tests_ms, tested_ms === undefined ? [] : [tested_ms]);
  });
}

for (const [lack, voter] of Object.entries({ permission: 'denied', import: 'gone' } as const)) {
  test(`a client without the ${lack} for the voters' subjects does not probe them`, async () => {
    const { tests_ms, probed } = await run({ voters: [voter, voter, voter], lacksSubjects: true });
    assert.deepEqual(tests_ms, [7_000]);
    assert.deepEqual(new Set(probed), new Set(['c.batch']));
  });
}

test('voters that NATS begins to deny are probed in one round only', async () => {
  const { tests_ms, probed } = await run({ voters: ['denied', 'denied', 'denied'], subject: 'c.batch.read' });
  assert.deepEqual(tests_ms, [7_000]);
  assert.equal(probed.filter((subject) => subject.includes('.member.')).length, 3);
});

/**
 * Runs one seed in which connections send writes of every form, far faster than the leader proposes them. Each
 * connection's writes must take effect in the order sent, and no assertion of the request queue may fail.
 */
import { withWriteWindow } from '../engine/small-limits.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { must } from '../checks/failure.js';
import { clients } from '../engine/client-api.js';
import { playOn, type Stage } from '../engine/cluster-script.js';
import { createCluster } from '../engine/cluster.js';
import type { Report } from '../engine/raft-run.js';
import { SiteLinks } from './site-links.js';

const WRITES = 400;

interface Response {
  readonly error?: { readonly message: string };
  readonly header: { readonly revision: number };
}

/** Each of these changes a key, and so has a revision of its own. */
const formsOf = (key: string, value: string): [endpoint: string, body: object][] => [
  ['kv.put', { key, value }],
  ['kv.put', { key: 'shared', value }],
  ['kv.txn', { success: [{ put: { key, value } }] }],
  ['kv.put', { key, value, ttl: 600, renew: true }],
];

export async function runOrder(seed: number, trace?: (line: string) => void): Promise<Report> {
  const cluster = createCluster(seed, 3, trace && { trace });
  const { world, members } = cluster;
  // Such links keep the order of messages, as NATS does.
  const sites = [clients, ...members.map(({ host }) => host)];
  cluster.network.links = new SiteLinks(world, { mbit: 1000, round_trip_ms: world.chance.pick([2, 40, 80]) }, sites);
  for (const member of members) member.settings = { election_ticks: limits.election_ticks };
  const counts = { answered: 0, shed: 0, passed: 0 };
  const script = (stage: Stage) => writeAndCheck(stage, counts);
  const failure = await withWriteWindow(world.chance.pick([4, 16]), () => playOn(cluster, script));
  return { seed, simulated_ms: world.now_ms(), steps: world.steps, hash: world.hash, faults: [], failure, counts };
}

async function writeAndCheck(stage: Stage, counts: Record<'answered' | 'shed' | 'passed', number>): Promise<void> {
  const { world, members, switchboard } = stage.cluster;
  const { chance } = world;
  await stage.leader(members);
  await stage.pass(1_000);
  const link = new MemoryLink(switchboard, createIncarnation(world).clock, clients);
  const sent = [];
  for (let n = 0; n < WRITES; n++) {
    const connection = chance.pick(['a', 'a', 'a', 'b', 'c', 'named', 'named', 'named too']);
    const headers = new Map<string, string>();
    if (connection.startsWith('named')) headers.set(headerNames.sender, connection);
    // A link in memory has no inbox, so the header of replicas gives one. Without it, a write is like a published one.
    else if (chance.happens(0.9)) headers.set(headerNames.origins, `1,${connection}||`);
    if (chance.happens(0.1)) headers.set(headerNames.timeoutMs, String(chance.below(1, 500)));
    // Writes wait undecoded only until their sender registers a key.
    const [endpoint, body] = chance.pick(formsOf(connection, `${n}`).slice(0, n < WRITES / 2 ? 3 : 4));
    const json = JSON.stringify(body).replace('renew', chance.pick(['renew', '\\u0072enew']));
    const response = link.request(`simulated.${endpoint}`, fromText(json), headers, 60_000);
    sent.push({ connection, response });
    if (chance.happens(0.05)) await stage.pass(chance.below(1, 40));
  }

  const latest = new Map<string, number>();
  for (const [n, { connection, response }] of sent.entries()) {
    const { error, header } = JSON.parse(toText((await stage.done(response)).body) ?? '') as Response;
    if (error !== undefined) {
      must(/timed out|too many requests/.test(error.message), 'a write fails only for its wait', { n, error });
      counts.shed++;
      continue;
    }
    const { revision } = header;
    must(revision > (latest.get(connection) ?? 0), "a connection's writes keep their order", { n, connection });
    counts.answered++;
    if (revision < Math.max(...latest.values())) counts.passed++;
    latest.set(connection, revision);
  }
  // A failed assertion is logged at the next heartbeat.
  await stage.pass(1_000);
}

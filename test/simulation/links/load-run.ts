/**
 * Runs one seed of load without faults, over links that the load fills. There must be no election and no failed call,
 * little more than the payload may cross, and the link must not stand idle.
 */
import { realSnapshotChunks, withLimits } from '../engine/small-limits.js';
import type { Client } from '../../../client/index.js';
import { clientOver } from '../../client/client-of.js';
import { limits } from '../../../common/limits.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { must } from '../checks/failure.js';
import { clients } from '../engine/client-api.js';
import { playOn, type Stage } from '../engine/cluster-script.js';
import { type Cluster, type ClusterMember, createCluster } from '../engine/cluster.js';
import type { Report } from '../engine/raft-run.js';
import { bytesPerMs, type LinkShape, SiteLinks } from './site-links.js';

const works = ['puts', 'puts from afar', 'catch-up by log', 'catch-up by snapshot'] as const;

export interface Load extends LinkShape {
  readonly work: (typeof works)[number];
  readonly members: number;
  readonly value_bytes: number;
  readonly callers: number;
  /** The puts of each caller. */
  readonly rounds: number;
}

interface Scene {
  readonly load: Load;
  readonly stage: Stage;
  readonly links: SiteLinks;
  readonly client: Client;
  readonly leader: ClusterMember;
  readonly follower: ClusterMember;
}

/** One put of every caller takes the link no longer than this: more than an election timeout, less than a call's. */
const ROUND_MS_MAX = 2_000;
const PAYLOAD_MS_MAX = 5_000;
/** These keep a seed quick. */
const PAYLOAD_BYTES_MAX = 8e6;
const ROUNDS_MAX = 8;
const SHORT_LOG = { log_entries_before_trim: 60, log_entries_kept: 20 };

/** Beside the payload: heartbeats, and what a put needs apart from its value. */
const IDLE_BYTES_PER_MS = 5;
const PUT_BYTES = 500;
const BYTES_FACTOR_MAX = 1.2;
const TIME_FACTOR_MAX = 1.3;
/** For finding what a member lacks, and for a window to grow. */
const START_ROUND_TRIPS = 16;
const START_MS = 500;

/** Twenty seeds in a row have each work at each bandwidth. */
export function loadOf(seed: number): Load {
  const chance = createChance(seed);
  const mbit = [1, 10, 50, 200, 1000][seed % 5] ?? 1;
  const shape = { mbit, round_trip_ms: chance.pick([2, 40, 120, 300]) };
  const round_bytes = Math.min(PAYLOAD_BYTES_MAX, ROUND_MS_MAX * bytesPerMs(shape));
  const payload_bytes = Math.min(PAYLOAD_BYTES_MAX, PAYLOAD_MS_MAX * bytesPerMs(shape));
  const value_bytes = Math.min(round_bytes, chance.pick([2_000, 30_000, 200_000, 1e6, 1e6]));
  const callers = Math.min(16, Math.floor(round_bytes / value_bytes));
  const rounds = Math.min(ROUNDS_MAX, Math.floor(payload_bytes / (callers * value_bytes)));
  const work = works[seed % works.length] ?? 'puts';
  return { work, members: seed % 3 === 0 ? 5 : 3, ...shape, value_bytes, callers, rounds };
}

export const inWords = (load: Load): string =>
  `${load.work}, ${load.members} members, ${load.mbit} Mbit/s, ${load.round_trip_ms} ms, ` +
  `${load.callers} × ${load.rounds} × ${load.value_bytes} B`;

export async function runLoad(seed: number, trace?: (line: string) => void): Promise<Report> {
  const load = loadOf(seed);
  const cluster: Cluster = createCluster(seed, load.members, {
    trace: (line) => trace?.(`${cluster.world.now_ms().toFixed(1).padStart(9)}  ${line}`),
  });
  const { world, members } = cluster;
  const hosts = members.map(({ host }) => host);
  const links = new SiteLinks(world, load, hosts);
  cluster.network.links = links;
  const { log_entries_before_trim, log_entries_kept } = load.work === 'catch-up by snapshot' ? SHORT_LOG : limits;
  const { election_ticks, request_bytes_max } = limits;
  for (const member of members)
    member.settings = { election_ticks, request_bytes_max, log_entries_before_trim, log_entries_kept };

  let counts = {};
  const script = async (stage: Stage): Promise<void> => {
    const scene = await setUp(stage, load, links);
    const { terms } = cluster.checks;
    const work = load.work.startsWith('puts') ? measurePuts : measureCatchUp;
    counts = await work(scene).finally(() => mustStillLead(scene, terms));
    await stage.pass(2_000);
    mustStillLead(scene, terms);
  };
  const failure = await withLimits(realSnapshotChunks, () => playOn(cluster, script));
  const { steps, hash } = world;
  return { seed, simulated_ms: world.now_ms(), steps, hash, faults: [inWords(load)], failure, counts };
}

async function setUp(stage: Stage, load: Load, links: SiteLinks): Promise<Scene> {
  const { world, members, switchboard } = stage.cluster;
  await stage.leader(members);
  await stage.pass(world.chance.below(2_000, 7_000));
  const leader = await stage.leader(members);
  const follower = world.chance.pick(members.filter((member) => member !== leader));
  links.place(clients, load.work === 'puts from afar' ? follower.host : leader.host);
  const { clock } = createIncarnation(world);
  const link = new MemoryLink(switchboard, clock, clients);
  const options = { link, clusterName: 'simulated', timeoutMs: 15_000, clock, random: world.chance.fork() };
  const client = await stage.done(clientOver(options, () => Promise.resolve(link)));
  await stage.done(client.kv.put('small', 'first'));
  return { load, stage, links, client, leader, follower };
}

function mustStillLead({ stage, leader }: Scene, terms: number): void {
  const elections = stage.cluster.checks.terms - terms;
  must(elections === 0 && leader.role === 'leader', 'load alone causes no election', { elections, role: leader.role });
}

async function putAll({ stage, client }: Scene, puts: Pick<Load, 'callers' | 'rounds' | 'value_bytes'>): Promise<void> {
  const value = 'v'.repeat(puts.value_bytes);
  const errors: string[] = [];
  const caller = async (_: unknown, index: number): Promise<void> => {
    for (let round = 0; round < puts.rounds; round++)
      await client.kv.put(`${value.length}/${index}/${round}`, value).catch((error) => errors.push(String(error)));
  };
  await stage.done(Promise.all(Array.from({ length: puts.callers }, caller)));
  must(errors.length === 0, 'load alone fails no call', { errors });
}

function measurePuts(scene: Scene): Promise<Report['counts']> {
  const { load } = scene;
  const crossings = load.work === 'puts from afar' ? 2 : 1;
  return measure(scene, { crossings, round_trips: load.rounds }, () => putAll(scene, load));
}

/** The follower is down during the puts. */
async function measureCatchUp(scene: Scene): Promise<Report['counts']> {
  const { load, stage, leader, follower } = scene;
  const { cluster } = stage;
  const snapshots = load.work === 'catch-up by snapshot' ? 1 : 0;
  cluster.stop(follower, false);
  await putAll(scene, load);
  const { committed } = cluster.checks;
  while (snapshots > 0 && leader.witness.log.start.index < committed) {
    await putAll(scene, { callers: 16, rounds: 1, value_bytes: 1 });
    // Only a flush leads to a trim. More puts before it would only enlarge the snapshot.
    await stage.pass(100);
  }
  await stage.pass(2_000);

  // With a bare quorum, the leader steps down unless the follower's responses get through.
  const others = cluster.members.filter((member) => member !== leader && member !== follower);
  const counts = await measure(scene, { crossings: 1, round_trips: 0 }, async () => {
    cluster.start(follower);
    await stage.until('the member finds the leader', () => cluster.clientNetwork.knowsLeader(follower.host));
    for (const member of others.slice(0, Math.floor(load.members / 2))) cluster.stop(member, false);
    await stage.until('the member catches up', () => follower.witness.log.last >= leader.witness.log.last);
  });
  await putAll(scene, { callers: 1, rounds: 1, value_bytes: 1 });
  must(cluster.counts.installed === snapshots, 'a member gets a snapshot only if it needs one', cluster.counts);
  return counts;
}

/** `work` must carry the payload `crossings` times between leader and follower, each time with `round_trips`. */
async function measure(
  { load, stage, links, leader, follower }: Scene,
  { crossings, round_trips }: { readonly crossings: number; readonly round_trips: number },
  work: () => Promise<void>,
): Promise<Report['counts']> {
  const { world } = stage.cluster;
  const crossed = (): number => links.bytes(leader.host, follower.host) + links.bytes(follower.host, leader.host);
  const before = { bytes: crossed(), ms: world.now_ms() };
  await work();
  const bytes = crossed() - before.bytes;
  const took_ms = Math.round(world.now_ms() - before.ms);

  const answered = load.callers * load.rounds;
  const payload_bytes = crossings * answered * (load.value_bytes + PUT_BYTES);
  const bytes_max = Math.round(BYTES_FACTOR_MAX * payload_bytes + IDLE_BYTES_PER_MS * took_ms);
  must(bytes <= bytes_max, 'little more than the payload crosses a link', { bytes, bytes_max, payload_bytes });
  const waiting_ms = START_MS + crossings * (START_ROUND_TRIPS + round_trips) * load.round_trip_ms;
  const took_ms_max = Math.round((TIME_FACTOR_MAX * payload_bytes) / bytesPerMs(load) + waiting_ms);
  must(took_ms <= took_ms_max, 'bulk data uses the link', { took_ms, took_ms_max });
  return { answered, bytes, payload_bytes, took_ms, took_ms_max };
}

/** Runs one seed of a lone leader: users of one theme under faults, then without, then the checks of what is left. */
import { type SomeLimits, drawLimits, withLimits } from '../engine/small-limits.js';
import { actorNow } from '../../../actors/shared/views/views.js';
import { memoryCosts } from '../../../common/api/memory.js';
import type { Sender } from '../../../common/api/origin.js';
import { takeUnloggedFailures } from '../../../common/base/assertions.js';
import { fromText } from '../../../common/base/bytes.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { only } from '../../model/replace.js';
import { deleteRequest, putRequest } from '../../store/kv-steps.js';
import { createTruth } from '../checks/committed-log.js';
import { failureOf, must, type SimulationFailure } from '../checks/failure.js';
import { workOfActors } from '../checks/open-work.js';
import { advance, comesTo } from '../engine/advance.js';
import type { Cluster } from '../engine/cluster.js';
import { controlled } from '../engine/globals.js';
import type { Report } from '../engine/raft-run.js';
import { startPrograms } from '../users/programs.js';
import { type Place, Site } from '../users/site.js';
import { changeInOrder, Contest, holdByName, register } from './contests.js';
import { changeOfUrl, Ledger, limitedRange } from './ledger.js';
import { LIMITED, LoneLeader } from './lone-leader.js';
import { watchOnWire } from './wire-watch.js';

interface Scene {
  readonly site: Site;
  /** Each key has a connection of its own here, so the writes to it must keep their order. */
  readonly connection: Site;
  readonly leader: LoneLeader;
  readonly ledger: Ledger;
  readonly contests: Contest[];
}

function repeat(site: Site, users: number, turn: () => Promise<unknown>): void {
  for (let n = 0; n < users; n++) site.repeat(turn);
}

/** Each starts its users. */
const themes = {
  locks: ({ site, contests }) =>
    repeat(site, 12, () => {
      const contest = new Contest(site);
      contests.push(contest);
      return contest.run();
    }),
  renewals: ({ site, connection }) => {
    repeat(site, 3, () => holdByName(site));
    repeat(site, 3, () => register(site));
    repeat(connection, 4, () => changeInOrder(connection));
  },
  leases: ({ site }) => startPrograms(site, { raceLease: site.chance.pick([5, 10]), holdLease: 1 }),
  writes: ({ site, ledger }) => {
    startPrograms(site, { write: 2, read: 1 });
    repeat(site, 4, () => ledger.fill());
    repeat(site, 3, () => ledger.changeMember());
    site.repeat(() => ledger.compact());
  },
  watches: ({ site, ledger, leader }) => {
    startPrograms(site, { write: 2, follow: 8 });
    repeat(site, 2, () => watchOnWire(site, leader.handlers));
    site.repeat(() => site.rest(1_500).then(() => ledger.compact()));
  },
} satisfies Record<string, (scene: Scene) => void>;

export type Theme = keyof typeof themes;
export const themeNames = Object.keys(themes) as readonly Theme[];

export interface LeaderRunOptions {
  /** By default, the themes take turns. */
  readonly theme?: Theme;
  readonly trace?: (line: string) => void;
}

const FAULTY_MS = 3_000;
/** The store stops in the middle of the entries that it is given. */
const smallBatches: SomeLimits = { unflushed_bytes_max: 2_000, unflushed_bytes_before_flush: 1_000 };

export function runLeader(seed: number, options: LeaderRunOptions = {}): Promise<Report> {
  const { theme = themeNames[seed % themeNames.length] as Theme } = options;
  const drawn = drawLimits(seed, {
    tight: theme === 'watches' ? /^request_timeout|^watch_slice/ : /^request_timeout/,
    loose: /^uncommitted/,
  });
  // A lock's request looks up its own earlier write, which the short window of other runs would have forgotten.
  const changed: SomeLimits = { ...drawn, request_window_entries: 100_000, ...(seed % 2 === 0 && smallBatches) };
  options.trace?.(`${theme}, with the limits ${JSON.stringify(changed)}`);
  return withLimits(changed, () => runSeed(seed, theme, options.trace));
}

async function runSeed(seed: number, theme: Theme, print?: (line: string) => void): Promise<Report> {
  const world = createWorld(seed);
  const { chance } = world;
  const trace = print && ((what: string) => print(`${world.now_ms().toFixed(1).padStart(9)}  ${what}`));
  const truth = createTruth(() => world.now_ms());
  const fail = (error: unknown): void => void (court.failure ??= failureOf(error));
  const court = { world, truth, fail, failure: null as SimulationFailure | null };
  const weather = {
    until_ms: FAULTY_MS,
    delays_ms: chance.pick([[1, 20], [1, 20, 150], [20, 150, 600], [300], [150, 600, 600]]),
    rejects: chance.pick([0.02, 0.2]),
    term_ms: chance.pick([300, 1_500, 10_000]),
    turn_ms: theme === 'watches' ? 40 : 8,
  };
  trace?.(JSON.stringify(weather));
  const counts = { responses: 0, pages: 0, watchers: 0 };
  let terms = 0;
  await controlled(world, async () => {
    const leader = new LoneLeader(court, weather, trace);
    const crowd = { cluster: only<Cluster>(court), counts, pause_ms: 60, isStopped: () => world.now_ms() >= FAULTY_MS };
    const site = new Site(
      crowd,
      placeAt(leader, court, () => chance.pick([undefined, 'a', 'b'])),
    );
    const connection = new Site(
      crowd,
      placeAt(leader, court, ({ body }) => String('key' in body && body.key)),
    );
    try {
      await finish(court, leader.start());
      await play(court, { site, connection, leader, ledger: new Ledger(site, leader), contests: [] }, theme);
    } catch (error) {
      fail(error);
    }
    for (const error of takeUnloggedFailures()) fail(error);
    terms = leader.raft.terms;
  });
  const { steps, hash } = world;
  const all = { ...counts, entries: truth.length, terms };
  return { seed, simulated_ms: world.now_ms(), steps, hash, faults: [theme], failure: court.failure, counts: all };
}

type Court = Pick<Cluster, 'world' | 'truth' | 'failure' | 'fail'>;

const placeAt = (leader: LoneLeader, { truth }: Court, senderOf: (request: Request) => Sender | undefined): Place => ({
  name: 'the leader',
  port: only<Place['port']>({
    request: (request, how) => leader.request(request, { ...how, sender: senderOf(request) }),
  }),
  incarnation: leader.incarnation,
  compacted: () => truth.model.now.compact_revision,
  connection: () => null,
  hasStaleReads: true,
});

/** Lets the world go on until the work is done. */
async function finish(court: Court, work: Promise<unknown>): Promise<void> {
  let isDone = false;
  work.then(() => (isDone = true), court.fail);
  must(await comesTo(court, () => isDone, 5_000, 10), 'the leader makes progress once faults have stopped');
}

async function play(court: Court, scene: Scene, theme: Theme): Promise<void> {
  const { world, truth } = court;
  const { site, connection, leader, ledger, contests } = scene;
  themes[theme](scene);
  // The event loop stalls.
  world.after(FAULTY_MS * 0.8 * world.chance.fraction(), () => {
    leader.incarnation.pause();
    world.after(world.chance.pick([30, 250, 500]), () => leader.incarnation.resume(true));
  });
  await advance(court, FAULTY_MS + 1_000);
  const shortLeases = () => [...truth.model.now.leases.values()].filter(({ ttl_ms }) => ttl_ms < 5_000);
  const isSettled = await comesTo(court, () => site.isDone && connection.isDone && shortLeases().length === 0, 30_000);
  const unanswered = [...leader.unanswered].map(({ request }) => request);
  must(isSettled, 'every request ends, and every lease that nobody renews', { unanswered, leases: shortLeases() });
  const isIdle = await comesTo(court, () => Object.keys(workOfActors(leader.system)).length === 0, 2_000);
  must(isIdle, 'nothing stays open', workOfActors(leader.system));
  must(actorNow(leader.system, 'coordination')?.isDormant?.() === true, 'no wait and no undo is left');
  for (const contest of contests) contest.judgeRemains();
  ledger.judge();
  // With these limits, a single write or byte that is still counted as in flight holds up all writes.
  const none = { writes_in_flight_max: 1, write_bytes_in_flight_min: 0, write_bytes_in_flight_max: 1 };
  await withLimits(none, () => finish(court, useAllCapacity(scene)));
  await finish(court, deposeWithWaiter(scene));
}

/** The waiter has time, so only the end of the term can send it to the next leader. */
async function deposeWithWaiter({ site, leader }: Scene): Promise<void> {
  const request: Request = { op: 'lock.lock', body: { name: fromText('last'), lease: 0n, ttl_ms: 0 } };
  await site.ask(request);
  const waiting = site.ask(request, 60_000);
  await site.rest(20);
  leader.raft.send({ type: 'transferLeadership', target: null });
  await waiting;
}

/** Whatever has failed, it has given back all that was reserved for it. */
async function useAllCapacity({ site, leader }: Scene): Promise<void> {
  const succeed = async (request: Request): Promise<void> => {
    const answer = await site.ask(request, 1_500);
    must(answer.ok, 'an idle leader takes any write', { request, error: !answer.ok && answer.error.message });
  };
  await succeed({ op: 'kv.delete', body: deleteRequest(limitedRange.key, limitedRange) });
  for (let n = 0; n < LIMITED.keys; n++) await succeed({ op: 'kv.put', body: putRequest(LIMITED.prefix + n) });
  await succeed({ op: 'lease.grant', body: { id: 0n, ttl_ms: 60_000 } });
  const isFree = leader.reserved.bytes === memoryCosts.lease && leader.reserved.puts === 0;
  must(isFree, 'nothing stays open', { reserved: leader.reserved });
  await succeed(changeOfUrl('http://n2:0'));
}

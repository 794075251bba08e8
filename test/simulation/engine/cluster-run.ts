/**
 * Runs one seed of a whole cluster: client load with faults, then without, then checks of the history and the states.
 */
// First: the rest reads these limits when it is loaded.
import { drawLimits, realSnapshotChunks, request_window, withLimits } from './small-limits.js';
import { oldestForgotten } from '../../../store/tables/request-dedup.js';
import type { RaftEvent } from '../../../common/raft-types.js';
import { checkHistory, type Recorded } from '../checks/checker.js';
import { startClients, type ClientSettings } from './clients.js';
import { type Cluster, type ClusterMember, type ClusterTwist, createCluster } from './cluster.js';
import { must, SimulationFailure } from '../checks/failure.js';
import { type Actor, comeBack, disturb, drawKinds, endFaults, type Stage } from '../faults/faults.js';
import { falseHints } from '../faults/false-hints.js';
import { postToRaft } from './cluster-script.js';
import { raftNow } from '../../../actors/shared/views/raft.js';
import { advance, comesTo } from './advance.js';
import { controlled } from './globals.js';
import { createHistory, type History } from '../checks/history.js';
import { limits } from '../../../common/limits.js';
import { SiteLinks } from '../links/site-links.js';
import { converge } from '../members/convergence.js';
import { currentMachines, isDismissed } from '../members/machines.js';
import { startOperator } from '../members/operator.js';
import type { Report } from './raft-run.js';
import { type Sessions, startSessions } from './sessions.js';
import { openWork } from '../checks/open-work.js';
import { type Focus, focuses, type FocusName, mixed } from '../users/focus.js';
import { prepareForUsers, startUsers, type Users } from '../users/users.js';
import type { Truth } from '../checks/committed-log.js';

/**
 * busy: clients that hardly rest, for a short time. calm: a few calls a second, as where locks and configuration live,
 * for a long time; what happens between the calls has its turn. moderate: between the two.
 */
export type Pace = 'busy' | 'moderate' | 'calm';

export interface ClusterRunOptions {
  /** Default: busy. */
  readonly pace?: Pace;
  readonly faulty_ms?: number;
  /** Instead of what the swarm would draw. */
  readonly kinds?: readonly string[];
  readonly twist?: ClusterTwist;
  readonly clients?: Partial<ClientSettings>;
  /** How many of the product's own clients; by default none, one or two. */
  readonly sessions?: number;
  /** Users of the whole API, a replica, tight limits, slow reads and ambushes. By default, the seed decides. */
  readonly users?: boolean;
  /** Only some of those users, with more ambushes. By default, such a run is short, and has no other faults. */
  readonly focus?: FocusName;
  /** Members come and go while the faults last. */
  readonly membership?: boolean;
  /** The links between the members are narrow, and some values are large. */
  readonly narrow?: boolean;
  readonly trace?: (line: string) => void;
}

/** The machines that are members now. */
type Members = () => readonly ClusterMember[];

const peace_ms_max = 30_000;
/** A quarter of the clusters has the product's own clients beside the usual load. */
const USUAL_SESSIONS = [0, 0, 0, 0, 0, 0, 1, 2] as const;
const usual_faulty_ms: Readonly<Record<Pace, number>> = { busy: 10_000, moderate: 12_000, calm: 60_000 };
const pauses_ms: Readonly<Record<Pace, readonly number[]>> = {
  busy: [10, 30, 100],
  moderate: [100, 400, 1000],
  calm: [200, 600, 2000],
};

export function runCluster(seed: number, options: ClusterRunOptions = {}): Promise<Report> {
  const focus: Focus = options.focus === undefined ? mixed : focuses[options.focus];
  const defaults = options.focus === undefined ? { users: hasUsers(seed) && !options.narrow } : focusedRun(focus);
  const chosen = { ...defaults, ...options };
  const changed = { ...(chosen.users && drawLimits(seed, focus)), ...(options.narrow && realSnapshotChunks) };
  options.trace?.(`limits: ${JSON.stringify(changed)}`);
  return withLimits(changed, () => runSeed(seed, chosen, focus));
}

const focusedRun = ({ faulty_ms = 4_000 }: Focus): ClusterRunOptions => ({
  users: true,
  sessions: 0,
  kinds: [],
  faulty_ms,
});

/** Half of the odd seeds and half of the even ones. */
const hasUsers = (seed: number): boolean => seed % 4 >= 2;

function runSeed(seed: number, options: ClusterRunOptions, focus: Focus): Promise<Report> {
  must(oldestForgotten(2 * request_window) === request_window, 'the small limits were there before the store', {});
  const pace = options.pace ?? 'busy';
  let trace = (_what: string): void => undefined;
  const size = seed % 5 === 0 ? 5 : 3;
  const cluster = createCluster(seed, options.membership && seed % 7 === 0 ? 1 : size, {
    ...(options.twist === undefined ? {} : { twist: options.twist }),
    ...(options.trace === undefined ? {} : { trace: (line) => trace(line) }),
  });
  const { world } = cluster;
  trace = (what) => options.trace?.(`${world.now_ms().toFixed(1).padStart(9)}  ${what}`);
  const stage = stageOf(cluster);
  // Ambushes come on top of these, and users learn nothing from a cluster that is always down.
  const kinds = options.kinds ?? drawKinds(stage).filter(() => !options.users || world.chance.happens(0.5));
  const history = createHistory();
  const largeValues = options.narrow ? narrowLinks(cluster, trace) : {};
  if (options.users) prepareForUsers(cluster, focus);
  return controlled(world, async () => {
    for (const member of cluster.members) cluster.start(member);
    const load = startClients(world, cluster.clientNetwork, history, {
      ...drawClients(cluster, pace),
      ...largeValues,
      ...(options.users && besideUsers),
      ...focus.clients,
      ...options.clients,
    });
    const sessions = startSessions(cluster, options.sessions ?? world.chance.pick(USUAL_SESSIONS));
    const faulty_ms = options.faulty_ms ?? usual_faulty_ms[pace];
    const settings = { ...options, focus, trace, faulty_ms, pause_ms: users_pause_ms[pace] };
    const users = options.users ? await startUsers(cluster, load, settings) : null;
    const operator = options.membership ? await startOperator(cluster, faulty_ms, trace) : null;
    const members = () => (operator === null ? cluster.members : currentMachines(cluster));
    let undecided = 0;
    try {
      disturb(stage, kinds, faulty_ms, trace);
      await advance(cluster, faulty_ms);
      endFaults(stage);
      makeDisksWhole(cluster);
      trace('peace');
      if (operator !== null) await converge(operator, (while_ms) => advance(cluster, world.now_ms() + while_ms));
      await makeProgress(cluster, members, load.counts);
      load.stop();
      sessions.stop();
      users?.stop();
      await settle(cluster, sessions, users);
      undecided = await agree(cluster, members, history);
      operator?.judge();
      sessions.judge(kinds.includes('drift') ? drift_max : 1);
      await closeAll(cluster, members, Promise.all([sessions.close(), users?.close()]));
    } catch (error) {
      if (!(error instanceof SimulationFailure)) throw error;
      cluster.failure ??= error;
    }
    return {
      seed,
      simulated_ms: world.now_ms(),
      steps: world.steps,
      hash: world.hash,
      faults: kinds,
      failure: cluster.failure,
      counts: {
        ...load.counts,
        ...sessions.counts,
        ...users?.counts,
        ...operator?.counts(),
        entries: cluster.truth.length,
        revision: cluster.truth.state.revision,
        ...cluster.truth.counts,
        ...cluster.counts,
        terms: cluster.checks.terms,
        undecided,
      },
    };
  });
}

/** Returns the settings of clients that fill these links at times. */
function narrowLinks({ world, network, members }: Cluster, trace: (what: string) => void): Partial<ClientSettings> {
  const shape = { mbit: world.chance.pick([2, 5, 20]), round_trip_ms: world.chance.pick([2, 40, 120]) };
  const large_value_bytes = world.chance.pick([20_000, 50_000, 120_000]);
  const hosts = members.map(({ host }) => host);
  network.links = new SiteLinks(world, shape, hosts);
  for (const member of members) member.settings = { election_ticks: limits.election_ticks };
  trace(`links: ${JSON.stringify({ ...shape, large_value_bytes })}`);
  return { large_value_bytes, timeout_ms: 3_000, deadline_ms: 6_000 };
}

/** By how much a node's clock may be fast (test/simulation/faults/faults.ts). */
const drift_max = 1.4;

/** The users make most of the load. These clients also compact for them, which takes request ids. */
const besideUsers: Partial<ClientSettings> = { clients: 2, ids: true, compactions: false };
const users_pause_ms: Readonly<Record<Pace, number>> = { busy: 60, moderate: 120, calm: 400 };

/** With renewals stopped, every lease must expire, and the watchers must see it. */
async function settle(cluster: Cluster, sessions: Sessions, users: Users | null): Promise<void> {
  const { truth } = cluster;
  const isSettled = await comesTo(cluster, () => sessions.isDone() && (users?.isDone() ?? true), peace_ms_max);
  must(isSettled, 'leases end once nobody renews them, and watchers see everything', {
    leases: [...truth.leases],
    revision: truth.state.revision,
    usersAreDone: users?.isDone(),
  });
}

/** The clients have left, so the members must end all work, and finish their sweeps. Then they stop, and close all. */
async function closeAll(cluster: Cluster, members: Members, clientsClosed: Promise<unknown>): Promise<void> {
  const awaited = new Set<string>();
  const expect = (what: string, work: Promise<unknown> | undefined): void => {
    awaited.add(what);
    work?.then(() => awaited.delete(what), cluster.fail);
  };
  expect('the clients close', clientsClosed);
  // A machine that is no member would go on asking to join.
  for (const machine of cluster.members.filter((each) => !members().includes(each))) {
    machine.lost = true;
    cluster.stop(machine, false);
  }
  const { compact_revision } = cluster.truth.model.now;
  for (const { host, kv } of members()) expect(`${host} sweeps`, kv?.compacted(compact_revision));
  const busy = () =>
    members().flatMap((member) => Object.entries(openWork(member)).map((work) => [member.host, ...work]));
  const isIdle = await comesTo(cluster, () => awaited.size === 0 && busy().length === 0, 2 * limits.snapshot_idle_ms);
  must(isIdle, 'nothing stays open', { awaited: [...awaited], busy: busy() });

  const storages = members().map(({ storage }) => storage);
  for (const member of members()) {
    member.lost = true;
    expect(`${member.host} stops`, member.node?.stop());
  }
  const haveStopped = await comesTo(cluster, () => awaited.size === 0, peace_ms_max);
  const open = storages.flatMap((storage) => storage?.open ?? []);
  must(haveStopped && open.length === 0, 'nothing stays open', { awaited: [...awaited], open });
}

const drawClients = ({ world: { chance } }: Cluster, pace: Pace): ClientSettings => ({
  clients: chance.pick([2, 5, 8]),
  pause_ms: chance.pick(pauses_ms[pace]),
  timeout_ms: chance.pick([100, 400, 1500]),
  deadline_ms: chance.pick([500, 3000]),
  ids: chance.happens(0.8),
  compactions: chance.happens(0.7),
});

/**
 * Faults have stopped: within a bound of virtual time clients are answered again, and all members have the same state.
 */
async function makeProgress(cluster: Cluster, members: Members, counts: { answered: number }): Promise<void> {
  const { world } = cluster;
  const began_ms = world.now_ms();
  const before = counts.answered;
  for (;;) {
    await advance(cluster, world.now_ms() + 200);
    const serving = members().every((member) => member.node !== null && !member.leaving);
    if (serving && counts.answered > before + 10 && world.now_ms() - began_ms > 1000) return;
    if (world.now_ms() - began_ms < peace_ms_max) continue;
    throw new SimulationFailure('the cluster makes progress once faults have stopped', {
      answered: counts.answered - before,
      members: members().map(({ name, role, node }) => [name, node === null ? 'down' : role]),
    });
  }
}

/**
 * Checks histories against states once the clients have stopped. Returns how many histories were too large to decide,
 * which is neither a pass nor a failure.
 */
async function agree(cluster: Cluster, members: Members, history: History): Promise<number> {
  const { world, truth } = cluster;
  const until_ms = world.now_ms() + peace_ms_max;
  for (;;) {
    const hashes: (readonly [string, { readonly applied: number; readonly hash: number }])[] = [];
    for (const { name, kv } of members()) {
      // Not awaited: it may stand behind a write that takes its time. One that is ending has closed its store.
      kv?.hashState().then(
        (state) => hashes.push([name, state]),
        () => undefined,
      );
    }
    await advance(cluster, world.now_ms() + 500);
    for (const [name, { applied, hash }] of hashes) truth.compareState(name, applied, hash);
    if (hashes.length === members().length && new Set(hashes.map(([, { applied }]) => applied)).size === 1) break;
    const facts = { applied: hashes.map(([name, { applied }]) => [name, applied]) };
    if (world.now_ms() > until_ms) throw new SimulationFailure('all members reach the same state', facts);
  }
  for (const read of history.local) truth.judgeRead(read);
  for (const tag of history.refused) must(truth.made(tag) === null, 'what was refused was not done', { tag });
  const operations = withOthers(
    truth,
    history.operations((tag) => truth.made(tag)),
  );
  const verdict = checkHistory(operations);
  if (!verdict.ok) {
    if (verdict.reason === 'undecided') return 1;
    throw new SimulationFailure(`linearizable: ${verdict.reason}`, {
      explained: verdict.explained,
      of: operations.length,
      stuck: verdict.stuck.slice(0, 6),
    });
  }
  return 0;
}

/** Adds the changes of other clients as unanswered operations, each at its revision. */
function withOthers({ foreign }: Truth, recorded: readonly Recorded[]): readonly Recorded[] {
  const others = foreign.map(({ revision, input }, id): Recorded => {
    // Before all that was recorded: it may have happened at any time.
    return { id, client: 'others', input, called: id - foreign.length, answered: null, made: revision };
  });
  return [...others, ...recorded.map((operation) => ({ ...operation, id: operation.id + foreign.length }))];
}

export function makeDisksWhole(cluster: Cluster): void {
  for (const { disk } of cluster.members) {
    disk.full = false;
    disk.broken = false;
    disk.pace = { write_ms: 0.03, sync_ms: 0.3, stall: 0, stall_ms: 0 };
  }
}

const raftOf = (member: ClusterMember) => ({
  context: () => (member.node === null ? undefined : raftNow(member.node.system)?.context),
  send: (event: RaftEvent) => member.incarnation?.reach(() => postToRaft(member, event)),
});

export function stageOf(cluster: Cluster): Stage {
  const { world, network, members } = cluster;
  const memberOf = (name: string) => members.find((member) => member.host === name);
  const actorOf = (member: ClusterMember): Actor => ({
    name: member.host,
    incarnation: () => member.incarnation,
    leads: () => member.role === 'leader',
    start: () => cluster.start(member),
    stop: (powerLoss) => cluster.stop(member, powerLoss),
  });
  return {
    world,
    network,
    get actors() {
      return members.filter((member) => !member.lost && !isDismissed(member)).map(actorOf);
    },
    others: {
      falseHints: () => falseHints(world, members.map(raftOf)),
      leave: (_chance, victim) => {
        const member = memberOf(victim.name);
        const { node, incarnation } = member ?? {};
        incarnation?.reach(() => {
          if (member !== undefined) member.leaving = true;
          void node?.stop().then(() => comeBack({ world }, victim));
        });
        return `${victim.name} in good order`;
      },
      slowDisk: (chance, victim) => {
        const member = memberOf(victim.name);
        const pace = {
          write_ms: chance.pick([0.03, 0.3]),
          sync_ms: chance.pick([0.3, 3, 40]),
          stall: chance.pick([0, 0.001, 0.02]),
          stall_ms: chance.pick([100, 800, 3000]),
        };
        if (member !== undefined) member.disk.pace = pace;
        return `${victim.name} ${JSON.stringify(pace)}`;
      },
      brokenDisk: (chance, victim) => {
        const member = memberOf(victim.name);
        if (member === undefined) return '';
        const full = chance.happens(0.5);
        member.excused = true;
        if (full) member.disk.full = true;
        else member.disk.broken = true;
        world.after(chance.below(500, 3000), () => {
          member.disk.full = false;
          member.disk.broken = false;
          if (member.incarnation === null) cluster.start(member);
        });
        return `${victim.name} ${full ? 'is full' : 'fails a sync'}`;
      },
    },
  };
}

/** A whole cluster in one process: real node, store and transport code over simulated disks, clocks and network. */
import './small-limits.js';
import type { AnyActorRef, EventObject } from 'xstate';
import type { RaftContext } from '../../../machines/raft/context.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import type { ConfigurationAt, Effect, MemberId, Role } from '../../../common/raft-types.js';
import { RequestQueue } from '../../../common/overload/request-queue.js';
import { dispatch, type System } from '../../../actors/shared/messages/dispatch.js';
import { raftNow } from '../../../actors/shared/views/raft.js';
import { startNode, type RunningNode } from '../../../actors/node/node.js';
import { createServices } from '../../../actors/shared/services/services.js';
import type { NodePorts, NodeSettings } from '../../../actors/shared/ports.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { FileIdentity } from '../../../store/identity.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { KvStore } from '../../../store/ports.js';
import { DamagedError, DirectoryError, RemovedError } from '../../../store/errors.js';
import type { Disk, EngineFactory } from '../../../store/engine/ports.js';
import type { Replica } from '../../../replica/core/replica.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { RaftLog } from '../../../store/log/raft-log.js';
import { StateDirectories } from '../../../store/snapshot/state-directories.js';
import { MemoryNetwork, type MemoryPolicy } from '../../../transport/memory/network.js';
import { MemoryClientApi } from '../../../transport/memory/client-api.js';
import { MemoryPeers } from '../../../transport/memory/peers.js';
import { MemoryCopyFiles } from '../../../test-kit/testing/simulated/memory-copy-files.js';
import { stillVitals } from '../../../test-kit/testing/simulated/still-vitals.js';
import { bothClientApis } from './both-client-apis.js';
import { ApiWitness } from '../checks/api-witness.js';
import { type ClusterWitness, createClusterWitness } from '../checks/cluster-witness.js';
import { checkAppended, noteConfigurations } from '../checks/membership-checks.js';
import { createDisk, type SimulatedDisk } from '../../../test-kit/testing/simulated/disk.js';
import { clients, createClientNetwork, type ClientNetwork } from './client-api.js';
import { failureOf, type SimulationFailure } from '../checks/failure.js';
import { createIncarnation, type Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { createNetwork, type Network } from '../faults/network.js';
import { momentOf, momentsOf, withMoments } from '../faults/moments.js';
import { type ReadDelay, Storage } from './storage.js';
import { createRaftChecks, type RaftChecks } from '../checks/raft-checks.js';
import { createTruth, type Truth } from '../checks/committed-log.js';
import { replace } from '../../model/replace.js';
import { createWorld, type World } from '../../../test-kit/testing/simulated/world.js';
import type { changeMachine } from '../../../machines/members/change.machine.js';
import type { Ending } from '../../../machines/node-lifecycle.machine.js';
import { JoinRefusedError } from '../../../actors/node/join.js';
import { slowSecrets } from './secrets.js';

/** One thing of the honest system replaced by a broken one, in one incarnation of a member. */
export interface IncarnationTwist {
  readonly machine?: typeof raftChart;
  readonly change?: typeof changeMachine;
  /** The identity that an empty directory draws. */
  readonly identity?: MemberId;
  readonly disk?: (disk: Disk) => Disk;
  /** The engines of the state, and those that snapshots are received into. */
  readonly engines?: (engines: EngineFactory, of: 'state' | 'snapshots') => EngineFactory;
  readonly ports?: (ports: NodePorts) => NodePorts;
  /** What becomes of an effect of raft before it is carried out. */
  readonly effects?: (effect: Effect) => readonly Effect[];
  /** What is delivered in place of a message to an actor. */
  readonly rewriteMessage?: (to: string, message: EventObject) => readonly EventObject[];
  /** What the others see in place of an actor's read-only view. */
  readonly rewriteView?: (of: string, view: unknown) => unknown;
  /** Changes a replica that has just started. */
  readonly replica?: (replica: Replica, store: ReplicaStore) => void;
}
export type ClusterTwist = (member: string) => IncarnationTwist;

export interface ClusterMember {
  readonly name: string;
  /** Its name on the simulated network: `name`, unless an earlier machine has that. */
  readonly host: string;
  /** It is switched off, and nothing starts it. */
  lost: boolean;
  /** Where its settings differ from a first member's. */
  settings: Partial<NodeSettings>;
  /** How its last incarnation ended by itself. */
  ending: Ending | null;
  /** Replaced when a script wipes the directory. */
  disk: SimulatedDisk;
  engines: MemoryEngineFactory;
  incarnation: Incarnation | null;
  node: RunningNode | null;
  kv: KvStore | null;
  peers: MemoryPeers | null;
  /** How long after its last stop NATS still took it for connected. */
  closing_ms: number;
  clientApi: MemoryClientApi | null;
  /** Those of its last incarnation. */
  apiWitness: ApiWitness | null;
  storage: Storage | null;
  role: Role;
  readonly witness: ClusterWitness;
  /** The voters of the configuration in force at it; null until it has one. */
  voters: readonly MemberId[] | null;
  /** A graceful stop was requested. */
  leaving: boolean;
  /** Its disk was made to fail, or altered behind its back: an incarnation may end of it. */
  excused: boolean;
  damaged: boolean;
  /** It is sent a format that it does not know, and may end of that. */
  outdated: boolean;
}

export interface Cluster {
  readonly world: World;
  readonly network: Network;
  readonly clientNetwork: ClientNetwork;
  readonly truth: Truth;
  readonly checks: RaftChecks;
  /** The configurations that some member has applied, in order. */
  readonly configurations: readonly ConfigurationAt[];
  readonly counts: { boots: number; installed: number; restored: number; ambushes: number };
  readonly members: readonly ClusterMember[];
  /** What members and the product's clients say to each other. */
  readonly switchboard: MemoryNetwork;
  /** Something went wrong that must not. */
  readonly fail: (error: unknown) => void;
  failure: SimulationFailure | null;
  /** Is told when a member is at a moment where a fault would hurt. */
  onMoment: ((moment: string, member: ClusterMember) => void) | null;
  readDelay: ReadDelay;
  /** Draws how long the hash of a password takes. */
  hashDelay: () => number;
  /** A further machine with an empty disk, not yet started. It may have the name of another. */
  add(name: string, settings: Partial<NodeSettings>): ClusterMember;
  start(member: ClusterMember): void;
  stop(member: ClusterMember, powerLoss: boolean): void;
}

export interface ClusterOptions {
  readonly twist?: ClusterTwist;
  readonly trace?: (line: string) => void;
}

/** How soon a log is trimmed: a short one makes snapshots, a long one makes appends. */
const drawTrims = ({ chance }: World): Trims =>
  chance.pick([
    { log_entries_before_trim: 12, log_entries_kept: 3 },
    { log_entries_before_trim: 30, log_entries_kept: 10 },
    { log_entries_before_trim: 80, log_entries_kept: 20 },
  ]);
type Trims = Pick<NodeSettings, 'log_entries_before_trim' | 'log_entries_kept'>;

const settingsOf = (name: string, names: readonly string[], trims: Trims): NodeSettings => ({
  name,
  cluster_name: 'simulated',
  initial_members: names,
  join: false,
  peer_urls: [],
  learners_max: 1,
  version: '0.1.0',
  tick_ms: 50,
  heartbeat_ticks: 2,
  election_ticks: 10,
  request_bytes_max: 1 << 20,
  txn_ops_max: 128,
  quota_bytes: 0,
  ...trims,
  auto_compaction: { mode: 'off' },
  min_lease_ttl_ms: 100,
  token_ttl_ms: 86_400_000,
  bcrypt_cost: 4,
  hash_check_ms: 3_000,
  watch_progress_ms: 600_000,
  event_feed: true,
  client_urls: [`http://${name}:2379`],
});

/** What becomes of the effects of raft in one node. */
const carriers = new WeakMap<System, (effects: readonly Effect[], context: RaftContext) => void>();
const raftActors = new WeakMap<typeof raftChart, typeof raftChart>();

/**
 * The chart with its effects wired. Built once and not for each incarnation: to build it costs as much as many steps.
 */
function raftOf(machine: typeof raftChart): typeof raftChart {
  const known = raftActors.get(machine);
  if (known !== undefined) return known;
  const actor = machine.provide({
    actions: { ready: ({ system, context }, { effects }) => carriers.get(system as System)?.(effects, context) },
  });
  raftActors.set(machine, actor);
  return actor;
}

const emptyMember = (world: World, name: string, settings: Partial<NodeSettings>, host = name): ClusterMember => ({
  name,
  host,
  lost: false,
  settings,
  ending: null,
  disk: createDisk(world),
  engines: new MemoryEngineFactory(),
  incarnation: null,
  node: null,
  kv: null,
  peers: null,
  closing_ms: 0,
  clientApi: null,
  apiWitness: null,
  storage: null,
  role: 'follower',
  witness: createClusterWitness(),
  voters: null,
  leaving: false,
  excused: false,
  damaged: false,
  outdated: false,
});

export function createCluster(seed: number, size: number, options: ClusterOptions = {}): Cluster {
  const world = createWorld(seed);
  const network = createNetwork(world);
  const clientNetwork = createClientNetwork(world, network);
  const truth = createTruth(() => world.now_ms());
  const names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  const members = names.map((name) => emptyMember(world, name, {}));
  const switchboard = createSwitchboard(world, network, members);
  const trims = drawTrims(world);
  const checks = createRaftChecks(() => members.map((member) => member.witness));
  const fail = (error: unknown): void => {
    cluster.failure ??= failureOf(error);
  };
  const judge = (check: () => void): void => {
    try {
      check();
    } catch (error) {
      fail(error);
    }
  };

  const configurations: ConfigurationAt[] = [];
  const observe = (member: ClusterMember, effect: Effect): void => {
    const { node, role } = member;
    if (cluster.onMoment !== null) for (const moment of momentsOf(effect, role)) cluster.onMoment(moment, member);
    if (effect.type === 'persist' && role === 'leader' && node !== null)
      judge(() => checkAppended(node.system, effect));
    if (effect.type === 'apply') noteConfigurations(configurations, effect.entries);
    if (effect.type === 'apply') judge(() => checks.applied(member.witness, effect.entries));
    if (effect.type === 'answerRead' && !truth.hasSecondHistory)
      judge(() => member.witness.readAnswered(effect.id, effect.index));
    if (effect.type !== 'reportStatus') return;
    member.role = effect.role;
    member.voters = effect.configuration.voters.map(({ id }) => id);
    world.note(effect.role, effect.term);
    options.trace?.(`${member.host} ${effect.role} in term ${effect.term}`);
    judge(() => checks.announced(member.witness, effect.role, effect.term));
  };
  const cluster: Cluster = {
    world,
    network,
    clientNetwork,
    truth,
    checks,
    configurations,
    counts: { boots: 0, installed: 0, restored: 0, ambushes: 0 },
    members,
    switchboard,
    fail,
    failure: null,
    onMoment: null,
    readDelay: () => 0,
    hashDelay: () => 0,
    add(name, settings) {
      const namesakes = members.filter((other) => other.name === name).length;
      const member = emptyMember(world, name, settings, namesakes === 0 ? name : `${name}#${namesakes + 1}`);
      members.push(member);
      return member;
    },
    start(member) {
      if (member.lost) return;
      const incarnation = withKnownDrift(createIncarnation(world), truth);
      const twist = options.twist?.(member.name) ?? {};
      cluster.counts.boots++;
      const ports = member.witness.watch(
        portsOf(
          cluster,
          member,
          incarnation,
          lingering(attach(switchboard, member), world, member),
          twist,
          options.trace,
        ),
        checks,
        judge,
      );
      member.incarnation = incarnation;
      member.leaving = false;
      member.kv = ports.kv;
      member.ending = null;
      const settings = { ...settingsOf(member.name, names, trims), ...member.settings };
      const services = createServices(ports, settings);
      const node = startNode({ ports, services, settings }, raftOf(twist.machine ?? raftChart), twist.change);
      member.node = node;
      if (twist.rewriteMessage !== undefined || twist.rewriteView !== undefined) intercept(node.system, twist);
      carriers.set(node.system, (effects, context) => {
        if (incarnation.state === 'over') return;
        // The step before this one may have committed without any effect.
        checks.stepped(raftNow(node.system)?.context ?? context);
        checks.stepped(context);
        for (const effect of effects) {
          for (const done of twist.effects?.(effect) ?? [effect]) {
            observe(member, done);
            dispatch(node.system, done);
          }
        }
      });
      void node.closed.then((ending) => {
        if (incarnation.state === 'over') return;
        options.trace?.(`${member.host} ended: ${ending.ok ? 'ok' : String(ending.error)}`);
        member.ending = ending;
        cluster.stop(member, world.chance.happens(0.5));
        if (!ending.ok && !isExcused(member, ending.error)) fail(ending.error);
      });
    },
    stop(member, powerLoss) {
      member.incarnation?.end();
      member.closing_ms = world.chance.below(0, powerLoss ? 3_000 : 30);
      void member.peers?.close();
      void member.clientApi?.close();
      [member.incarnation, member.node, member.kv, member.role] = [null, null, null, 'follower'];
      [member.peers, member.clientApi] = [null, null];
      if (powerLoss) member.disk.losePower();
      else member.disk.kill();
      member.engines.crash((unsynced) => (powerLoss ? world.chance.below(0, unsynced + 1) : unsynced));
    },
  };
  return cluster;
}

/** A fast clock ends leases early by as much, so the check of leases must know of it. */
const withKnownDrift = (incarnation: Incarnation, truth: Truth): Incarnation =>
  replace(incarnation, {
    drift: (rate) => {
      truth.promises.allowDrift(rate);
      incarnation.drift(rate);
    },
  });

/** Intercepts every message that is sent, and every view that is read, by system id. */
function intercept(system: System, { rewriteMessage, rewriteView }: IncarnationTwist): void {
  const original = system.get.bind(system);
  system.get = (address) => {
    const actor = original(address);
    if (actor === undefined) return undefined;
    return {
      getSnapshot: () => {
        const snapshot = (actor as AnyActorRef).getSnapshot() as { readonly view?: unknown };
        return rewriteView === undefined ? snapshot : { ...snapshot, view: rewriteView(address, snapshot.view) };
      },
      send: (message) => {
        for (const given of rewriteMessage?.(address, message) ?? [message]) actor.send(given);
      },
    };
  };
}

const isExcused = (member: ClusterMember, error: unknown): boolean =>
  error instanceof RemovedError ||
  error instanceof JoinRefusedError ||
  (member.outdated && error instanceof DirectoryError) ||
  (member.excused && isDiskTrouble(error)) ||
  (member.damaged && error instanceof DamagedError);

/** A failed sync or a full disk, at the bottom of the error. */
function isDiskTrouble(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error instanceof AggregateError) return error.errors.some(isDiskTrouble);
  const { code } = error as { code?: unknown };
  return code === 'EIO' || code === 'ENOSPC' || isDiskTrouble(error.cause);
}

function createSwitchboard(world: World, network: Network, members: readonly ClusterMember[]): MemoryNetwork {
  // Where clients dial the members changes nothing that is judged: what is drawn for it disturbs no seed.
  const aside = createChance(world.seed ^ 0x5eed);
  const schedule: MemoryPolicy['schedule'] = ({ from, to, channel, bytes }, deliver) => {
    const isAside = channel === 'addresses' || channel === 'hashes' || channel.startsWith('join.');
    for (const delay_ms of network.deliveries(from, to, isAside ? aside : world.chance, bytes.length)) {
      world.after(delay_ms, () => {
        world.note(to);
        if (to.startsWith(clients)) return deliver();
        members.find((member) => member.host === to)?.incarnation?.reach(deliver);
      });
    }
  };
  return new MemoryNetwork({ clock: createIncarnation(world).clock, policy: { schedule } });
}

/** A stopped member's subscriptions linger: a process takes time to end, and a power loss closes no socket. */
const lingering = (switchboard: MemoryNetwork, world: World, member: ClusterMember): MemoryNetwork =>
  replace(switchboard, {
    // Scripts replace the switchboard's own method.
    send: (...message) => switchboard.send(...message),
    listen: (address, name, receive) => {
      let isOpen = true;
      const stop = switchboard.listen(address, name, (bytes) => void (isOpen && receive(bytes)));
      return () => {
        isOpen = false;
        world.after(member.closing_ms, stop);
      };
    },
  });

/** The transports give the network their member's name. A namesake gives its host, so that faults hit it alone. */
function attach(switchboard: MemoryNetwork, { name, host }: ClusterMember): MemoryNetwork {
  if (host === name) return switchboard;
  return replace(switchboard, {
    listen: (address, _name, receive) => switchboard.listen(address, host, receive),
    send: (_from, ...rest) => switchboard.send(host, ...rest),
    broadcast: (_from, ...rest) => switchboard.broadcast(host, ...rest),
    request: (_from, request) => switchboard.request(host, request),
    subscribe: (subscription) =>
      switchboard.subscribe({
        ...subscription,
        name: host,
        receive: (request) =>
          subscription.receive({ ...request, reply: (_from, ...rest) => request.reply(host, ...rest) }),
      }),
  });
}

function portsOf(
  cluster: Cluster,
  member: ClusterMember,
  incarnation: Incarnation,
  switchboard: MemoryNetwork,
  twist: IncarnationTwist,
  trace: ClusterOptions['trace'],
): NodePorts {
  const { world, clientNetwork, truth, counts, fail } = cluster;
  const { host: name } = member;
  const storage = new Storage(member.disk, member.engines, incarnation, () => cluster.readDelay());
  member.storage = storage;
  const disk = twist.disk?.(storage.disk) ?? storage.disk;
  const engines = (of: 'state' | 'snapshots'): EngineFactory => twist.engines?.(storage.engines, of) ?? storage.engines;
  const drawn = world.chance.bytes(8).reduce((id, byte) => (id << 8n) | BigInt(byte), 0n);
  const noLock = { acquire: () => Promise.resolve(), release: () => Promise.resolve() };
  const kv = new MvccStore(engines('state'), incarnation.clock);
  kv.journal_bytes_before_fold = 2_000;
  const peers = new MemoryPeers(switchboard, incarnation.clock);
  member.peers = peers;
  const requestQueue = new RequestQueue(incarnation.clock);
  const clientApi = new MemoryClientApi(switchboard, incarnation.clock, requestQueue);
  member.clientApi = clientApi;
  member.apiWitness = new ApiWitness(name, cluster, incarnation, (request) =>
    cluster.onMoment?.(momentOf(request, truth.model), member),
  );
  const log = (level: string) => (what: string, facts?: Record<string, unknown>) => {
    trace?.(`${name} ${level} ${what} ${factsOf(facts)}`);
    if (facts?.['code'] === 'assertion-failed') fail(facts['error']);
    if (what === 'request failed' && !member.excused && !member.damaged) fail(facts?.['error']);
  };
  const ports: NodePorts = {
    identity: new FileIdentity(disk, noLock, () => twist.identity ?? (drawn as MemberId)),
    log: new RaftLog(disk, { segment_bytes: 32 * 1024, allocation_bytes: 8 * 1024 }),
    kv,
    snapshots: new StateDirectories(disk, engines('snapshots')),
    copyFiles: new MemoryCopyFiles(),
    peers,
    clientApi: member.apiWitness.watch(bothClientApis(clientNetwork.clientApi(name, incarnation), clientApi)),
    requestQueue,
    clock: incarnation.clock,
    random: world.chance.fork(),
    logger: { info: log('info'), warn: log('warn'), error: log('error') },
    vitals: stillVitals(incarnation.clock),
    secrets: slowSecrets(incarnation.clock, () => cluster.hashDelay()),
    drill: null,
  };
  const twisted = withMoments(twist.ports?.(ports) ?? ports, (moment) => cluster.onMoment?.(moment, member));
  return { ...twisted, kv: countSnapshots(truth.watch(name, twisted.kv), counts) };
}

/** How often a state came from another member, and how often a node started on one that had. */
function countSnapshots(kv: KvStore, counts: Cluster['counts']): KvStore {
  return replace(kv, {
    open: (directory, check) => {
      if (directory !== 'store/0') counts.restored++;
      return kv.open(directory, check);
    },
    switchTo: async (directory) => {
      const begun = await kv.switchTo(directory);
      counts.installed++;
      return begun;
    },
  });
}

const factsOf = (facts: Record<string, unknown> = {}): string =>
  JSON.stringify(facts, (_key, value: unknown) => (typeof value === 'bigint' ? String(value) : value));

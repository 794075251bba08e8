/** What an actor is given, for a test of it alone: the real parts in memory, of which a test replaces a few. */
import type { Logger, NodePorts, NodeSettings } from '../../actors/shared/ports.js';
import { createServices } from '../../actors/shared/services/services.js';
import type { RequestsInput } from '../../actors/requests/context.js';
import { createParts, type Parts } from '../../actors/requests/parts.js';
import type { System } from '../../actors/shared/messages/dispatch.js';
import { defaultSettings } from '../../test-kit/testing/member.js';
import { MemoryCopyFiles } from '../../test-kit/testing/simulated/memory-copy-files.js';
import { stillVitals } from '../../test-kit/testing/simulated/still-vitals.js';
import { type ClusterId, type Effect, type Epoch, index, memberId, revision, term } from '../../common/raft-types.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import type { RaftInput } from '../../machines/raft/context.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { FileIdentity } from '../../store/identity.js';
import { RaftLog } from '../../store/log/raft-log.js';
import { MvccStore } from '../../store/mvcc.js';
import type { KvStore } from '../../store/ports.js';
import { StateDirectories } from '../../store/snapshot/state-directories.js';
import { MemoryClientApi } from '../../transport/memory/client-api.js';
import { MemoryNetwork } from '../../transport/memory/network.js';
import { MemoryPeers } from '../../transport/memory/peers.js';
import type { Self } from '../../transport/ports/peers.js';
import { manualClock, sameChance } from '../client/manual-clock.js';
import { replace } from '../model/replace.js';
import { memoryDisk } from '../store/engine/memory-disk.js';
import { small } from '../store/log/log-support.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { instantSecrets } from '../../test-kit/testing/simulated/instant-secrets.js';

type StatusReport = Extract<Effect, { type: 'reportStatus' }>;
type Replaceable = Exclude<keyof NodePorts, 'clock' | 'drill' | 'backupDirectory' | 'archiveDisk' | 'host' | 'limits'>;
type Changes = { readonly [Name in Replaceable]?: Partial<NodePorts[Name]> } & Partial<Pick<NodePorts, 'clock'>>;

const ignore = (): void => undefined;
export const silentLogger: Logger = { info: ignore, warn: ignore, error: ignore };

export const testSelf: Self = { member: { id: memberId(1n), name: 'n1' }, cluster_name: 'c', epoch: 1 as Epoch };

/** `changes` has, for each port, the members that differ. Nothing is opened. The same disk again is a restart. */
export function testPorts(
  changes: Changes = {},
  { disk, engines } = { disk: memoryDisk(), engines: new MemoryEngineFactory() },
): NodePorts {
  const { clock = manualClock() } = changes;
  const network = new MemoryNetwork({ clock });
  const requestQueue = new RequestQueue(clock);
  const lock = { acquire: () => Promise.resolve(), release: () => Promise.resolve() };
  const port = <Name extends Replaceable>(name: Name, real: NodePorts[Name]): NodePorts[Name] =>
    name in changes ? replace(real, changes[name] as Partial<NodePorts[Name]>) : real;
  return {
    identity: port('identity', new FileIdentity(disk, lock, () => testSelf.member.id)),
    log: port('log', new RaftLog(disk, small)),
    // The actors' tests apply no membership.
    kv: port('kv', Object.assign(new MvccStore(engines, clock), { hasAdmitted: () => true })),
    snapshots: port('snapshots', new StateDirectories(disk, engines)),
    copyFiles: port('copyFiles', new MemoryCopyFiles()),
    peers: port('peers', new MemoryPeers(network, clock)),
    clientApi: port('clientApi', new MemoryClientApi(network, clock, requestQueue)),
    requestQueue,
    random: port('random', sameChance),
    logger: port('logger', silentLogger),
    vitals: port('vitals', stillVitals(clock)),
    clock,
    secrets: instantSecrets,
    drill: null,
  };
}

export const testSettings = (changes: Partial<NodeSettings> = {}): NodeSettings => ({
  ...defaultSettings('n1', ['n1']),
  ...changes,
});

/** The input of the requests actor of a new member. Other actors take parts of it. */
export function testInput(ports: NodePorts, settings = testSettings()): RequestsInput {
  const cluster = 1n as ClusterId;
  const services = createServices(ports, settings);
  services.tokens.join(cluster);
  const owner = { leaderKnown: ignore, steppedDown: ignore };
  return { ports, services, owner, settings, self: testSelf, cluster, applied: index(0), committed: index(0) };
}

/** Raft's state at the start of a member that has flushed nothing. */
export const startedAt = (commit: number): Pick<RaftInput, 'flushedIndex' | 'hardState'> => ({
  flushedIndex: index(0),
  hardState: { currentTerm: term(1), votedFor: null, commitIndex: index(commit) },
});

/** The parts of the requests actor of a member that knows no leader yet. By default, other actors ignore it. */
export const testParts = (ports: NodePorts, system: System = { get: () => ({ send: ignore }) }): Parts =>
  createParts(testInput(ports), system);

/** The report of a follower in a cluster without members, but for `changes`. */
export const statusReport = (changes: Partial<StatusReport>): StatusReport => ({
  type: 'reportStatus',
  role: 'follower',
  cause: { why: 'started', by: null },
  term: term(1),
  leader: null,
  configuration: { voters: [], learners: [] },
  ...changes,
});

/** The changes for a store that need not be opened, because only its status is read. */
export const storeAt = (
  at: number,
): Pick<KvStore, 'status' | 'applied' | 'flushed' | 'stored_bytes' | 'unflushed_bytes' | 'auth' | 'memory'> => ({
  auth: new AuthTable(),
  memory: { memory_in_use: 0, memory_limit: 2 ** 30 },
  status: { revision: revision(at), compact_revision: -1, db_size: 0, db_size_in_use: 0, keys: 0 },
  applied: { index: 0, revision: at, compact_revision: -1 },
  flushed: { index: 0, revision: at, compact_revision: -1 },
  stored_bytes: 0,
  unflushed_bytes: 0,
});

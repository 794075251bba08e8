/**
 * The composition root: binds an adapter to each port. Each node has its own child container, so that several can run
 * in one process.
 */
import 'reflect-metadata';
import { container, type DependencyContainer, instanceCachingFactory } from 'tsyringe';
import type { ArchiveDisk, Jwt, Logger, NodePorts, NodeSettings } from '../../actors/shared/ports.js';
import type { NodeParts } from '../../actors/node/node.js';
import { createServices } from '../../actors/shared/services/services.js';
import { CLOCK, RANDOM } from '../../common/base/clock.js';
import type { Clock, Random } from '../../common/base/clock.js';
import { copyFilesIn, freeBytesIn } from '../../store/backup/copy-file.js';
import { DIRECTORY_LOCK, SocketLock } from '../../store/engine/directory-lock.js';
import { FileDisk } from '../../store/engine/file-disk.js';
import { CheckedEngineFactory } from '../../store/engine/checked-engine.js';
import { ROCKS_PACKAGE, RocksEngineFactory, type RocksPackage } from '../../store/engine/rocks-engine.js';
import { DRAW_ID, FileIdentity, drawId } from '../../store/identity.js';
import { MvccStore } from '../../store/mvcc.js';
import { IDENTITY_STORE, KV_STORE, LOG_STORE, SNAPSHOT_STORE } from '../../store/ports.js';
import { BARE_ENGINE_FACTORY, DATA_DIRECTORY, DISK, ENGINE_FACTORY } from '../../store/engine/ports.js';
import type { IdentityStore, KvStore, LogStore, SnapshotStore } from '../../store/ports.js';
import { LOG_OPTIONS, defaultLogOptions } from '../../store/log/log-options.js';
import { RaftLog } from '../../store/log/raft-log.js';
import { FileBackupDirectory } from '../../store/backup/backup-directory.js';
import { StateDirectories } from '../../store/snapshot/state-directories.js';
import type { ConnectionOptions } from '../../transport/nats/credentials.js';
import { NatsClientApi } from '../../transport/nats/client-api.js';
import { NATS_SETTINGS, NatsPeers } from '../../transport/nats/peers.js';
import type { NatsSettings } from '../../transport/nats/peers.js';
import { CLIENT_API, type ClientApi } from '../../transport/ports/client-api.js';
import { PEER_TRANSPORT, type PeerTransport } from '../../transport/ports/peers.js';
import { realClock, realRandom } from '../process/clock.js';
import { memoryShareBytes } from '../process/heap.js';
import { isMemoryScarce } from '../process/memory-pressure.js';
import { requestStart } from '../process/start-requests.js';
import { openRuntimeStats } from '../metrics/runtime.js';
import { openSecrets } from '../auth/secrets.js';

export interface NodeSetup {
  readonly directory: string;
  readonly rocksdb: RocksPackage;
  readonly access: ConnectionOptions;
  /** Null: peer frames are not authenticated. */
  readonly peerKey: Uint8Array | null;
  readonly jwt?: Jwt | undefined;
  readonly settings: NodeSettings;
  readonly logger: Logger;
  /** Allows fault injection (`--drill`). */
  readonly drill?: boolean;
  readonly limits?: NodePorts['limits'];
}

/**
 * Constructor injection for a class without decorators. The adapters that `quorate/testing` loads have none, because
 * decorators need reflect-metadata, which changes the global `Reflect`.
 */
const injected = <Parts extends unknown[], T>(
  Adapter: new (...parts: Parts) => T,
  ...tokens: { [At in keyof Parts]: symbol }
) => ({
  useFactory: instanceCachingFactory((node) => new Adapter(...(tokens.map((token) => node.resolve(token)) as Parts))),
});

/**
 * The ports and services of one node. The node's lifecycle opens the ports, in order. Tests use `adapt` to replace
 * adapters.
 */
export function composeNode(
  { directory, rocksdb, access, peerKey, jwt, settings, logger, drill = false, limits }: NodeSetup,
  adapt: (node: DependencyContainer) => void = () => undefined,
): NodeParts {
  const node = container.createChildContainer();
  node.register<Clock>(CLOCK, { useValue: realClock });
  node.register<Random>(RANDOM, { useValue: realRandom });

  node.register(DATA_DIRECTORY, { useValue: directory });
  node.register(DISK, { useToken: FileDisk });
  node.register(ROCKS_PACKAGE, { useValue: rocksdb });
  node.register(BARE_ENGINE_FACTORY, { useToken: RocksEngineFactory });
  node.register(ENGINE_FACTORY, { useToken: CheckedEngineFactory });
  node.register(DIRECTORY_LOCK, { useValue: new SocketLock(directory) });
  node.register(DRAW_ID, { useValue: drawId });
  node.register(LOG_OPTIONS, { useValue: defaultLogOptions });
  node.register<IdentityStore>(IDENTITY_STORE, injected(FileIdentity, DISK, DIRECTORY_LOCK, DRAW_ID));
  node.register<LogStore>(LOG_STORE, injected(RaftLog, DISK, LOG_OPTIONS));
  node.register<KvStore>(KV_STORE, {
    useFactory: instanceCachingFactory(
      (parts) => new MvccStore(parts.resolve(ENGINE_FACTORY), parts.resolve(CLOCK), memoryShareBytes()),
    ),
  });
  node.register<SnapshotStore>(SNAPSHOT_STORE, injected(StateDirectories, DISK, ENGINE_FACTORY));

  node.register<NatsSettings>(NATS_SETTINGS, { useValue: natsSettings(access, peerKey, settings) });
  node.register<PeerTransport>(PEER_TRANSPORT, { useToken: NatsPeers });
  node.register<ClientApi>(CLIENT_API, { useToken: NatsClientApi });

  adapt(node);
  const peers = node.resolve<PeerTransport>(PEER_TRANSPORT);
  const ports: NodePorts = {
    identity: node.resolve<IdentityStore>(IDENTITY_STORE),
    log: node.resolve<LogStore>(LOG_STORE),
    kv: node.resolve<KvStore>(KV_STORE),
    snapshots: node.resolve<SnapshotStore>(SNAPSHOT_STORE),
    copyFiles: copyFilesIn(directory),
    peers,
    clientApi: node.resolve<ClientApi>(CLIENT_API),
    clock: realClock,
    random: realRandom,
    logger,
    vitals: openRuntimeStats(),
    secrets: { ...openSecrets(peerKey, settings.bcrypt_cost), jwt },
    drill: drill ? { pause, kill, start: requestStart, isolate: (for_ms) => peers.isolate(for_ms) } : null,
    archiveDisk: settings.backup_schedule?.archive && archiveDiskAt(settings.backup_schedule.directory),
    backupDirectory:
      settings.backup_schedule && new FileBackupDirectory(settings.backup_schedule.directory, settings.name),
    limits,
  };
  return { ports, services: createServices(ports, settings), settings };
}

const archiveDiskAt = (directory: string): ArchiveDisk =>
  Object.assign(new FileDisk(directory), { free_bytes: () => freeBytesIn(directory) });

/** The files and engines of a data directory, for a command that runs no node. */
export const composeStorage = (directory: string, rocksdb: RocksPackage) => ({
  disk: new FileDisk(directory),
  engines: new CheckedEngineFactory(new RocksEngineFactory(directory, rocksdb)),
});

const natsSettings = (
  connection: ConnectionOptions,
  peer_key: Uint8Array | null,
  settings: NodeSettings,
): NatsSettings => ({
  connection,
  silence_ms: settings.election_ticks * settings.tick_ms,
  peer_key,
  event_feed: settings.event_feed,
  request_bytes_max: settings.request_bytes_max,
  request_memory_bytes_max: memoryShareBytes(),
  isMemoryScarce,
  version: settings.version,
});

/** Blocks the thread instead of stopping the process, which could not resume itself. */
const pause = (for_ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, for_ms);

function kill(): void {
  process.kill(process.pid, 'SIGKILL');
  // The first process of a container survives that.
  process.exit(137);
}

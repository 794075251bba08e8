/**
 * identity.json: the member that owns a data directory, and how often it has started. Opening it also locks the
 * directory, and refuses a directory with which the member could forget a vote or an acknowledged entry.
 *
 * The *epoch* identifies one run of the member. The file has the number of starts, and `open` adds a random part. The
 * *lineage* says when the cluster was founded, and which clusters it has replaced.
 */
import type { Random } from '../common/base/clock.js';
import { hex16, toText } from '../common/base/bytes.js';
import { type ClusterId, type Epoch, EPOCH_CHANCE, type MemberId } from '../common/raft-types.js';
import { idWithTime } from '../common/revision-clock.js';
import { invariant } from '../common/base/invariant.js';
import type { DirectoryLock } from './engine/directory-lock.js';
import { foundedAt, type Lineage } from '../common/lineage.js';
import {
  formatIdentity,
  parseIdentity,
  PATH,
  REPLICA_PATH,
  RESTORING,
  type StoredIdentity,
} from './identity-format.js';
import { formatAddresses, parseAddresses } from './member-addresses.js';
import type { ClientAddresses } from '../common/api/members.js';
import type { Identity, IdentityStore } from './ports.js';
import { DamagedError, DirectoryError, DiskError, RemovedError } from './errors.js';
import { replaceFile, temporaryName } from './engine/replace-file.js';
import type { Disk } from './engine/ports.js';
import { dataEntries } from './directory-entries.js';
import { LOG_DIRECTORY, segmentNumber } from './log/log-segments.js';

/** Generates the 64 random bits of a new identity. */
export type DrawId = () => MemberId;
export const drawId = (random: Random): MemberId => Buffer.from(random.bytes(8)).readBigUInt64BE() as MemberId;

export const OUTDATED = 'OUTDATED';
export const REMOVED = 'REMOVED';
const ADDRESSES = 'members.json';

export class FileIdentity implements IdentityStore {
  /** The identity as it is in the file. */
  #kept: StoredIdentity | null = null;
  #addresses: readonly ClientAddresses[] = [];
  #writingAddresses = Promise.resolve();

  constructor(
    private readonly disk: Disk,
    private readonly lock: DirectoryLock,
    private readonly draw: DrawId,
  ) {}

  async open(name: string, cluster_name: string, wall_ms = 0): Promise<Identity> {
    // On a reopen, read first, so that nothing is created in a directory that was deleted.
    if (this.#kept !== null) await this.#read();
    await this.disk.makeDirectory('.').catch((error: unknown) => {
      throw new DirectoryError(`cannot create the data directory: ${String(error)}`, { cause: error });
    });
    await this.lock.acquire();
    try {
      await this.#requireCurrent();
      const found = await this.#read();
      if (found === undefined) await this.#requireFresh();
      else {
        requireSame(found, name, cluster_name);
        if (found.cluster !== null) await this.#requireLog(found.cluster);
      }
      const starts = (found?.epoch ?? 0) + 1;
      const identity = {
        format: 1,
        member_id: found !== undefined && found.member_id !== 0n ? found.member_id : this.#newId(found, wall_ms),
        name,
        cluster_name,
        epoch: starts as Epoch,
        cluster: found?.cluster ?? null,
        ...(found?.restored && { restored: found.restored }),
        ...(found?.terminates_log && { terminates_log: found.terminates_log }),
      } as const;
      const history = { lineage: found?.lineage ?? foundedAt(0), next: found?.next ?? null };
      await this.#keep({ ...identity, ...history, terminates_log: true });
      this.#addresses = parseAddresses(await this.disk.read(ADDRESSES).catch(() => undefined));
      // [safety] Copies of a directory have the same boot count. A random part separates their epochs, and peers accept
      // the higher epoch.
      const chance = Number(this.draw() % BigInt(EPOCH_CHANCE));
      return { ...identity, epoch: (starts * EPOCH_CHANCE + chance) as Epoch };
    } catch (error) {
      await this.lock.release();
      throw error;
    }
  }

  get lineage(): Lineage {
    return this.#kept?.lineage ?? foundedAt(0);
  }

  async prepare(cluster: ClusterId, lineage: Lineage): Promise<void> {
    invariant(this.#kept !== null, 'an identity is open when it prepares for a cluster', { cluster });
    await this.#keep({ ...this.#kept, next: { cluster, lineage } });
  }

  async join(cluster: ClusterId, founded_ms = 0): Promise<void> {
    const kept = this.#kept;
    invariant(kept !== null, 'an identity is open when it joins a cluster', { cluster });
    if (kept.next?.cluster === cluster) return this.#keep({ ...kept, ...kept.next, next: null });
    if (kept.cluster === cluster) return kept.next === null ? undefined : this.#keep({ ...kept, next: null });
    if (kept.cluster !== null) {
      throw new DamagedError(
        `${PATH} names cluster ${hex16(kept.cluster)}, but log/ belongs to cluster ${hex16(cluster)}: ` +
          'one of them is from another data directory',
      );
    }
    await this.#keep({ ...kept, cluster, lineage: foundedAt(founded_ms), next: null });
  }

  async adopt(member_id: MemberId): Promise<void> {
    const kept = this.#kept;
    invariant(kept?.cluster === null, 'an identity changes only before it is in a cluster', { member_id });
    await this.#keep({ ...kept, member_id });
  }

  get addresses(): readonly ClientAddresses[] {
    return this.#addresses;
  }

  keepAddresses(addresses: readonly ClientAddresses[]): Promise<void> {
    this.#addresses = addresses;
    const text = formatAddresses(addresses);
    const written = this.#writingAddresses.then(() => replaceFile(this.disk, ADDRESSES, text));
    this.#writingAddresses = written.catch(() => undefined);
    return written;
  }

  markRemoved(): Promise<void> {
    return replaceFile(this.disk, REMOVED, new RemovedError().message);
  }

  markOutdated(reason: string): Promise<void> {
    return replaceFile(this.disk, OUTDATED, reason);
  }

  async close(): Promise<void> {
    await this.#writingAddresses;
    await this.lock.release();
  }

  async #requireCurrent(): Promise<void> {
    if ((await this.disk.read(REMOVED)) !== undefined) throw new RemovedError();
    if ((await this.disk.read(RESTORING)) ?? (await this.disk.read(temporaryName(RESTORING)))) {
      throw new DirectoryError('`quorate restore` did not finish in this data directory: run it again');
    }
    if ((await this.disk.read(REPLICA_PATH)) !== undefined) {
      throw new DirectoryError('this data directory belongs to a replica: give the member a --data-dir of its own');
    }
    const reason = await this.disk.read(OUTDATED);
    if (reason === undefined) return;
    throw new DamagedError(
      `this data directory is marked ${OUTDATED} and cannot be reused: ${toText(reason)?.trim() ?? ''}`,
    );
  }

  /** [safety] A node that reopens its stores never takes a new identity, with which it could found a new cluster. */
  async #read(): Promise<StoredIdentity | undefined> {
    const bytes = await this.disk.read(PATH);
    if (bytes !== undefined) return parseIdentity(bytes);
    if (this.#kept === null) return undefined;
    throw new DamagedError(
      `${PATH} has disappeared while the node was running: check that the data directory still exists, ` +
        'and that its volume is mounted',
    );
  }

  /** [safety] If there is a log, the identity was lost. With a new identity, the node could vote twice. */
  async #requireFresh(): Promise<void> {
    for (const [part, holds] of [
      ['log', 'files'],
      ['store', 'entries'],
    ] as const) {
      const found = await dataEntries(this.disk, part);
      if (found.length === 0) continue;
      throw new DamagedError(
        `${PATH} is missing, but ${part}/ holds ${found.length} ${holds}: restore it, ` +
          'or remove the whole data directory and add this node to the cluster as a new member',
      );
    }
  }

  /**
   * [safety] A member that lost its log would forget its votes and acknowledgements. Checked before the log is opened,
   * because opening creates a missing log.
   */
  async #requireLog(cluster: ClusterId): Promise<void> {
    if ((await this.disk.list(LOG_DIRECTORY)).some((name) => segmentNumber(name) !== undefined)) return;
    throw new DamagedError(
      `log/ is empty, but ${PATH} says that this node is a member of cluster ${hex16(cluster)}: check that its ` +
        'volume is mounted. Restore log/, or remove the whole data directory and add this node to the cluster ' +
        'as a new member',
    );
  }

  #newId(found: StoredIdentity | undefined, wall_ms: number): MemberId {
    for (;;) {
      const id = found?.restored?.clock_above === undefined ? this.draw() : idWithTime(this.draw(), wall_ms);
      if (id !== 0n) return id;
    }
  }

  /** [safety] The raised epoch is durable before the first frame carries it: no two runs of a node share an epoch. */
  async #keep(identity: StoredIdentity): Promise<void> {
    await replaceFile(this.disk, PATH, formatIdentity(identity)).catch((error: unknown) => {
      throw new DiskError(`${PATH} cannot be written: ${String(error)}`, { cause: error });
    });
    this.#kept = identity;
  }
}

function requireSame(found: StoredIdentity, name: string, cluster_name: string): void {
  if (found.name !== name) {
    throw new DirectoryError(
      `this data directory belongs to node ${found.name}, not to ${name}: ` +
        `start it with --name ${found.name}, or give ` +
        `${name} a --data-dir of its own`,
    );
  }
  if (found.cluster_name !== cluster_name) {
    throw new DirectoryError(
      `this data directory belongs to cluster ${found.cluster_name}, not to ${cluster_name}: start it with ` +
        `--cluster-name ${found.cluster_name}, or use another --data-dir`,
    );
  }
}

/** Opens a node's identity, log and state at startup, and repairs or replaces a damaged state. */
import type { RestoredState } from '../../common/lineage.js';
import type { Index, MemberId } from '../../common/raft-types.js';
import type { LogState } from '../../store/ports.js';
import { DamagedError, DamagedStateError, DiskError } from '../../store/errors.js';
import type { Self } from '../../transport/ports/peers.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { openRestored } from './succession/restored.js';

export interface Recovered {
  readonly self: Self;
  readonly state: LogState;
  readonly applied: Index;
  /** The state that `quorate restore` has left, until a cluster is founded on it. */
  readonly restored?: RestoredState | undefined;
}

/** Damage that recurs within this time points to faulty hardware. */
const REPEATED_DAMAGE_MS = 24 * 3_600_000;

/** `damage` is the error that has just stopped the member's actors, if any. */
export async function recover(ports: NodePorts, settings: NodeSettings, damage: unknown): Promise<Recovered> {
  const identity = await ports.identity.open(settings.name, settings.cluster_name);
  const log = await ports.log.open();
  if (log.cluster === null && identity.cluster !== null) {
    throw new DamagedError('the Raft log is empty, but identity.json says that this node is a member of a cluster');
  }
  const { member_id: self, restored } = identity;
  const open = async (): Promise<Opened> => {
    if (restored) return { applied: await openRestored(ports, log, restored), state: log };
    if (damage instanceof DamagedStateError) return replaceState(ports, self, log, damage.message);
    return openState(ports, self, log);
  };
  const { applied, state } = await open();
  if (applied > ports.log.last) {
    throw new DamagedError(
      `the database has applied entry ${String(applied)}, but the log ends at ${String(ports.log.last)}: ` +
        'the log has lost entries that were synced to disk',
    );
  }
  const member = { id: identity.member_id, name: identity.name };
  return { self: { member, cluster_name: identity.cluster_name, epoch: identity.epoch }, state, applied, restored };
}

interface Opened {
  readonly applied: Index;
  readonly state: LogState;
}

async function openState(ports: NodePorts, self: MemberId, state: LogState): Promise<Opened> {
  const { kv, snapshots } = ports;
  const directory = state.stateDirectory;
  const known = await snapshots.damage();
  if (known?.directory === directory) {
    // Discard any replacement that an earlier start left unfinished.
    await snapshots.sweep(directory);
    return replaceState(ports, self, state, known.reason);
  }
  try {
    const { applied } = await kv.open(directory);
    await snapshots.sweep(directory);
    return { applied, state };
  } catch (error) {
    if (!(error instanceof DamagedStateError)) throw error;
    return (await repairState(ports, state, error)) ?? replaceState(ports, self, state, error.message);
  }
}

/**
 * A state that does not open may have lost no more than the list of its files. [safety] The repaired copy is used only
 * after it is verified; otherwise it is discarded.
 */
async function repairState(ports: NodePorts, state: LogState, reason: Error): Promise<Opened | null> {
  const { kv, log, snapshots, logger } = ports;
  const { cluster, stateDirectory: damaged } = state;
  if (cluster === null) return null;
  const directory = await snapshots.unused();
  try {
    if (!(await snapshots.repair(damaged, directory))) throw new DamagedStateError('some of its files are damaged');
    const { applied } = await kv.open(directory);
    await kv.verify();
    if (applied < log.start.index) throw new DamagedStateError(`the repaired copy ends at entry ${String(applied)}`);
    await log.install(log.start, directory, cluster);
    logger.warn('database repaired after it failed to open', { directory: damaged, reason: reason.message });
    return { applied, state: { ...state, stateDirectory: directory } };
  } catch (error) {
    if (error instanceof DiskError || !(error instanceof Error)) throw error;
    logger.warn('failed to repair the database', { directory: damaged, reason: error.message });
    await kv.close();
    await snapshots.sweep(damaged);
    return null;
  }
}

/**
 * [safety] A damaged state is not patched: the member begins with an empty one, and builds it anew from its log or
 * fetches it from another member. Until a whole state has taken its place, the damaged one stays where it is.
 */
async function replaceState(ports: NodePorts, self: MemberId, state: LogState, reason: string): Promise<Opened> {
  const { kv, log, snapshots, logger } = ports;
  const { cluster, stateDirectory: damaged } = state;
  // A node that is in no cluster yet has no data to lose.
  if (cluster === null) return { ...(await kv.reset(damaged)), state };
  const isWholeInLog = log.start.index === 0;
  const voters = state.configurations.at(-1)?.configuration.voters ?? [];
  const isOnlyVoter = voters.length === 1 && voters[0]?.id === self;
  if (isOnlyVoter && !isWholeInLog) throw lostState(reason, damaged);
  await markDamaged(ports, damaged, reason);
  const directory = await snapshots.unused();
  const source = isWholeInLog ? 'its own log' : 'another member';
  logger.error('the database is corrupt; rebuilding it', { directory: damaged, reason, from: source });
  const { applied } = await kv.open(directory);
  if (!isWholeInLog) return { applied, state };
  await log.install(log.start, directory, cluster);
  return { applied, state: { ...state, stateDirectory: directory } };
}

async function markDamaged({ snapshots, clock }: NodePorts, directory: string, reason: string): Promise<void> {
  const last = await snapshots.damage();
  if (last?.directory === directory) return;
  const now_ms = clock.wall_ms();
  if (last !== null && now_ms - Date.parse(last.found) < REPEATED_DAMAGE_MS) {
    throw new DamagedError(
      `the database is damaged again (${reason}); it was last found damaged at ${last.found} (${last.reason}). ` +
        "This machine's disk or memory may be faulty: replace it, or move the node. To rebuild the database here " +
        'anyway, remove store/damage.json from the data directory and restart the node',
    );
  }
  await snapshots.markDamaged({ directory, found: new Date(now_ms).toISOString(), reason });
}

/** No other member has the state, and the log does not reach back to its beginning. */
export const lostState = (reason: string, directory: string): DamagedError =>
  new DamagedError(
    `the database is damaged (${reason}) and cannot be rebuilt: the log was trimmed, and this is the only voter. ` +
      `Restore a backup. Nothing was changed: the damaged database is in ${directory} in the data directory`,
  );

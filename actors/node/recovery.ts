/**
 * Opens a node's identity, log and state at startup, and repairs or replaces a damaged state.
 * [safety] Log and state are each written to only once the other has been read and fits. So a start that fails leaves
 * both as they were.
 */
import { hex16 } from '../../common/base/bytes.js';
import type { RestoredState } from '../../common/lineage.js';
import type { Index, MemberId } from '../../common/raft-types.js';
import type { Damage, LogState, StateCheck } from '../../store/ports.js';
import {
  DamagedError,
  DamagedStateError,
  DiskError,
  IncompleteStateError,
  UnreadableStateError,
} from '../../store/errors.js';
import type { Self } from '../../transport/ports/peers.js';
import { originOfFailure } from '../shared/errors.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { openRestored } from './succession/restored.js';
import { isToBeForced } from './succession/successor.js';

export interface Recovered {
  readonly self: Self;
  readonly state: LogState;
  readonly applied: Index;
  /** The state that `quorate restore` has left, until a cluster is founded on it. Its members replace the flags'. */
  readonly restored?: RestoredState | undefined;
  /** Why the state could not be read, if the member now waits for a snapshot in its place. */
  readonly unreadable?: Error | undefined;
}

/** Damage that recurs within this time points to faulty hardware. */
const REPEATED_DAMAGE_MS = 24 * 3_600_000;
const SALVAGE = 'docs/disaster-recovery.md#salvage-a-data-directory';

interface Recovery {
  readonly ports: NodePorts;
  readonly self: MemberId;
  readonly state: LogState;
  readonly check: StateCheck;
}

interface Opened {
  readonly applied: Index;
  /** A state directory that takes the place of the one in the log. */
  readonly replacement?: string;
  readonly unreadable?: Error;
}

/** `damage` is the error that has just stopped the member's actors, if any. */
export async function recover(ports: NodePorts, settings: NodeSettings, damage: unknown): Promise<Recovered> {
  const { log } = ports;
  const identity = await ports.identity.open(settings.name, settings.cluster_name, ports.clock.wall_ms());
  const state = await log.read(identity.terminates_log === true);
  if (state.cluster === null && identity.cluster !== null) {
    throw new DamagedError('the Raft log is empty, but identity.json says that this node is a member of a cluster');
  }
  const { member_id: self, restored } = identity;
  const recovery = { ports, self, state, check: fitsLog(ports, settings, state) };
  const open = async (): Promise<Opened> => {
    if (restored) return { applied: await openRestored(ports, state, restored, recovery.check) };
    if (damage instanceof DamagedStateError) return replaceState(recovery, damage, false);
    return openState(recovery);
  };
  const { applied, replacement, unreadable } = await open();
  const opened = await log.open();
  if (opened.hardState.mayLackEntries) ports.logger.info('the Raft log ends with an unfinished or erased write');
  if (settings.trust_log_end) {
    const advice = 'remove the flag as soon as the cluster has a leader';
    ports.logger.warn('--trust-log-end: a disk that zeroes the end of the log can lose writes', { do: advice });
  }
  if (replacement !== undefined && state.cluster !== null) await log.install(log.start, replacement, state.cluster);
  const member = { id: identity.member_id, name: identity.name };
  return {
    self: { member, cluster_name: identity.cluster_name, epoch: identity.epoch },
    state: { ...opened, stateDirectory: replacement ?? opened.stateDirectory },
    applied,
    restored,
    unreadable,
  };
}

/** The state must end within the log, which then supplies the rest. */
function fitsLog({ log, identity }: NodePorts, settings: NodeSettings, { cluster }: LogState): StateCheck {
  return ({ index }, findings) => {
    if (index < log.start.index) {
      const gap = `it ends at entry ${index}, but the Raft log begins after entry ${log.start.index}`;
      throw new IncompleteStateError(`store: ${[...findings, gap].join('; ')}`);
    }
    if (index <= log.last || isToBeForced(settings, identity.lineage)) return;
    const flag = `--force-new-cluster ${cluster === null ? 'ID' : hex16(cluster)}`;
    throw new DamagedError(
      `the database has applied entry ${index}, but the log ends at ${log.last}: the log has lost entries that were ` +
        'synced to disk, or the directory was copied while the node ran. If the cluster has a leader, replace this ' +
        `member. If this is the only member, start it once with ${flag} to keep all keys of the database`,
    );
  };
}

async function openState(recovery: Recovery): Promise<Opened> {
  const { ports, state, check } = recovery;
  const { kv, snapshots, logger } = ports;
  const directory = state.stateDirectory;
  const known = await snapshots.damage();
  // Damage that was found at an earlier start is checked again below, because its cause may be gone.
  if (known?.directory === directory && !known.at_start) {
    return replaceState(recovery, new DamagedStateError(known.reason), false);
  }
  try {
    const { applied } = await kv.open(directory, (mark, findings) => {
      check(mark, findings);
      for (const reason of findings) logger.warn('recovered from a broken file of the database', { directory, reason });
    });
    await snapshots.sweep(directory);
    if (known?.directory === directory) await snapshots.forgetDamage();
    return { applied };
  } catch (error) {
    if (error instanceof UnreadableStateError) return replaceUnreadable(recovery, error, known);
    if (!(error instanceof DamagedStateError)) throw error;
    return (await repairState(recovery, error)) ?? replaceState(recovery, error, true);
  }
}

/** A failed read stops the node. If the read fails at the next start too, the file counts as damaged. */
async function replaceUnreadable(recovery: Recovery, error: Error, known: Damage | null): Promise<Opened> {
  const { ports, state } = recovery;
  if (!canRebuild(recovery)) throw error;
  const { stateDirectory: directory } = state;
  const isRepeated = known?.directory === directory && known.reason === error.message && isRecent(ports, known);
  if (isRepeated) return { ...(await replaceState(recovery, error, true)), unreadable: error };
  const found = new Date(ports.clock.wall_ms()).toISOString();
  await ports.snapshots.markDamaged({ directory, found, reason: error.message, at_start: true });
  throw error;
}

const isRecent = ({ clock }: NodePorts, { found }: Damage): boolean =>
  clock.wall_ms() - Date.parse(found) < REPEATED_DAMAGE_MS;

/** A state can be rebuilt if the log still has its first entry, or if another voter may have the state. */
function canRebuild({ ports, self, state }: Recovery): boolean {
  const voters = state.configurations.at(-1)?.configuration.voters ?? [];
  const isOnlyVoter = voters.length === 1 && voters[0]?.id === self;
  return ports.log.start.index === 0 || !isOnlyVoter;
}

/**
 * Tries to repair a state that does not open, because it may have lost only the list of its files. [safety] The
 * repaired copy is used only after it is verified; otherwise it is discarded.
 */
async function repairState({ ports, state, check }: Recovery, reason: Error): Promise<Opened | null> {
  const { kv, snapshots, logger } = ports;
  const { cluster, stateDirectory: damaged } = state;
  if (cluster === null) return null;
  const directory = await snapshots.unused(damaged);
  try {
    if (!(await snapshots.repair(damaged, directory))) throw new DamagedStateError('files with data are damaged');
    const { applied } = await kv.open(directory, check);
    await kv.verify();
    logger.warn('database repaired after it failed to open', { directory: damaged, reason: reason.message });
    return { applied, replacement: directory };
  } catch (error) {
    await kv.close();
    await snapshots.discard(directory);
    if (error instanceof DiskError || !(error instanceof Error)) throw error;
    logger.warn('failed to repair the database', { directory: damaged, reason: error.message });
    return null;
  }
}

/**
 * [safety] A damaged state is not patched: the member begins with an empty one, and builds it anew from its log or
 * fetches it from another member. Until a whole state has taken its place, the damaged one stays where it is.
 */
async function replaceState(recovery: Recovery, error: Error, at_start: boolean): Promise<Opened> {
  const { ports, state } = recovery;
  const { kv, log, snapshots, logger } = ports;
  const { cluster, stateDirectory: damaged } = state;
  // A node that is in no cluster yet has no data to lose.
  if (cluster === null) return kv.reset(damaged);
  const reason = error.message;
  if (!canRebuild(recovery)) throw lostState(reason, damaged);
  const isWholeInLog = log.start.index === 0;
  // An operator may have deleted the state, so that is no sign of faulty hardware.
  if (!(error instanceof IncompleteStateError)) await markDamaged(ports, damaged, reason, at_start);
  // Discard any replacement that an earlier start left unfinished.
  await snapshots.sweep(damaged);
  const directory = await snapshots.unused(damaged);
  const source = isWholeInLog ? 'its own log' : 'another member';
  const fields = { ...originOfFailure(error), directory: damaged, reason, from: source };
  logger.error('the database is corrupt; rebuilding it', fields);
  const { applied } = await kv.open(directory);
  return isWholeInLog ? { applied, replacement: directory } : { applied };
}

async function markDamaged(ports: NodePorts, directory: string, reason: string, at_start: boolean): Promise<void> {
  const { snapshots, clock } = ports;
  const last = await snapshots.damage();
  const isKnown = last?.directory === directory;
  if (isKnown && last.at_start === at_start) return;
  if (last !== null && !isKnown && isRecent(ports, last)) {
    throw new DamagedError(
      `the database is damaged again (${reason}); it was last found damaged at ${last.found} (${last.reason}). ` +
        "This machine's disk or memory may be faulty: replace it, or move the node. To rebuild the database here " +
        'anyway, remove store/damage.json from the data directory and restart the node',
    );
  }
  await snapshots.markDamaged({ directory, found: new Date(clock.wall_ms()).toISOString(), reason, at_start });
}

/** The error for a lost state: no other member has it, and the log no longer has its first entry. */
const lostState = (reason: string, directory: string): DamagedError =>
  new DamagedError(
    `the database is damaged (${reason}) and cannot be rebuilt: the log was trimmed, and this is the only voter. ` +
      `What is left of the database is in ${directory} in the data directory. Put the damaged or missing files back, ` +
      `restore a backup, or save the remaining keys with \`quorate restore\` (${SALVAGE})`,
  );

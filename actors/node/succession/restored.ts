/** The first start of a directory that `quorate restore` made: its state becomes the start of a new cluster's log. */
import { hex16 } from '../../../common/base/bytes.js';
import { invariant } from '../../../common/base/invariant.js';
import { restoredAt, type RestoredState } from '../../../common/lineage.js';
import { type ClusterId, type Index, index, term } from '../../../common/raft-types.js';
import { revisionAt, timeOfIds } from '../../../common/revision-clock.js';
import type { LogState, StateCheck } from '../../../store/ports.js';
import { DamagedError, DamagedStateError } from '../../../store/errors.js';
import type { NodePorts } from '../../shared/ports.js';

const FIRST = { index: index(1), term: term(1) };

/** [safety] At the bootstrap the member reports that it has this state, so an empty state must never take its place. */
export async function openRestored(
  { kv }: NodePorts,
  log: LogState,
  restored: RestoredState,
  check: StateCheck,
): Promise<Index> {
  const damaged = (reason: string): DamagedError =>
    new DamagedError(`the restored state is damaged (${reason}): run \`quorate restore\` again, into a new directory`);
  const isWhole: StateCheck = (mark, findings) => {
    // With its first entry, the state has got the cluster's revision.
    if (mark.index === 0 && mark.revision !== restored.revision) {
      throw damaged([...findings, `it is at revision ${mark.revision}, not at ${restored.revision}`].join('; '));
    }
    check(mark, findings);
  };
  const { applied } = await kv.open(log.stateDirectory, isWhole).catch((error: unknown) => {
    throw error instanceof DamagedStateError ? damaged(error.message) : error;
  });
  const { revision, keys } = kv.status;
  if (keys === restored.keys) return applied;
  throw damaged(`it has ${keys} keys at revision ${revision}, not ${restored.keys} at ${restored.revision}`);
}

/**
 * Runs after the bootstrap, and again after a crash. Returns the applied index. [safety] The first entry leaves the log
 * before the member votes or leads. A member without the restored state then has to fetch it, and cannot build a
 * different state by applying the log to an empty store.
 */
export async function foundOnRestored(
  { kv, log, snapshots, identity, clock, logger }: NodePorts,
  { cluster, stateDirectory }: LogState & { readonly cluster: ClusterId },
  restored: RestoredState,
  applied: Index,
  signal: AbortSignal,
): Promise<Index> {
  const voters = log.firstMembers;
  invariant(voters !== null && log.last === 1, "a restored member's log has only the bootstrap entry", {
    last: log.last,
  });
  const mark = { ...FIRST, configuration: { voters, learners: [] } };
  const ofClock = revisionAt(timeOfIds(voters.map(({ id }) => id)));
  const revision_jump = ofClock > (restored.clock_above ?? Infinity) ? ofClock - restored.revision : 0;
  const rebase = [
    () => kv.close(),
    () => snapshots.rebase(stateDirectory, { cluster, mark, revision_jump, keepsLeases: true }, clock),
    () => kv.open(stateDirectory),
  ];
  const steps = [
    ...(applied === 0 ? rebase : []),
    () => log.install(mark, stateDirectory, cluster),
    () => identity.prepare(cluster, restoredAt(Math.floor(clock.wall_ms()))),
    () => identity.join(cluster),
  ];
  for (const step of steps) {
    signal.throwIfAborted();
    await step();
  }
  const { revision, keys } = kv.status;
  const fields = { cluster: hex16(cluster), revision, keys, auth_enabled: kv.auth.enabled };
  logger.info('cluster created from a restored backup', fields);
  return FIRST.index;
}

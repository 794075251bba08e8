/** Founds a new cluster on an existing state, wherever that state came from. */
import type { Lineage } from '../../../common/lineage.js';
import type { ClusterId } from '../../../common/raft-types.js';
import type { LogState, Rebase } from '../../../store/ports.js';
import type { NodePorts, NodeSettings } from '../../shared/ports.js';

/** Logs and identity.json show an id in hexadecimal, responses to clients in decimal. */
export const namesCluster = (text: string, cluster: ClusterId): boolean =>
  text === cluster.toString() || text.toLowerCase().replace(/^(0x)?0*/, '') === cluster.toString(16);

/** Whether `--force-new-cluster` is given, and has not done its work at an earlier start. */
export const isToBeForced = ({ force_new_cluster: given }: NodeSettings, { predecessors }: Lineage): boolean =>
  given !== undefined && !predecessors.some((each) => namesCluster(given, each));

export interface Successor extends Rebase {
  readonly lineage: Lineage;
  /** A state directory that is not the current one. It is rewritten in place. */
  readonly directory: string;
}

/**
 * Leaves the store open on the new state. The log begins after that state, so every later member fetches it.
 * [safety] One synced log record switches state, membership and cluster id. After a crash before it, the directory
 * belongs to the old cluster as it did, and recovery deletes the unfinished state.
 */
export async function foundSuccessor(
  { identity, log, kv, snapshots, clock }: NodePorts,
  { hardState }: LogState,
  successor: Successor,
  signal: AbortSignal,
): Promise<LogState> {
  const { cluster, mark, directory } = successor;
  const steps = [
    () => kv.close(),
    () => snapshots.rebase(directory, successor, clock),
    () => kv.open(directory),
    () => identity.prepare(cluster, successor.lineage),
    () => log.install(mark, directory, cluster),
    () => identity.join(cluster),
    () => snapshots.sweep(directory),
  ];
  for (const step of steps) {
    signal.throwIfAborted();
    await step();
  }
  return {
    hardState: { ...hardState, commitIndex: mark.index },
    cluster,
    stateDirectory: directory,
    configurations: [{ index: mark.index, configuration: mark.configuration }],
  };
}

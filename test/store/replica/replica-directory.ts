/** A data directory in memory for a replica of the prefix `c`. */
import type { KvStore } from '../../../store/ports.js';
import { ReplicaStore } from '../../../store/replica/replica-store.js';
import { PagedEngines } from '../../model/store-content.js';
import { memoryDisk } from '../engine/memory-disk.js';
import { bytesOf, clusterOf, eagerClock } from '../kv-steps.js';

export const CLUSTER = clusterOf(0xfedcba9876543210n);
export const HELD = { key: bytesOf('c'), range_end: bytesOf('d') };

export function memoryDirectory() {
  const lock = { acquire: () => Promise.resolve(), release: () => Promise.resolve() };
  const parts = { disk: memoryDisk(), engines: new PagedEngines(), lock };
  const open = (given: Partial<Parameters<typeof ReplicaStore.open>[0]> = {}) =>
    ReplicaStore.open({ ...parts, clock: eagerClock, cluster_name: 'kept', prefixes: [HELD.key], ...given });
  return { ...parts, open };
}

export const historyOf = (store: KvStore, from: number, range = HELD) =>
  store.history({ ranges: [range], from, prev_kv: true, bytes_max: Infinity, revisions_max: Infinity });

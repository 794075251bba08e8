/** Rules for how every recipe reads. A run meets the race that a breach loses far less often than the breach itself. */
import type { Client } from '../../../client/index.js';
import { HIDDEN } from '../../../client/hidden.js';
import { SimulationFailure } from '../checks/failure.js';
import type { Cluster } from '../engine/cluster.js';
import type { KeyHistory } from './key-history.js';

export function checkReads(client: Client, cluster: Cluster, keys: KeyHistory): void {
  const { watch, kv } = client;
  const { get } = kv;
  const check = (holds: boolean, promise: string, facts: Record<string, unknown>): void => {
    // A recipe might swallow an error.
    if (!holds) cluster.fail(new SimulationFailure(promise, facts));
  };
  const checkedWatch: Client['watch'] = (key, options = {}) => {
    const { startRevision = 0 } = options;
    const followsRead = startRevision > 1 && startRevision <= keys.revision + 1;
    const facts = { key, startRevision, revision: keys.revision };
    // Only recipes give a watch hidden options.
    check(followsRead || !(HIDDEN in options), 'a recipe watches from just after what it has read', facts);
    return watch(key, options);
  };
  const checkedGet: Client['kv']['get'] = (key, options) => {
    check(options?.serializable !== true, 'a recipe reads linearizably', { key });
    return get(key, options);
  };
  Object.assign(client, { watch: checkedWatch });
  Object.assign(kv, { get: checkedGet });
}

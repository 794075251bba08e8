/** The status of a healthy replica, for tests to vary. */
import type { ReplicaStatus } from '../../common/api/replica-status.js';

export const replicaStatus = (changes: Partial<ReplicaStatus> = {}): ReplicaStatus => ({
  name: 'shop',
  state: 'following',
  reason: '',
  prefixes: ['/secret/'],
  cluster_id: '1',
  has_copy: true,
  serves_reads: true,
  revision: 7,
  new_copy: null,
  age_ms: 400,
  stale_reads_ms: 0,
  keys: 3,
  db_size: 2_048,
  watchers: 1,
  ...changes,
});

/** What a node, or a replica, gives its watch hub. */
import type { Header } from '../../common/api/store-types.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';

export type WatchedStore = Pick<
  NodePorts['kv'],
  | 'applied'
  | 'unflushed_bytes'
  | 'memory'
  | 'history'
  | 'previous'
  | 'page'
  | 'auth'
  | 'leases'
  | 'hasAdmitted'
  | 'timelineOf'
>;

export interface WatchHubInput {
  readonly ports: Pick<NodePorts, 'clock' | 'logger'> & { readonly kv: WatchedStore };
  readonly settings: Pick<NodeSettings, 'watch_progress_ms'>;
  readonly services: Pick<NodeServices, 'traffic' | 'rates' | 'requestLog'>;
  readonly cluster: ClusterId;
  readonly self: { readonly member: { readonly id: MemberId } };
  /** The commit index at startup. Clients may have seen that much from this member, even if it lost its state. */
  readonly raft: { readonly hardState: { readonly commitIndex: number } };
  /** Set in a replica, which has no Raft status of its own to report. */
  readonly header?: (revision: number) => Header;
}

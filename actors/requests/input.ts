/** The input of the requests actor, which its parts share. */
import type { ClusterId, Index } from '../../common/raft-types.js';
import type { Self } from '../../transport/ports/peers.js';
import type { InboundHandlers } from '../inbound.js';
import type { NodePorts, NodeSettings } from '../ports.js';

export interface RequestsInput {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly inbound: InboundHandlers;
  readonly cluster: ClusterId;
  readonly applied: Index;
  /** The commit index known when the node started. */
  readonly committed: Index;
}

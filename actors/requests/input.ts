/** The input of the requests actor, which its parts share. */
import type { ClusterId, Index } from '../../common/raft-types.js';
import type { Self } from '../../transport/ports/peers.js';
import type { NodeServices } from '../shared/services/services.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';

export interface RequestsInput {
  readonly ports: NodePorts;
  readonly services: NodeServices;
  readonly owner: Pick<Owner, 'leaderKnown' | 'steppedDown'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
  readonly applied: Index;
  /** The commit index known when the node started. */
  readonly committed: Index;
}

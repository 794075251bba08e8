/** What the parts of the requests actor know of their member. Each part picks the fields that it needs. */
import type { ClusterId, Index } from '../../common/raft-types.js';
import type { Self } from '../../transport/ports/peers.js';
import type { NodeServices } from '../shared/services/services.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';
import type { System } from '../shared/messages/dispatch.js';
import type { MemberStatus } from './member-status.js';

export interface RequestsInput {
  readonly ports: NodePorts;
  readonly services: NodeServices;
  readonly owner: Pick<Owner, 'leaderKnown' | 'steppedDown'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
  /** The applied index when the node started. */
  readonly applied: Index;
  /** The commit index known when the node started. */
  readonly committed: Index;
}

export interface Context extends Omit<RequestsInput, 'applied'> {
  readonly system: System;
  readonly status: MemberStatus;
}

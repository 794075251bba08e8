/** What the parts of the members actor know of their member. */
import type { ClusterId } from '../../common/raft-types.js';
import type { changeMachine } from '../../machines/members/change.machine.js';
import type { Self } from '../../transport/ports/peers.js';
import type { LogThrottle } from '../shared/logging/log-throttle.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';

export interface MembersInput {
  readonly ports: Pick<
    NodePorts,
    'kv' | 'log' | 'identity' | 'peers' | 'clientApi' | 'vitals' | 'random' | 'clock' | 'logger'
  >;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
  readonly change: typeof changeMachine;
}

export interface MembersContext extends MembersInput {
  readonly system: System;
  readonly warnings: LogThrottle<Parameters<NodePorts['logger']['warn']>>;
}

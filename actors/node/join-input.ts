/** What a node has while it enters its cluster, before its actors run. */
import type { RestoredState } from '../../common/lineage.js';
import type { LogState } from '../../store/ports.js';
import type { Self } from '../../transport/ports/peers.js';
import type { System } from '../shared/messages/dispatch.js';
import type { PeerEvent } from '../shared/messages/peer-events.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';

export interface JoinInput {
  readonly ports: NodePorts;
  readonly services: NodeServices;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly state: LogState;
  readonly system: System;
  /** What the peers send goes to `receive`, which the current step of joining sets. */
  readonly inbox: { receive: ((event: PeerEvent) => void) | null };
  /** Set after `quorate restore`. Its list of members counts in place of the flags. */
  readonly restored?: RestoredState | undefined;
}

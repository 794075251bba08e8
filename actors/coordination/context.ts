/** What the coordination actor's operations work with. Each part keeps its own state. */
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';
import type { Contenders, QueuedKeys } from './contenders.js';
import type { LocalClient } from './local-client.js';
import type { Waits } from './waits.js';

export interface CoordinationInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'random'>;
  readonly settings: Pick<NodeSettings, 'min_lease_ttl_ms'>;
  readonly services: Pick<NodeServices, 'logs'>;
}

export interface LockContext extends CoordinationInput {
  readonly client: LocalClient;
  readonly waits: Waits;
  readonly contenders: Contenders;
  readonly queuedKeys: QueuedKeys;
}

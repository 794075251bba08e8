/** Faults at the moments between two requests of a recipe, which faults at random times seldom hit. */
import type { Client } from '../../../client/index.js';
import type { Program } from './program.js';
import type { Scene } from './scene.js';

/** Runs requests of the operator. */
type ByHand = (act: (client: Client) => Promise<unknown>) => void;

/** Some watchers find their revision compacted when they arrive. */
export function compactBeforeWatches(program: Program, byHand: ByHand): void {
  const { client, link } = program;
  const { watch } = client;
  const compact = async ({ kv }: Client): Promise<void> => {
    const [, { header }] = await Promise.all([kv.put('elsewhere', ''), kv.put('elsewhere', '')]);
    await kv.compact(header.revision);
  };
  const ambushed: Client['watch'] = (...given) => {
    if (program.misbehaves(0.05)) {
      link.lanes.requests.stall(40);
      byHand(compact);
    }
    return watch(...given);
  };
  Object.assign(client, { watch: ambushed });
}

/** Notes the program's leases, and revokes some before their first use. */
export function revokeAfterGrants(program: Program, { forced }: Scene): void {
  const { lease } = program.client;
  const { grant } = lease;
  const ambushed: Client['lease']['grant'] = async (...given) => {
    const granted = await grant(...given);
    program.leases.add(granted.id);
    if (!program.misbehaves(0.05)) return granted;
    forced.add(granted.id);
    await program.tolerate('by hand', lease.revoke(granted.id));
    return granted;
  };
  Object.assign(lease, { grant: ambushed });
}

/** A fleet of programs that all come back at the moment when an outage ends. */
import { runFleet } from '../../overload/fleet.js';
import { PASSWORD } from '../deployment.js';
import { insist } from '../patience.js';
import type { Round } from '../round.js';
import { killAll } from './processes.js';

const FLEET = { work: ['register', 'list'], callers: 4_000, seconds: 30, timeout_ms: 3_000, pause_ms: 3_000 } as const;

/** The fleet starts while no member runs. It must get work done, and be told to retry whatever fails. */
export async function returnAtOnce(round: Round): Promise<void> {
  const { nats, cluster, operator } = round.deployment;
  const { token } = await insist(() => operator.auth.authenticate('root', PASSWORD));
  const fleet = runFleet({ ...FLEET, servers: nats.urls, cluster_name: cluster.clusterName, token });
  const [{ served, final_errors }] = await Promise.all([fleet, killAll(round)]);
  round.log(`the fleet was served, each second: ${served.join(' ')}`);
  if (served.every((count) => count === 0)) throw new Error('the fleet got no response in time');
  if (final_errors.length > 0) throw new Error(`the fleet got errors without retry: ${final_errors.join('; ')}`);
  // Its leases end by themselves, which must not happen during the round's last read.
  await insist(() => operator.kv.delete('fleet/', { prefix: true }));
}

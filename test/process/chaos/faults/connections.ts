/** Faults that make it hard to get back to the cluster: lost routes, slow logins, and a clock that is set back. */
import { pause } from '../../../../server/system/clock.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { anyMember } from './processes.js';

/** It lasts long enough for the server's clients and members to move to another. */
export async function cutRoutes({ deployment, chance, log }: Round): Promise<void> {
  const index = chance.below(0, deployment.nats.servers.length);
  log(`the NATS server is number ${index + 1}`);
  await deployment.nats.whileCutOff(index, () => pause(chance.below(3_000, 10_000)));
}

/** The member must get in while its logins are still slow. */
export async function slowLogins(round: Round): Promise<void> {
  const name = anyMember(round);
  const link = round.deployment.linkOf(name);
  await link.change({ type: 'delay logins', delay_ms: round.chance.below(2_500, 5_000) });
  await reconnect(round, name);
  await link.change({ type: 'delay logins', delay_ms: 0 });
}

/** The member must reconnect while its clock is still wrong. */
export async function setClockBack(round: Round): Promise<void> {
  const name = anyMember(round);
  const pid = round.deployment.cluster.pid(name);
  process.kill(pid, 'SIGURG');
  await pause(round.chance.below(500, 2_000));
  await reconnect(round, name);
  await pause(round.chance.below(500, 3_000));
  process.kill(pid, 'SIGWINCH');
}

/** Breaks all connections of a member, and waits until they are back. */
async function reconnect({ deployment, log }: Round, name: string): Promise<void> {
  log(`${name} has to reconnect`);
  await deployment.linkOf(name).change({ type: 'cut' });
  await pause(200);
  await deployment.linkOf(name).change({ type: 'mend' });
  await until(`${name} has reconnected`, async () => {
    // Another fault may remove the member.
    if (!deployment.members.includes(name)) return true;
    const signal = AbortSignal.timeout(10_000);
    const response = await fetch(`${deployment.urlOf(name)}/readyz/nats_connected`, { signal }).catch(() => undefined);
    return response?.ok === true;
  });
}

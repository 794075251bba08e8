/** Faults that move the members between the last release and the checkout. */
import { pause } from '../../../../server/system/clock.js';
import { until } from '../../../support/until.js';
import { untilAllWork } from '../callers/repeat.js';
import { SNAPSHOT_COUNT, type Version } from '../deployment.js';
import { insist } from '../patience.js';
import { APPS, now_ms } from '../record.js';
import type { Round } from '../round.js';

/** While one member still runs the last release, the others first go back to it. Later, formats may be newer. */
export async function rollingUpgrade(round: Round): Promise<void> {
  const { deployment, chance } = round;
  const { members, released } = deployment;
  const restart = async (name: string, version: Version): Promise<void> => {
    await restartAs(round, name, version);
    await pause(chance.below(0, 2_000));
  };
  const mayReturn = members.some((member) => released.has(member));
  for (const name of members.filter((member) => mayReturn && !released.has(member))) {
    await restart(name, 'released');
  }
  for (const name of chance.shuffled(members)) await restart(name, 'current');
}

/**
 * Takes three released members through each mix of versions, with a leader of each version. All callers must get work
 * done at each step, so no other fault may run beside it.
 */
export async function upgradeAndGoBack(round: Round): Promise<void> {
  const [first = '', second = '', third = ''] = round.chance.shuffled(round.deployment.members);
  await catchUpBySnapshot(round, first, 'current');
  await workUnder(round, first);
  await workUnder(round, second);
  // The election is between versions, and the checkout opens the directory of a crash.
  await restartAs(round, second, 'current', 'SIGKILL');
  await workUnder(round, second);
  await catchUpBySnapshot(round, third, 'released');
  await workUnder(round, third);
  await restartAs(round, third, 'current');
  await workUnder(round, third);
  // A new format that the cluster takes up once all members know it would end the way back here.
  await restartAs(round, first, 'released');
  await restartAs(round, third, 'released', 'SIGKILL');
  await restartAs(round, second, 'released');
  await workUnder(round, first);
  // The round ends by comparing hashes, which members of both versions must have computed.
  await restartAs(round, first, 'current');
}

async function restartAs(round: Round, name: string, version: Version, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM') {
  await round.deployment.kill(name, signal);
  await startAs(round, name, version);
}

async function startAs({ deployment }: Round, name: string, version: Version): Promise<void> {
  if (version === 'released') deployment.released.add(name);
  else deployment.released.delete(name);
  await deployment.cluster.start(name);
}

/** Ends when each kind of caller has succeeded, with this member as the leader before and after. */
async function workUnder(round: Round, leader: string): Promise<void> {
  const { deployment, keyCallers } = round;
  await until(`all callers work while ${leader} leads`, async () => {
    await insist(() => deployment.operator.maintenance.moveLeader(leader));
    await Promise.all([keyCallers.allWrite(), untilAllWork(round, now_ms())]);
    return (await deployment.leader()) === leader;
  });
  note(round, `${deployment.versionOf(leader)} leads ${versionsBeside(round, leader).join(' and ')}`);
}

/** Keeps a member down until the others have trimmed the entries that it lacks. */
async function catchUpBySnapshot(round: Round, name: string, version: Version): Promise<void> {
  const { deployment } = round;
  const { cluster, operator } = deployment;
  const write = async () => (await insist(() => operator.kv.put(`${APPS}filler`, ''))).header.revision;
  const logged = cluster.output(name).length;
  // A log is trimmed only after a flush, so one absence may be too short.
  await until(`${name} has received a snapshot`, async () => {
    await deployment.kill(name, 'SIGTERM');
    const enough = (await write()) + SNAPSHOT_COUNT;
    let revision = 0;
    while (revision < enough) revision = Math.max(...(await Promise.all(Array.from({ length: 20 }, write))));
    await startAs(round, name, version);
    return cluster.output(name).slice(logged).includes('snapshot-received');
  });
  const senders = [...new Set(versionsBeside(round, name))].join(' or ');
  note(round, `${senders} sends a snapshot to ${deployment.versionOf(name)}`);
}

function versionsBeside({ deployment }: Round, name: string): Version[] {
  const others = deployment.members.filter((member) => member !== name);
  return others.map((member) => deployment.versionOf(member)).sort();
}

function note({ record, log }: Round, step: string): void {
  record.upgradeSteps.push(step);
  log(step);
}

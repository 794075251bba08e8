/** Faults that kill, pause, restart or damage the members, the NATS servers and the replicas. */
import { pause } from '../../../../server/system/clock.js';
import { flipOneBit } from '../../support/flipped-files.js';
import { diagnose } from '../callers/operator.js';
import { now_ms } from '../record.js';
import type { Round } from '../round.js';

export const anyMember = ({ deployment, chance }: Round): string => chance.pick(deployment.members);

export async function killAndRestart({ deployment, chance }: Round, name: string): Promise<void> {
  await deployment.kill(name);
  await pause(chance.below(0, 2_000));
  await deployment.cluster.start(name);
}

export async function pauseMember(round: Round, name: string, from_ms: number, to_ms: number): Promise<void> {
  await pauseProcess(round.deployment.cluster.pid(name), round.chance.below(from_ms, to_ms));
}

async function pauseProcess(pid: number, pause_ms: number): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  await pause(pause_ms);
  process.kill(pid, 'SIGCONT');
}

export async function killTwo(round: Round): Promise<void> {
  const names = round.chance.shuffled(round.deployment.members).slice(0, 2);
  await Promise.all(names.map((name) => killAndRestart(round, name)));
}

export async function killOneAndPauseAnother(round: Round): Promise<void> {
  const [killed = '', paused = ''] = round.chance.shuffled(round.deployment.members);
  await Promise.all([killAndRestart(round, killed), pauseMember(round, paused, 500, 4_000)]);
}

/** Records that no write can succeed until `lasting` has resolved. */
async function outage({ record }: Round, lasting: () => Promise<unknown>): Promise<void> {
  const began_ms = now_ms();
  await lasting();
  record.outages.push({ began_ms, ended_ms: now_ms() });
}

export async function killAll(round: Round): Promise<void> {
  await round.deployment.killMembers();
  await outage(round, () => pause(round.chance.below(0, 3_000)));
  await round.deployment.startMembers();
}

/** It lasts until `doctor` has given its verdict. */
export async function loseQuorum(round: Round): Promise<void> {
  const { deployment, chance } = round;
  const { members, cluster } = deployment;
  const lost = chance.shuffled(members).slice(0, Math.ceil(members.length / 2));
  await Promise.all(lost.map((name) => deployment.kill(name)));
  await outage(round, () => pause(chance.below(0, 5_000)).then(() => diagnose(round)));
  await Promise.all(lost.map((name) => cluster.start(name)));
}

export async function flipBit(round: Round): Promise<void> {
  const { deployment, chance, log } = round;
  const name = anyMember(round);
  await deployment.kill(name, chance.pick(['SIGTERM', 'SIGKILL'] as const));
  log(`flipped ${flipOneBit(deployment.cluster.dataDirectory(name), chance)}`);
  await deployment.cluster.start(name);
}

/** With all members up, asking one after the other to end fails no call. */
export async function rollingRestart({ deployment, record, keyCallers, chance }: Round): Promise<void> {
  await keyCallers.allWrite();
  const began_ms = now_ms();
  for (const name of chance.shuffled(deployment.members)) {
    await deployment.kill(name, 'SIGTERM');
    await deployment.cluster.start(name);
    await keyCallers.allWrite();
  }
  const failed = record.keys.failures.find((failure) => failure.began_ms > began_ms);
  if (failed !== undefined) throw new Error(`a call failed during a rolling restart: ${failed.error}`);
}

export async function killNats(round: Round): Promise<void> {
  const { nats } = round.deployment;
  await nats.stop();
  await outage(round, () => pause(round.chance.below(0, 3_000)));
  await Promise.all(nats.servers.map((server) => server.restart()));
  await nats.meshed();
}

export async function pauseNats(round: Round): Promise<void> {
  const { servers } = round.deployment.nats;
  for (const { pid } of servers) process.kill(pid, 'SIGSTOP');
  await outage(round, () => pause(round.chance.below(200, 5_000)));
  for (const { pid } of servers) process.kill(pid, 'SIGCONT');
}

export async function killLeafNode({ deployment, chance }: Round): Promise<void> {
  const { leaf } = chance.pick(deployment.sites);
  await leaf.stop();
  await pause(chance.below(0, 3_000));
  await leaf.restart();
}

export async function killReplica({ deployment, chance }: Round): Promise<void> {
  const site = chance.pick(deployment.sites);
  await deployment.killReplica(site, chance.pick(['SIGTERM', 'SIGKILL'] as const));
  await pause(chance.below(0, 3_000));
  await site.replica.start();
}

export async function pauseReplica({ deployment, chance }: Round): Promise<void> {
  const { pid } = chance.pick(deployment.sites).replica;
  if (pid === undefined) throw new Error('the replica has no process');
  await pauseProcess(pid, chance.below(500, 5_000));
}

/** The membership changes of a chaos run. A process is killed during each, and the change must still complete. */
import { rmSync } from 'node:fs';
import type { Client } from '../../client/index.js';
import { pause, within } from '../../server/process/clock.js';
import { exitCodes } from '../../server/process/exit-codes.js';
import type { Nemesis } from './support/chaos-nemesis.js';

const change_max_ms = 60_000;
const members_min = 3;
const members_max = 5;
/** Errors that a kill explains. */
const passing = /unhealthy cluster|no leader|timed out|not capable/;

/** Keeps `nemesis.members` up to date. The nodes must have the flag `--join`. */
export function memberTroubles(client: Client): Readonly<Record<string, (nemesis: Nemesis) => Promise<void>>> {
  return {
    'add a member': async (nemesis) => {
      if (nemesis.members.length >= members_max) await remove(nemesis, client, nemesis.chance.pick(nemesis.members));
      await add(nemesis, client);
    },
    'remove a member': async (nemesis) => {
      if (nemesis.members.length <= members_min) await add(nemesis, client);
      await remove(nemesis, client, nemesis.chance.pick([await nemesis.leader(), ...nemesis.members]));
    },
    'replace a member': (nemesis) => replace(nemesis, client, nemesis.chance.pick(nemesis.members)),
  };
}

function add(nemesis: Nemesis, client: Client): Promise<void> {
  const name = `n${nemesis.cluster.launched().length + 1}`;
  nemesis.members.push(name);
  return join(nemesis, client, name);
}

async function replace(nemesis: Nemesis, client: Client, name: string): Promise<void> {
  await nemesis.cluster.kill(name);
  rmSync(nemesis.cluster.dataDirectory(name), { recursive: true });
  await insist(() => client.cluster.memberReplace(name));
  await join(nemesis, client, name);
}

async function join(nemesis: Nemesis, client: Client, name: string): Promise<void> {
  const { cluster, chance } = nemesis;
  const leader = await nemesis.leader();
  const victim = chance.pick([leader, leader, name, chance.pick(nemesis.members)]);
  const states = async (): Promise<string> => {
    const { members } = await insist(() => client.cluster.memberList());
    return members
      .filter((member) => member.name === name)
      .map(({ state }) => state)
      .join();
  };
  const earlier = await states();
  cluster.launch(name);
  // A process takes longer to start than to join, so the kill is timed from its first effect on the list.
  await until(`${name} is not taken in`, async () => (await states()) !== earlier);
  await pause(chance.below(0, 300));
  await crash(nemesis, victim, `${name} joins and ${leader} leads`);
  await until(`${name} does not vote`, async () => (await states()) === 'voter');
}

async function remove(nemesis: Nemesis, client: Client, name: string): Promise<void> {
  const { cluster, chance, members } = nemesis;
  const leader = await nemesis.leader();
  const victim = chance.pick([leader, leader, name, chance.pick(members)]);
  await Promise.all([
    insist(() => client.cluster.memberRemove(name)).catch((error: unknown) => {
      // An attempt that timed out may have removed it. The exit code below shows that.
      if (!/member not found/.test(String(error))) throw error;
    }),
    pause(chance.below(0, 150)).then(() => crash(nemesis, victim, `${name} is removed and ${leader} leads`)),
  ]);
  members.splice(members.indexOf(name), 1);
  const ending = await within(change_max_ms, cluster.ended(name));
  if (ending?.code === exitCodes.removed) return;
  nemesis.accuse(`${name} was removed, and ${ending ? `ended with ${JSON.stringify(ending)}` : 'still runs'}`);
}

async function crash({ cluster, chance, log }: Nemesis, name: string, during: string): Promise<void> {
  await cluster.kill(name);
  log(`killed ${name} while ${during}`);
  await pause(chance.below(0, 1_000));
  await cluster.start(name).catch(async (error: unknown) => {
    if ((await within(1, cluster.ended(name)))?.code !== exitCodes.removed) throw error;
  });
}

async function insist<T>(call: () => Promise<T>): Promise<T> {
  const deadline_ms = performance.now() + change_max_ms;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!passing.test(String(error)) || performance.now() > deadline_ms) throw error;
      await pause(100);
    }
  }
}

async function until(otherwise: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline_ms = performance.now() + change_max_ms;
  while (!(await holds())) {
    if (performance.now() > deadline_ms) throw new Error(`${otherwise} after ${change_max_ms} ms`);
    await pause(20);
  }
}

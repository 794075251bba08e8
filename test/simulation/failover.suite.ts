/** Whole nodes in virtual time: a leader whose process ends is replaced long before the election timeout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { replace } from '../model/replace.js';
import { bySize } from '../size.js';
import type { ClusterMember, ClusterTwist } from './engine/cluster.js';
import { playCluster, type Stage } from './engine/cluster-script.js';
import { fairWeather } from './faults/network.js';

/** The election timeout of simulated members is 500 to 750 ms, and runs from the last heartbeat. */
const BEFORE_TIMEOUT_MS = 300;

interface Play {
  readonly voters?: number;
  readonly twist?: ClusterTwist;
}

function script(name: string, { voters, twist }: Play, play: (stage: Stage, leader: ClusterMember) => Promise<void>) {
  test(name, async () => {
    for (const seed of bySize([1], [1, 2, 3, 4, 5])) {
      const run = async (stage: Stage): Promise<void> => {
        const leader = await stage.leader(stage.cluster.members);
        await stage.level(stage.cluster.members);
        await stage.pass(stage.cluster.world.chance.below(0, 100));
        await play(stage, leader);
      };
      assert.equal((await playCluster(seed, twist, run, voters))?.message, undefined, `seed ${seed}`);
    }
  });
}

/** Kills the leader. Returns the time until another serves, and the number of elections that it took. */
async function failover(stage: Stage, leader: ClusterMember): Promise<{ took_ms: number; terms: number }> {
  const { world, members, checks } = stage.cluster;
  const [began_ms, terms] = [world.now_ms(), checks.terms];
  stage.cluster.stop(leader, false);
  await stage.leader(members.filter((member) => member !== leader));
  return { took_ms: world.now_ms() - began_ms, terms: checks.terms - terms };
}

async function write(stage: Stage, puts: number): Promise<void> {
  for (let i = 0; i < puts; i++) {
    stage.put('a');
    await stage.pass(2);
  }
}

for (const voters of [3, 5]) {
  script(`${voters} idle voters elect once, before the timeout`, { voters }, async (stage, leader) => {
    const { took_ms, terms } = await failover(stage, leader);
    assert.ok(took_ms < BEFORE_TIMEOUT_MS, `${took_ms} ms`);
    assert.equal(terms, 1);
  });

  script(`${voters} voters do not wait for a heartbeat when appends stop`, { voters }, async (stage, leader) => {
    await write(stage, 10);
    const { took_ms } = await failover(stage, leader);
    assert.ok(took_ms < 70, `${took_ms} ms`);
  });

  script(`${voters} voters elect although appends arrive after the hint`, { voters }, async (stage, leader) => {
    const { network, world } = stage.cluster;
    await write(stage, 10);
    for (let late = 0; late < 3; late++) {
      network.weather = fairWeather;
      stage.put('a');
      await stage.pass(0.8);
      network.weather = { ...fairWeather, delay_ms: 25, jitter_ms: world.chance.pick([1, 40]) };
      await stage.pass(3);
    }
    network.weather = fairWeather;
    const { took_ms } = await failover(stage, leader);
    assert.ok(took_ms < BEFORE_TIMEOUT_MS, `${took_ms} ms`);
  });
}

script('five voters do not wait for one that is down', { voters: 5 }, async (stage, leader) => {
  const { members, world } = stage.cluster;
  stage.cluster.stop(world.chance.pick(members.filter((member) => member !== leader)), true);
  const { took_ms } = await failover(stage, leader);
  assert.ok(took_ms < BEFORE_TIMEOUT_MS, `${took_ms} ms`);
});

/** n2 takes no hint, as if its probes had a foreign receiver. */
const deaf = raftChart.provide({ guards: { isLeaderGone: () => false } });
const n2Deaf: ClusterTwist = (name) => (name === 'n2' ? { machine: deaf } : {});

script('five voters do not wait for one that takes no hints', { voters: 5, twist: n2Deaf }, async (stage, old) => {
  const { took_ms } = await failover(stage, old);
  assert.ok(took_ms < BEFORE_TIMEOUT_MS, `${took_ms} ms`);
});

script('a quorum that needs a member without hints waits for the timeout', { twist: n2Deaf }, async (stage, old) => {
  const { took_ms } = await failover(stage, old);
  assert.equal(took_ms < BEFORE_TIMEOUT_MS, old.name === 'n2', `${took_ms} ms`);
});

script('a frozen leader is not replaced before the timeout', {}, async (stage, leader) => {
  await write(stage, 10);
  const { terms } = stage.cluster.checks;
  leader.incarnation?.pause();
  await stage.pass(BEFORE_TIMEOUT_MS);
  assert.equal(stage.cluster.checks.terms, terms);
});

let probes = 0;
const countProbes: ClusterTwist = () => ({
  ports: (ports) => ({ ...ports, peers: replace(ports.peers, { probeMember: () => void probes++ }) }),
});

script('neither an idle cluster nor single writes cause a probe', { twist: countProbes }, async (stage) => {
  probes = 0;
  for (let i = 0; i < 20; i++) {
    stage.put('a');
    await stage.pass(170);
  }
  assert.equal(probes, 0);
  await write(stage, 10);
  await stage.pass(200);
  assert.ok(probes > 0, 'a run of writes does');
});

/** For each safety rule of membership, a history in which it matters. The product passes them; a variant does not. */
import '../engine/small-limits.js';
import { CHANGE_PROPOSAL } from '../../../actors/shared/messages/dispatch.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { hex16 } from '../../../common/base/bytes.js';
import { index, memberId, term } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { LOG_DIRECTORY } from '../../../store/log/log-segments.js';
import { replace } from '../../model/replace.js';
import { must } from '../checks/failure.js';
import { postToRaft } from '../engine/cluster-script.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { announced, committed, raftOf, volunteer } from './machines.js';
import { type Scene, scripted } from './scene.js';

/** For a command whose outcome does not matter. */
const inBackground = (command: Promise<unknown>): void => void command.catch(() => undefined);

const termOf = ({ witness }: ClusterMember) => term(witness.log.hardState.currentTerm);

/** Removes a member that is down, and lets the notices of that pass. */
async function removeUnnoticed(s: Scene, member: ClusterMember): Promise<void> {
  s.cluster.stop(member, false);
  await s.done(s.client.cluster.memberRemove(member.name));
  await s.pass(300);
}

export const playStaleDecision = scripted(async (s) => {
  const { leader, one } = s.first;
  await removeUnnoticed(s, one);
  const change = { type: 'addLearner', member: { id: memberId(4n), name: 'n4' } } as const;
  postToRaft(leader, { type: 'proposeConfChange', id: CHANGE_PROPOSAL, term: termOf(leader), change, base: index(1) });
  must(s.inForce(leader).learners.length === 0, 'a change applies only to the configuration it was decided on');
});

export const playLostRequest = scripted(async (s) => {
  const joiner = s.start('n4', volunteer);
  s.apart([joiner], Object.values(s.first));
  await s.pass(100);
  s.cluster.network.heal();
  await s.votes(joiner, 'a node asks until it is taken in');
});

export const playSlowLearner = scripted(async (s) => {
  await s.done(s.client.cluster.memberAdd({ name: 'n4', isLearner: true }));
  s.withhold(s.start('n4', announced), 'appendEntriesResponse');
  await s.pass(500);
  inBackground(s.client.cluster.memberPromote('n4'));
  await s.pass(500);
});

export const playReplacement = scripted(async (s) => {
  const { one } = s.first;
  s.cluster.stop(one, true);
  const wiped = s.start(one.name, announced);
  const until_ms = s.cluster.world.now_ms() + 500;
  await s.until('time passes', () => wiped.voters !== null || s.cluster.world.now_ms() >= until_ms);
  must(wiped.voters === null, 'a new directory under an old name waits for a command');
  await s.done(s.client.cluster.memberReplace(one.name));
  await s.votes(wiped);
  const sizes = s.cluster.configurations.map(({ configuration }) => configuration.voters.length);
  must(sizes.join() === '3,3,3,2,3', 'the old member leaves before its replacement votes', { sizes });
});

/** One follower dies just before the removal of the other is requested. */
export const playJustDied = scripted(async (s) => {
  await s.pass(300);
  s.cluster.stop(s.first.one, false);
  inBackground(s.client.cluster.memberRemove(s.first.two.name));
  await s.pass(500);
  const write = s.put('a');
  await s.pass(200);
  must(write.answer?.ok === true, 'a change does not cost the quorum');
});

export const playLeaderRemoved = scripted(async (s) => {
  await s.done(s.client.cluster.memberRemove(s.first.leader.name));
});

export const playSilentVoter = scripted(async (s) => {
  await s.pass(300);
  const joiner = s.start('n4', volunteer);
  await s.until('the volunteer is a learner', () => joiner.role === 'learner');
  s.cluster.stop(s.first.one, false);
  await s.pass(700);
  must(committed(s.cluster).voters.length === 3, 'a volunteer is promoted only while every voter answers');
});

/** A member sleeps until the only other running voter is one that it has never heard of. */
export const playOldList = scripted(async (s) => {
  const { leader, one, two } = s.first;
  await s.pass(200);
  s.cluster.stop(one, false);
  await s.done(s.client.cluster.memberAdd({ name: 'n4', isLearner: true }));
  const newcomer = s.start('n4', announced);
  await s.until('the newcomer is a learner', () => newcomer.role === 'learner');
  await s.done(s.client.cluster.memberPromote('n4'));
  await s.done(s.client.cluster.memberRemove(two.name));
  s.cluster.stop(leader, false);
  s.cluster.start(one);
  await s.until('a member votes for a candidate that it does not list', () => newcomer.role === 'leader');
  await s.until(
    'a member follows a leader that it does not list',
    () => one.voters?.includes(newcomer.witness.id) === true,
  );
});

export const playMissedRemoval = scripted(async (s) => {
  const { leader, one } = s.first;
  await removeUnnoticed(s, one);
  const before = termOf(leader);
  s.cluster.start(one);
  await s.until('the removed member runs', () => raftOf(one) !== undefined);
  // From a member, any message of a newer term deposes the leader.
  const message = { type: 'timeoutNow', from: one.witness.id, term: term(before + 1) } as const;
  one.peers?.send([{ to: leader.witness.id, message }]);
  await s.ended(one, 'a member that missed its removal learns of it');
  must(termOf(leader) === before, 'a removed member disturbs nobody');
  s.cluster.start(one);
  await s.pass(100);
  must(one.node === null, 'the directory of a removed member is refused');
});

export const playUncommittedJoin = scripted(async (s) => {
  const { leader } = s.first;
  s.withhold(leader, 'appendEntries');
  const joiner = s.start('n4', volunteer);
  await s.until('the change is appended', () => s.inForce(leader).learners.length > 0);
  await s.pass(200);
  s.restart(leader);
  must(joiner.voters === null, 'only a committed configuration takes a node in');
  await s.votes(joiner);
});

export const playLostLog = scripted(async (s) => {
  const joiner = s.start('n4', volunteer);
  await s.votes(joiner);
  s.cluster.stop(joiner, false);
  const disk = joiner.disk.mount(createIncarnation(s.cluster.world));
  for (const file of await s.done(disk.list(LOG_DIRECTORY))) await s.done(disk.remove(`${LOG_DIRECTORY}/${file}`));
  joiner.engines = new MemoryEngineFactory();
  joiner.damaged = true;
  s.apart([joiner], Object.values(s.first));
  s.cluster.start(joiner);
  await s.pass(200);
  must(joiner.node === null, 'a member that lost its log does not start');
});

export const playRivals = scripted(async (s) => {
  await s.done(s.client.cluster.memberAdd({ name: 'n4', isLearner: true }));
  s.start('n4', announced);
  s.start('n4', announced);
  await s.pass(1_000);
});

/** A member has reported its format, and restarts as a build that reports none. */
export const playDowngrade = (seed: number, twist?: ClusterTwist) => {
  let starts = 0;
  return restartAndAdd(seed, (name) => {
    const given = twist?.(name) ?? {};
    const withoutReports = (ports: NodePorts) => ({
      ...ports,
      peers: replace(ports.peers, { sendClientUrls: () => undefined }),
    });
    return ++starts <= 3 ? given : { ...given, ports: withoutReports };
  });
};

const restartAndAdd = scripted(async (s) => {
  const { leader, one } = s.first;
  await s.pass(200);
  s.restart(one);
  await s.pass(300);
  inBackground(s.client.cluster.memberAdd('n4'));
  await s.pass(500);
  must(s.inForce(leader).history === undefined, 'a new format waits for a report from the latest start of each member');
});

/** The format number of a configuration is raised on its way to one follower. */
export const playNewerFormat = scripted(async (s) => {
  const { one } = s.first;
  const { switchboard } = s.cluster;
  const send = switchboard.send.bind(switchboard);
  // In MessagePack: the last learner's `replaces` (nil), the format, no removed ids, one request.
  const aroundFormat = Buffer.of(0xc0, 2, 0x90, 0x91);
  switchboard.send = (from, address, channel, bytes) => {
    const copy = Buffer.from(bytes);
    const at = address.includes(hex16(one.witness.id)) ? copy.indexOf(aroundFormat) : -1;
    if (at >= 0) copy[at + 1] = 3;
    send(from, address, channel, copy);
  };
  one.outdated = true;
  await s.done(s.client.cluster.memberAdd('n4'));
  await s.pass(200);
  const saysSo = one.ending?.ok === false && String(one.ending.error).includes('upgrade this node');
  must(saysSo, 'a member that is sent an unknown format stops and says so');
});

/** The rule for a cluster that has answered no read: it lacks a quorum or a leader, or its leader is out of reach. */
import { counted, listed, plural } from '../../common/text/amounts.js';
import { causesOf, emptiedMembers, refusedPeer, wrongKeys } from './cause-rules.js';
import { absentVoters, type ClusterView, down, namesOf, type Rule } from './cluster-view.js';
import { DIAGNOSE_NODE, OVERLOADED } from './connection-rules.js';
import type { Finding } from './examination.js';
import { adviceIn, hasCode, recentlyLogged } from './logged.js';
import { isCongested } from './neighbour-rules.js';
import { peerPorts } from './node-rules.js';
import { disksThatStopWrites } from './resource-rules.js';

const IF_RUNNING = [
  'If a missing member is running, run doctor on its machine: it may be paused, or serving other clients.',
  'Check the network, the NATS routes and leaf links, the peer key and the peer certificates.',
];
/**
 * [safety] No step gives the missing members up. Behind a broken route, a leaf link or a firewall that refuses
 * connections, a majority that still serves looks the same as one that is lost.
 */
const IF_MACHINES_ARE_LOST =
  'Only if you have seen on their machines that their data is lost for good, read docs/disaster-recovery.md.';

/** Whether anything shows that a member that gave no status still runs on its data. */
export function seemsToRun(view: ClusterView, name: string): boolean {
  const { disconnected, unresponsive, local } = view;
  if (emptiedMembers(view).includes(name)) return false;
  if (!disconnected.includes(name) || namesOf(unresponsive).includes(name) || wrongKeys(view).includes(name))
    return true;
  if (local === undefined) return false;
  if (local.name === name) return local.is_running;
  return local.peers.some((peer) => peer.name === name && peer.port === 'open');
}

export function whyAbsent(view: ClusterView, name: string): string {
  const hasAnswered = view.own.some(({ status }) => status.name === name);
  if (hasAnswered) return `${name} responds to this client, but its messages do not reach the leader.`;
  if (view.disconnected.includes(name)) return `${name} is not connected to NATS as a member, as seen from here.`;
  const stopped = view.has_foreign_subscriber ? 'stopped, ' : '';
  return `${name} did not return its status. It may be ${stopped}paused or overloaded.`;
}

const rolesOf = ({ own }: ClusterView): string[] =>
  own.map(({ status: { name, role, raft_term, errors } }) =>
    [`${name} has the role ${role} in term ${raft_term}`, ...errors].join('; '),
  );

/** The first remedy step of each known cause. Each cause is also a finding, which lists the remaining steps. */
function curesOf(view: ClusterView): string[] {
  const firstSteps = [...causesOf(view), ...refusedPeer(view)].flatMap(({ remedy }) => remedy.slice(0, 1));
  firstSteps.push(...adviceIn(recentlyLogged(view).filter((each) => hasCode(each, 'vote-withheld'))));
  if (isCongested(view)) firstSteps.push('Follow the steps under [congested-route].');
  const disks = disksThatStopWrites(view);
  if (disks.length > 0) firstSteps.push(`Check the disk of ${listed(disks)}: votes and writes both wait for it.`);
  return [...new Set(firstSteps)];
}

/** A leader steps down without a quorum. So while members follow a leader, no member is treated as lost. */
function unansweredLeader(view: ClusterView): readonly Finding[] {
  const { leader_name: name } = view;
  const cures = curesOf(view);
  const guesses = view.is_leader_disconnected
    ? ['Try again: the leader may have just exited.', 'If it is running, read its log and check the NATS routes.']
    : [OVERLOADED, "If the leader's process is paused, resume it, or restart it on its data directory."];
  const remedy = cures.length > 0 ? cures : guesses;
  return down('no-leader', `The leader ${name ? `${name} ` : ''}does not respond to reads.`, {
    evidence: rolesOf(view),
    remedy,
  });
}

function noElection(view: ClusterView): readonly Finding[] {
  const cures = curesOf(view);
  const guesses = [
    'Try again: an election may be in progress. If this persists, fix any other finding first.',
    'Check that the NATS servers reach each other, and that the members have the same peer key.',
  ];
  const remedy = cures.length > 0 ? cures : guesses;
  return down('no-leader', 'No leader is elected.', { evidence: rolesOf(view), remedy });
}

const NO_MEMBER_LIST = 'The missing members cannot be named: the member list needs a login, which needs a quorum.';

function unknownMembersMissing(view: ClusterView): readonly Finding[] {
  const names = view.own.map(({ status }) => status.name);
  const remedy = [
    ...curesOf(view),
    `Restart the members other than ${listed(names)} on their old data directories. This loses no data.`,
    ...IF_RUNNING,
  ];
  if (view.unresponsive.length === 0) remedy.push(IF_MACHINES_ARE_LOST);
  return down('no-quorum', `There is no leader, and only ${listed(names)} responded.`, {
    evidence: [...rolesOf(view), ...peerPorts(view.local), NO_MEMBER_LIST],
    remedy,
  });
}

function wayToQuorum(view: ClusterView, missing: readonly string[]): string[] {
  const explained = causesOf(view).flatMap(({ members }) => members);
  const unexplained = missing.filter((name) => !explained.includes(name));
  const needed = view.quorum - view.voters.length + missing.length;
  const count = needed < unexplained.length ? `at least ${needed} of ` : '';
  const start = [`Restart ${count}${listed(unexplained)} with the existing data. This loses nothing.`, DIAGNOSE_NODE];
  const seemAlive = refusedPeer(view).length > 0 || missing.some((name) => seemsToRun(view, name));

  const remedy = curesOf(view);
  if (unexplained.length > 0) remedy.push(...(seemAlive ? [...IF_RUNNING, ...start] : [...start, ...IF_RUNNING]));
  if (!seemAlive) remedy.push(IF_MACHINES_ARE_LOST);
  return remedy;
}

function votersMissing(view: ClusterView): readonly Finding[] {
  const missing = namesOf(absentVoters(view));
  return down('no-quorum', `No quorum: ${listed(missing)} ${plural(missing.length, 'is', 'are')} unreachable.`, {
    members: missing,
    evidence: [
      `A quorum needs ${view.quorum} of ${counted(view.voters.length, 'voter')}.`,
      ...rolesOf(view),
      ...missing.map((name) => whyAbsent(view, name)),
      ...peerPorts(view.local),
    ],
    remedy: wayToQuorum(view, missing),
  });
}

export const noQuorum: Rule = (view) => {
  const { voters, quorum, has_leader, leader } = view;
  if (view.is_serving || (has_leader && view.denied.length > 0)) return [];
  if (voters.length === 0) return has_leader ? unansweredLeader(view) : unknownMembersMissing(view);
  const hasEnoughVoters = voters.length - absentVoters(view).length >= quorum;
  if (hasEnoughVoters) return has_leader ? unansweredLeader(view) : noElection(view);
  // While a leader runs, members that do not answer may only be busy, unless its report lists them as absent too.
  const mayBeLoad = has_leader && !view.is_leader_disconnected && !leader?.report;
  return mayBeLoad ? unansweredLeader(view) : votersMissing(view);
};

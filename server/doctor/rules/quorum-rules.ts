/** The rule for a cluster that has answered no read: it lacks a quorum or a leader, or its leader is out of reach. */
import { hex16 } from '../../../common/base/bytes.js';
import { counted, listed, plural } from '../../../common/text/amounts.js';
import { causesOf, emptiedMembers, refusedPeer, wrongKeys } from './cause-rules.js';
import { absentVoters, type ClusterView, down, hasOneServer, highest, namesOf, type Rule } from './cluster-view.js';
import { OVERLOADED } from './connection-rules.js';
import type { Finding } from './examination.js';
import { peerPorts } from './node-rules.js';
import { disksThatStopWrites } from './resource-rules.js';

export const IF_IT_ENDS = 'its last log line and its exit code say why, and so does doctor with its --data-dir';
const LOOK_THERE =
  'those that run may be paused, overloaded, or cut off from here and serve without this side: run doctor on their ' +
  'machines, and see to the network, the routes between the NATS servers, the peer key and the peer certificates';
const IF_MACHINES_ARE_LOST = 'if you find their machines or disks lost for good, read docs/disaster-recovery.md';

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
  if (hasAnswered) return 'answers this client, but the leader does not hear it';
  if (view.disconnected.includes(name)) return 'is not connected to NATS as a member, as seen from here';
  return 'gives this client no status, and may be paused or overloaded';
}

/**
 * [safety] Whether the missing voters were seen to be out of service. That NATS does not know them proves it only
 * where there is one server: beyond a broken route they may be a majority that serves.
 */
function isLossSeen(view: ClusterView): boolean {
  const isClosed = (name: string): boolean => {
    const urls = (view.local?.peers ?? []).filter((peer) => peer.name === name);
    return urls.length > 0 && urls.every(({ port }) => port === 'closed');
  };
  const lost = namesOf(absentVoters(view)).filter(
    (name) => !seemsToRun(view, name) && (hasOneServer(view) || isClosed(name)),
  );
  return lost.length > 0 && view.voters.length - lost.length < view.quorum;
}

const rolesOf = ({ own }: ClusterView): string[] =>
  own.map(({ status: { name, role, raft_term, errors } }) =>
    [`${name} runs as ${role} in term ${raft_term}`, ...errors].join('; '),
  );

/** The first step of each cause that was seen. The causes are findings too, and have the rest. */
function curesOf(view: ClusterView): string[] {
  const firstSteps = [...causesOf(view), ...refusedPeer(view)].flatMap(({ remedy }) => remedy.slice(0, 1));
  const disks = disksThatStopWrites(view);
  if (disks.length > 0) firstSteps.push(`see to the disk of ${listed(disks)}: a vote waits for it, as a write does`);
  return [...new Set(firstSteps)];
}

/** A leader steps down without a quorum. So while members follow one, none of them is given up. */
function unansweredLeader(view: ClusterView): Finding {
  const { leader_name: name } = view;
  const subject = name === undefined ? 'the leader' : `the leader ${name}`;
  const cures = curesOf(view);
  const guesses = view.is_leader_disconnected
    ? ['ask again, as it may have just ended; if it runs, see to the routes between the NATS servers, and read its log']
    : [OVERLOADED, `if the process of ${subject} is paused, let it go on, or restart it on its data directory`];
  const remedy = cures.length > 0 ? cures : guesses;
  return down('no-leader', `${subject} answers no read`, { evidence: rolesOf(view), remedy });
}

function noElection(view: ClusterView): Finding {
  const cures = curesOf(view);
  const guesses = [
    'ask again, as an election may be under way; if it lasts, mend any other finding',
    'see that the NATS servers reach each other, and that the members have the same peer key',
  ];
  const remedy = cures.length > 0 ? cures : guesses;
  return down('no-leader', 'no leader is elected', { evidence: rolesOf(view), remedy });
}

/** Without the member list, the missing members cannot be named. */
function unknownMembersMissing(view: ClusterView): Finding {
  const names = view.own.map(({ status }) => status.name);
  const remedy = [
    ...curesOf(view),
    `start the members other than ${listed(names)} again, on their old data directories: nothing is lost`,
    LOOK_THERE,
  ];
  if (view.unresponsive.length === 0) remedy.push(IF_MACHINES_ARE_LOST);
  return down('no-quorum', `no leader, and only ${listed(names)} ${plural(names.length, 'answers', 'answer')}`, {
    evidence: [...rolesOf(view), ...peerPorts(view.local), 'the member list takes a login, and that a quorum'],
    remedy,
  });
}

function forceNewCluster({ own }: ClusterView): string {
  const survivor = highest(own, ({ status }) => status.raft_index);
  return (
    'only if you have seen on their machines that those are gone for good: stop all members, and start ' +
    `${survivor?.status.name} with --force-new-cluster ${hex16(survivor?.cluster_id ?? 0n)}, ` +
    'which loses writes that it never received; or restore a backup (docs/disaster-recovery.md)'
  );
}

function wayToQuorum(view: ClusterView, missing: readonly string[]): string[] {
  const explained = causesOf(view).flatMap(({ members }) => members);
  const unexplained = missing.filter((name) => !explained.includes(name));
  const needed = view.quorum - view.voters.length + missing.length;
  const count = needed < unexplained.length ? `at least ${needed} of ` : '';
  const start = [
    `start ${count}${listed(unexplained)} again, on the old data directories: nothing is lost`,
    `if one ends again, ${IF_IT_ENDS}`,
  ];
  const seemAlive = refusedPeer(view).length > 0 || missing.some((name) => seemsToRun(view, name));

  const remedy = curesOf(view);
  if (unexplained.length > 0) remedy.push(...(seemAlive ? [LOOK_THERE, ...start] : [...start, LOOK_THERE]));
  if (isLossSeen(view)) remedy.push(forceNewCluster(view));
  else if (!seemAlive) remedy.push(IF_MACHINES_ARE_LOST);
  return remedy;
}

function votersMissing(view: ClusterView): Finding {
  const missing = namesOf(absentVoters(view));
  return down('no-quorum', `no quorum: ${listed(missing)} ${plural(missing.length, 'is', 'are')} missing`, {
    members: missing,
    evidence: [
      `${view.quorum} of ${counted(view.voters.length, 'voter')} are needed`,
      ...rolesOf(view),
      ...missing.map((name) => `${name} ${whyAbsent(view, name)}`),
      ...peerPorts(view.local),
    ],
    remedy: wayToQuorum(view, missing),
  });
}

export const noQuorum: Rule = (view) => {
  const { voters, quorum, has_leader, leader } = view;
  if (view.is_serving || (has_leader && view.denied.length > 0)) return [];
  if (voters.length === 0) return [has_leader ? unansweredLeader(view) : unknownMembersMissing(view)];
  const hasEnoughVoters = voters.length - absentVoters(view).length >= quorum;
  if (hasEnoughVoters) return [has_leader ? unansweredLeader(view) : noElection(view)];
  // That members do not answer the caller says little beside a leader that runs, unless that leader misses them too.
  const mayBeLoad = has_leader && !view.is_leader_disconnected && !leader?.report;
  return [mayBeLoad ? unansweredLeader(view) : votersMissing(view)];
};

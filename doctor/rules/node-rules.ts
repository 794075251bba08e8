/** Rules about the node of the caller's data directory, which may answer nobody. */
import type { LogCode } from '../../common/log-codes.js';
import { listed, sizeText } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, DANGER, finding, isCallersTrouble, namesOf, type Rule } from './cluster-view.js';
import type { LocalNode } from './examination.js';
import { adviceIn, hasCode, lineOf } from './logged.js';

const RESTARTS_WITHIN_MS = 600_000;
const FULL_DISK_BYTES = 64 * 1024 * 1024;

const PORT_STATES = {
  open: 'accepts connections',
  closed: 'refuses connections',
  silent: 'is unreachable from this machine',
  unresolved: 'has a host name that does not resolve',
} as const;

/** The results of dialling the peers from this machine. With a `member`, only that member's results. */
export function peerPorts(local: LocalNode | undefined, member?: string): string[] {
  const peers = (local?.peers ?? []).filter(({ name }) => member === undefined || name === member);
  return peers.map(({ name, url, port }) => `The peer URL of ${name}, ${url}, ${PORT_STATES[port]}.`);
}

function exitEvidence({ start_ages_ms, end, was_killed }: LocalNode): string[] {
  const lines: string[] = [];
  if (was_killed) {
    lines.push('It recorded no exit: it was killed, it crashed, or its machine went down.');
  } else if (end !== null) {
    const error = end.error === '' ? '.' : `: ${end.error.replace(/\s*\n\s*/g, ' ')}`;
    lines.push(`It exited ${durationText(end.age_ms)} ago with exit code ${end.exit_code}${error}`);
  }
  const starts = start_ages_ms.filter((age_ms) => age_ms < RESTARTS_WITHIN_MS).length;
  if (starts > 2) lines.push(`It started at least ${starts} times in ten minutes.`);
  return lines;
}

export const replaceIfLost = (name: string): string =>
  `${DANGER} Only if its data is lost for good, run \`quoratectl member replace ${name}\`.`;

/** The exit codes are those of docs/maintenance.md. */
function cureOf({ name, end, was_killed }: LocalNode): string[] {
  if (was_killed) return [`Restart ${name}.`, 'If nobody killed it, check the kernel log for the OOM killer.'];
  switch (end?.exit_code ?? 0) {
    case 0:
      return [`Start ${name} on its data directory.`, 'If it exits again, read its last log line.'];
    case 2:
      return [`Correct the setting that the error names, and restart ${name}.`];
    case 3:
      return [`Free space on its disk or repair the disk, then restart ${name} on the same directory.`];
    case 4:
      return [
        `Keep the data directory of ${name}, but do not start a node on it.`,
        'Only if most members have lost their data, read docs/disaster-recovery.md.',
        `${DANGER} With a quorum, run \`quoratectl member replace ${name}\`, and start it on an empty directory.`,
      ];
    case 5:
      return [`${name} is no longer a member. To add it again, use an empty directory (docs/members.md).`];
    default:
      return [`Fix the cause of the error, and restart ${name}.`];
  }
}

const hasAnswered = ({ answers }: ClusterView, name: string): boolean =>
  answers.some(({ status }) => status.name === name);

const downUnlessAnswered = ({ answers }: ClusterView) => finding(answers.length === 0 ? 'down' : 'warning');

export const stoppedNode: Rule = (view) => {
  const { local, answers } = view;
  if (local === undefined || local.is_running || hasAnswered(view, local.name)) return [];
  const { name, disk_free_bytes, peers } = local;
  const evidence = exitEvidence(local);
  const remedy = cureOf(local);
  if (disk_free_bytes !== null && disk_free_bytes < FULL_DISK_BYTES) {
    evidence.push(`Its disk has ${sizeText(disk_free_bytes)} left.`);
    remedy.unshift(`Free space on the disk of ${name}, or enlarge it. Delete nothing in the data directory.`);
  }
  evidence.push(...peerPorts(local));
  if (answers.length === 0 && peers.some(({ port }) => port !== 'closed')) {
    remedy.push("Run `quoratectl doctor` on another member's machine: the rest of the cluster may be up.");
  }
  const what = `${name}, the node in this data directory, is not running.`;
  return downUnlessAnswered(view)('stopped-node', what, { members: [name], evidence, remedy });
};

/** The node runs, and has not begun to answer clients. A node that is subscribed and silent is left to other rules. */
function isWaiting(view: ClusterView, { name, is_running, is_member }: LocalNode): boolean {
  const { answers, unresponsive, members, disconnected } = view;
  if (!is_running || isCallersTrouble(view) || view.has_silent_subscribers) return false;
  if (hasAnswered(view, name) || namesOf(unresponsive).includes(name)) return false;
  if (answers.length === 0 || !is_member) return true;
  return namesOf(members).includes(name) && disconnected.includes(name);
}

/** What a node logs if the other initial members contradict it, and the remedy. */
const CONFLICTS: readonly (readonly [LogCode, ...remedy: string[]])[] = [
  [
    'restored-states-differ',
    'Stop the members that differ, and move their data directories away.',
    'Restore them from the same file with the same --bump-revision, and start them (docs/disaster-recovery.md).',
  ],
  [
    'restored-beside-cluster',
    'To keep the running cluster, start this node on its old data directory, or replace it (docs/members.md).',
    `${DANGER} To finish the restore, stop the old members and restore them too (docs/disaster-recovery.md).`,
  ],
  ['member-lists-differ', 'Give all initial members the same --initial-members, and restart those that differ.'],
  ['duplicate-name', 'Stop one of the two nodes, or give it another --name.'],
];

const curesOfConflicts = ({ warnings }: LocalNode): string[] =>
  CONFLICTS.flatMap(([code, ...remedy]) => (warnings.some((each) => hasCode(each, code)) ? remedy : []));

/** How a node gets into a cluster depends on whether the cluster exists. */
function wayIn({ answers }: ClusterView, local: LocalNode): string[] {
  const { name, warnings } = local;
  const cures = curesOfConflicts(local);
  // A conflict is logged once, and may have ended since.
  if (cures.length > 0) return [...cures, 'If that is already done, start the remaining initial members.'];
  const joining = 'To join an existing cluster, run `quoratectl member add`, and give this node the peer key.';
  if (answers.length > 0) return [joining];
  return [
    ...adviceIn(warnings),
    'To create a cluster, give all initial members the same member list and the same peer key.',
    joining,
    `If ${name} was a member of a cluster that is still up, start it on its old data directory.`,
    replaceIfLost(name),
  ];
}

export const waitingNode: Rule = (view) => {
  const { local } = view;
  if (local === undefined || !isWaiting(view, local)) return [];
  const { name, is_member, warnings, peers, end } = local;
  const evidence = [...peerPorts(local), ...warnings.map((each) => lineOf({ ...each, name }))];
  if (end !== null && end.exit_code !== 0) evidence.push(...exitEvidence(local));

  const remedy: string[] = [];
  const unreached = [...new Set(namesOf(peers.filter(({ port }) => port !== 'open')))];
  if (unreached.length > 0) {
    remedy.push(`Start ${listed(unreached)}.`, 'If they are running, check their peer URLs and the network.');
  }
  if (is_member) {
    remedy.push(...adviceIn(warnings));
    remedy.push(`If ${name} has just started, try again.`, 'Otherwise check that it is not paused, and read its log.');
  } else {
    remedy.push(...wayIn(view, local));
  }

  const details = { members: [name], evidence, remedy };
  return is_member
    ? downUnlessAnswered(view)('mute-node', `${name} is running, but does not respond to clients.`, details)
    : downUnlessAnswered(view)('not-formed', `${name} is running, but is not in a cluster yet.`, details);
};

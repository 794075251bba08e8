/** Rules about the node of the caller's data directory, which may answer nobody. */
import type { LogCode } from '../../../common/log-codes.js';
import { listed, sizeText } from '../../../common/text/amounts.js';
import { durationText } from '../../../common/text/durations.js';
import { type ClusterView, down, isCallersTrouble, namesOf, type Rule } from './cluster-view.js';
import type { LocalNode } from './examination.js';
import { adviceIn, hasCode, lineOf } from './logged.js';

const RESTARTS_WITHIN_MS = 600_000;
const FULL_DISK_BYTES = 64 * 1024 * 1024;

const PORT_STATES = {
  open: 'takes connections',
  closed: 'refuses connections',
  silent: 'cannot be reached from this machine',
  unresolved: 'has a host name that does not resolve',
} as const;

/** What dialling the peers from this machine has found. With a `member`, only what it has found of that one. */
export function peerPorts(local: LocalNode | undefined, member?: string): string[] {
  const peers = (local?.peers ?? []).filter(({ name }) => member === undefined || name === member);
  return peers.map(({ name, url, port }) => `the peer URL of ${name}, ${url}, ${PORT_STATES[port]}`);
}

function exitEvidence({ start_ages_ms, end, was_killed }: LocalNode): string[] {
  const lines: string[] = [];
  if (was_killed) {
    lines.push('it noted no end: it was killed, has crashed, or its machine went down');
  } else if (end !== null) {
    const error = end.error === '' ? '' : `: ${end.error.replace(/\s*\n\s*/g, ' ')}`;
    lines.push(`it ended ${durationText(end.age_ms)} ago with exit code ${end.exit_code}${error}`);
  }
  const starts = start_ages_ms.filter((age_ms) => age_ms < RESTARTS_WITHIN_MS).length;
  if (starts > 2) lines.push(`it was started at least ${starts} times in ten minutes`);
  return lines;
}

/** The exit codes are those of docs/maintenance.md. */
function cureOf({ name, end, was_killed }: LocalNode): string[] {
  if (was_killed) return [`start ${name} again; if nobody killed it, look for the kernel's out-of-memory killer`];
  switch (end?.exit_code ?? 0) {
    case 0:
      return [`start ${name} on its data directory; if it ends again, its last log line says why`];
    case 2:
      return [`correct the setting that its error names, and start ${name} again`];
    case 3:
      return [`once its disk has space and works, start ${name} again on the same directory`];
    case 4:
      return [
        `keep this directory, but start no node on it. At a member that serves: quoratectl member replace ${name}`,
        `then start ${name} on an empty directory. If no member can serve, read docs/disaster-recovery.md`,
      ];
    case 5:
      return ['it is no longer a member, and this directory is not used again; you may add it anew (docs/members.md)'];
    default:
      return [`mend what its error names, and start ${name} again`];
  }
}

const hasAnswered = ({ answers }: ClusterView, name: string): boolean =>
  answers.some(({ status }) => status.name === name);

export const stoppedNode: Rule = (view) => {
  const { local, answers } = view;
  if (local === undefined || local.is_running || hasAnswered(view, local.name)) return [];
  const { name, disk_free_bytes, peers } = local;
  const evidence = exitEvidence(local);
  const remedy = cureOf(local);
  if (disk_free_bytes !== null && disk_free_bytes < FULL_DISK_BYTES) {
    evidence.push(`its disk has ${sizeText(disk_free_bytes)} left`);
    remedy.unshift('first free space on its disk, or enlarge it; delete nothing in the data directory');
  }
  evidence.push(...peerPorts(local));
  if (answers.length === 0 && peers.some(({ port }) => port !== 'closed')) {
    remedy.push('the other members were not asked, and may serve: run doctor at one of them');
  }
  const what = `${name}, the node of this data directory, is not running`;
  const found = down('stopped-node', what, { members: [name], evidence, remedy });
  return [answers.length === 0 ? found : { ...found, severity: 'warning' }];
};

/** The node runs, and has not begun to answer clients. One that is subscribed and silent is left to other rules. */
function isWaiting(view: ClusterView, { name, is_running, is_member }: LocalNode): boolean {
  const { answers, unresponsive, members, disconnected } = view;
  if (!is_running || isCallersTrouble(view) || view.has_silent_subscribers) return false;
  if (hasAnswered(view, name) || namesOf(unresponsive).includes(name)) return false;
  if (answers.length === 0 || !is_member) return true;
  return namesOf(members).includes(name) && disconnected.includes(name);
}

/** What a node logs if the other initial members contradict it, and the remedy. */
const CONFLICTS: readonly (readonly [LogCode, remedy: string])[] = [
  [
    'restored-states-differ',
    'restore the same file, with the same --bump-revision, for each listed member: stop those that differ, move ' +
      'their data directories away, and restore and start them (docs/disaster-recovery.md)',
  ],
  [
    'restored-beside-cluster',
    'to finish the restore: stop the old members, and restore them too (docs/disaster-recovery.md). To keep the ' +
      'cluster that they form: start this node on its old data directory, or replace it (docs/members.md)',
  ],
  ['member-lists-differ', 'give all first members the same --initial-members, and restart those that differ'],
  ['duplicate-name', 'stop one of the two nodes, or give it a --name of its own'],
];

const curesOfConflicts = ({ warnings }: LocalNode): string[] =>
  CONFLICTS.filter(([code]) => warnings.some((each) => hasCode(each, code))).map(([, remedy]) => remedy);

/** How a node gets into a cluster depends on whether there is one. */
function wayIn({ answers }: ClusterView, local: LocalNode): string[] {
  const { name, warnings } = local;
  const cures = curesOfConflicts(local);
  // A conflict is logged once, and may have ended since.
  if (cures.length > 0) return [...cures, 'if that is done already, start the listed members that do not run'];
  const joining = 'a node that joins needs `member add`, and the peer key of the members';
  if (answers.length > 0) return [`the cluster exists already: ${joining}`];
  return [
    ...adviceIn(warnings),
    `first members need the same list of members and the same peer key; ${joining}`,
    `if ${name} was a member, and the others still serve: start it on its old data directory. ` +
      `If that is lost, at one of the others: quoratectl member replace ${name}`,
  ];
}

export const waitingNode: Rule = (view) => {
  const { local, answers } = view;
  if (local === undefined || !isWaiting(view, local)) return [];
  const { name, is_member, warnings, peers, end } = local;
  const evidence = [...peerPorts(local), ...warnings.map((each) => lineOf({ ...each, name }))];
  if (end !== null && end.exit_code !== 0) evidence.push(...exitEvidence(local));

  const remedy: string[] = [];
  const unreached = [...new Set(namesOf(peers.filter(({ port }) => port !== 'open')))];
  if (unreached.length > 0) {
    remedy.push(
      `start ${listed(unreached)}; where one runs, see that its peer URL is right, and can be reached from here`,
    );
  }
  if (is_member) {
    remedy.push(...adviceIn(warnings));
    remedy.push(
      `if ${name} has just started, ask again; otherwise see that it is not paused, and mend what it has logged`,
    );
  } else {
    remedy.push(...wayIn(view, local));
  }

  const details = { members: [name], evidence, remedy };
  const found = is_member
    ? down('mute-node', `${name} runs, but answers no client`, details)
    : down('not-formed', `${name} runs, but is in no cluster yet`, details);
  return [answers.length === 0 ? found : { ...found, severity: 'warning' }];
};

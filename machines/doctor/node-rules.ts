/** Rules about what nodes have logged, and about the node of the caller's data directory, which may answer nobody. */
import { listed, sizeText } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, down, namesOf, type Rule, warning } from './cluster-view.js';
import type { LocalNode, LoggedWarning } from './examination.js';

/** A lasting trouble of a peer is logged once a minute. */
const RECENT_MS = 150_000;
const RESTARTS_WITHIN_MS = 600_000;
const FULL_DISK_BYTES = 64 * 1024 * 1024;
const REFUSED_PEER = /^(a peer (has|is|belongs) |the TLS handshake with a peer)/;
/** Every restart of a member causes these, and other rules see whether they last. */
const PASSING = /^(waiting |no leader|a member is silent|a peer cannot|the disk is slow|the quota is full|NATS )/;

type Logged = LoggedWarning & { readonly name: string };

const lineOf = ({ name, age_ms, text, details }: Logged): string =>
  `${name} logged ${durationText(age_ms)} ago: ${text}${details && ` (${details})`}`;

const adviceIn = (warnings: readonly LoggedWarning[]): string[] =>
  [...new Set(warnings.map(({ advice }) => advice))].filter((advice) => advice !== '');

function recentlyLogged({ reports, local }: ClusterView): readonly Logged[] {
  const byName = new Map(reports.map(({ name, report }) => [name, report.warnings]));
  if (local?.is_running && !byName.has(local.name)) byName.set(local.name, local.warnings);
  const all = [...byName].flatMap(([name, warnings]) => warnings.map((each) => ({ ...each, name })));
  return all.filter(({ age_ms }) => age_ms < RECENT_MS);
}

/** They may name a cause that no rule knows. */
export const loggedLines = (view: ClusterView): readonly string[] =>
  recentlyLogged(view)
    .filter(({ text }) => !view.has_read || !PASSING.test(text))
    .map(lineOf);

const PORT_STATES = {
  open: 'takes connections',
  closed: 'refuses connections',
  silent: 'cannot be reached from this machine',
  unresolved: 'has a host name that does not resolve',
} as const;

export const peerPorts = ({ peers }: Pick<LocalNode, 'peers'> = { peers: [] }, only?: string): string[] =>
  peers
    .filter(({ name }) => only === undefined || name === only)
    .map(({ name, url, port }) => `the peer URL of ${name}, ${url}, ${PORT_STATES[port]}`);

export const refusedPeer: Rule = (view) => {
  const refusals = recentlyLogged(view).filter(({ text }) => REFUSED_PEER.test(text));
  const isComplete = view.has_read && view.absent.length === 0 && view.members.every((m) => m.state !== 'unstarted');
  if (refusals.length === 0 || isComplete) return [];
  const members = [...new Set(namesOf(refusals))];
  const evidence = refusals.map(lineOf);
  const mend = /expired|not yet valid/.test(evidence.join())
    ? ["renew the peer certificate that has ended, and send its node SIGHUP; if none has, see to the machines' clocks"]
    : /valid for|IP SANs/.test(evidence.join())
      ? ['give each member a --peer-cert-file that names the host of its peer URL, and send it SIGHUP']
      : adviceIn(refusals);
  const remedy = [...mend, 'keep all data directories: the members find each other again by themselves'];
  return [warning('refused-peer', `at ${listed(members)}, ${refusals[0]?.text}`, { members, evidence, remedy })];
};

function lastEnd({ start_ages_ms, end, was_killed }: LocalNode): string[] {
  const starts = start_ages_ms.filter((age_ms) => age_ms < RESTARTS_WITHIN_MS).length;
  const error = end?.error ? `: ${end.error.replace(/\s*\n\s*/g, ' ')}` : '';
  const noted =
    end === null ? [] : [`it ended ${durationText(end.age_ms)} ago with exit code ${end.exit_code}${error}`];
  return [
    ...(was_killed ? ['it noted no end: it was killed, has crashed, or its machine went down'] : noted),
    ...(starts > 2 ? [`it was started at least ${starts} times in ten minutes`] : []),
  ];
}

/** By the exit codes of docs/maintenance.md. */
function cureOf({ name, end, was_killed }: LocalNode): string {
  if (was_killed) return `start ${name} again; if nobody killed it, look for the kernel's out-of-memory killer`;
  const cures = [
    `start ${name} on its data directory; if it ends again, its last log line says why`,
    `mend what its error names, and start ${name} again`,
    `correct the setting that its error names, and start ${name} again`,
    `once its disk has space and works, start ${name} again on the same directory`,
    `do not start it again on this directory; at a member that serves: quoratectl member replace ${name}`,
    'it is no longer a member, and this directory is not used again; to bring it back, add it anew (docs/members.md)',
  ] as const;
  return cures[end?.exit_code ?? 0] ?? cures[1];
}

const ELSEWHERE = 'the other members were not asked, and may serve: run doctor at one of them';

export const stoppedNode: Rule = ({ local, answers }) => {
  if (local === undefined || local.is_running || answers.some(({ status }) => status.name === local.name)) return [];
  const { name, disk_free_bytes: free, peers } = local;
  const isFull = free !== null && free < FULL_DISK_BYTES;
  const isAlone = answers.length === 0;
  const details = {
    members: [name],
    evidence: [...lastEnd(local), ...(isFull ? [`its disk has ${sizeText(free)} left`] : []), ...peerPorts(local)],
    remedy: [
      ...(isFull ? ['first free space on its disk, or enlarge it; delete nothing in the data directory'] : []),
      cureOf(local),
      ...(isAlone && peers.some(({ port }) => port !== 'closed') ? [ELSEWHERE] : []),
    ],
  };
  const what = `${name}, the node of this data directory, is not running`;
  return [isAlone ? down('stopped-node', what, details) : warning('stopped-node', what, details)];
};

/** It runs, and has not begun to answer clients. A node that is subscribed and silent is left to other rules. */
export const waitingNode: Rule = ({ local, answers, mute, has_subscribers, denied, no_connection, members, gone }) => {
  if (!local?.is_running || has_subscribers || denied.length > 0 || no_connection !== null) return [];
  const { name, is_member, warnings, peers } = local;
  if (namesOf([...mute, ...answers.map(({ status }) => status)]).includes(name)) return [];
  if (answers.length > 0 && is_member && !(namesOf(members).includes(name) && gone.includes(name))) return [];
  const unreached = [...new Set(namesOf(peers.filter(({ port }) => port !== 'open')))];
  const details = {
    members: [name],
    evidence: [
      ...peerPorts(local),
      ...warnings.map((each) => lineOf({ ...each, name })),
      ...(local.end?.exit_code ? lastEnd(local) : []),
    ],
    remedy: [
      ...(unreached.length === 0
        ? []
        : [`start ${listed(unreached)}; where one runs, see that its peer URL is right, and can be reached from here`]),
      ...adviceIn(warnings),
      is_member
        ? `if ${name} has just started, ask again; otherwise see that it is not paused, and mend what it has logged`
        : 'first members need the same list of members and the same peer key; a later one needs `member add`',
    ],
  };
  const finding = is_member
    ? down('mute-node', `${name} runs, but answers no client`, details)
    : down('not-formed', `${name} runs, but is in no cluster yet`, details);
  return [answers.length === 0 ? finding : { ...finding, severity: 'warning' }];
};

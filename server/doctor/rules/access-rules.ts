/** Rules about the way to the cluster: NATS, the cluster's name, permissions, and who else could get in. */
import { hex16 } from '../../../common/base/bytes.js';
import { listed } from '../../../common/text/amounts.js';
import { durationText } from '../../../common/text/durations.js';
import { refusedByNats, refusedPeer } from './cause-rules.js';
import { type ClusterView, down, isCallersTrouble, namesOf, type Rule, warning } from './cluster-view.js';
import { LONGER_TIMEOUTS, noConnection, OVERLOADED } from './connection-rules.js';
import { stoppedNode, waitingNode } from './node-rules.js';

const CERTIFICATE_WARNING_MS = 14 * 86_400_000;

/** For when no member has answered, and no other rule has anything to go by. It always finds something. */
export const unreached: Rule = (view) => [...stoppedNode(view), ...whyUnreached(view), ...refusedPeer(view)];

const whyUnreached: Rule = (view) => {
  const [refused] = isCallersTrouble(view) ? [] : refusedByNats(view);
  if (refused !== undefined) return [view.has_read ? refused : { ...refused, severity: 'down' }];
  const waiting = waitingNode(view);
  return waiting.length > 0 ? waiting : noAnswer(view);
};

const noAnswer: Rule = (view) => {
  const { no_connection, denied, unresponsive, has_read } = view;
  if (no_connection !== null) return noConnection(view);
  if (has_read) {
    const what = 'no member gave its status, so nothing else was examined';
    return denied.length > 0
      ? callerDenied(view)
      : [warning('mute-node', what, { remedy: [LONGER_TIMEOUTS, OVERLOADED] })];
  }
  if (denied.length > 0)
    return [down('missing-permission', 'NATS does not let this client reach the members', permissionFor(denied))];
  return unresponsive.length > 0 || view.has_silent_subscribers ? muteCluster(view) : noCluster(view);
};

const muteCluster: Rule = ({ unresponsive, cluster_name }) => [
  down('mute-node', 'members are connected to NATS, but none answers', {
    members: namesOf(unresponsive),
    evidence:
      unresponsive.length > 0
        ? unresponsive.map(({ name, reason }) => `${name}: ${reason}`)
        : [`NATS passes requests for "${cluster_name}" on, and no answer comes`],
    remedy: [
      'see whether their processes are paused, swapped out or without processor time; let them go on, or restart them',
      `if they are busy: ${OVERLOADED}`,
      "if they run: their logs say whether NATS refuses them a subject, such as this client's inbox; so does doctor " +
        'with a --data-dir',
      LONGER_TIMEOUTS,
    ],
  }),
];

const noCluster: Rule = ({ has_waiting_nodes, cluster_name, servers, other_clusters }) => {
  if (has_waiting_nodes) {
    const remedy = [
      'start all nodes of --initial-members, each with the same list and the same peer key',
      "if they all run: each one's log says what it waits for, and so does doctor with its --data-dir",
      'if they were members before: see that each has its old --data-dir, that its volume is mounted, and that NATS ' +
        'allows its subscriptions (docs/access.md)',
    ];
    const evidence = ['they listen for each other, and none serves as a member'];
    return [down('not-formed', `nodes of "${cluster_name}" run, but have formed no cluster`, { evidence, remedy })];
  }
  const [other] = other_clusters ?? [];
  const seen =
    other === undefined
      ? 'no other cluster answers there either'
      : `the clusters that answer there: ${other_clusters?.join(', ')}`;
  return [
    down('no-such-cluster', `no member of a cluster "${cluster_name}" answers at ${servers}`, {
      evidence: [
        other_clusters === null
          ? 'other clusters cannot be seen: this client may not publish to $SRV.INFO.quorate'
          : seen,
      ],
      remedy: [
        ...(other === undefined ? [] : [`if one of those is meant: quoratectl doctor --cluster-name ${other}`]),
        'start the nodes; if they run, see that they use these NATS servers, this account and this --cluster-name',
        'if a node ends or waits: its last log line says why, and so does doctor with its --data-dir',
      ],
    }),
  ];
};

const permissionFor = (denied: readonly string[]) => ({
  evidence: denied.map((action) => `it may not ${action}`),
  remedy: [
    "allow that in the NATS user's permissions (docs/access.md), or give the --inbox-prefix that the user may " +
      'subscribe to',
  ],
});

/** Denials that look meant: of all writes and no read, as for the `reader` of docs/access.md, or of nothing needed. */
export function restrictionOf({ probes = [] }: ClusterView): readonly string[] {
  const denied = probes.filter(({ is_denied }) => is_denied);
  if (denied.length === 0) return [];
  const text = `NATS denies this client ${listed(denied.map(({ subject }) => subject))}`;
  if (probes.every(({ is_write, is_denied }) => is_write === is_denied)) return [`${text}: it may only read`];
  return denied.some(({ is_needed }) => is_needed) ? [] : [text];
}

const callerDenied: Rule = (view) => {
  const probes = restrictionOf(view).length > 0 ? [] : (view.probes ?? []).filter(({ is_denied }) => is_denied);
  const denied = [...view.denied, ...probes.map(({ subject }) => `publish to ${subject}`)];
  return denied.length === 0
    ? []
    : [warning('missing-permission', 'NATS denies this client a request', permissionFor(denied))];
};

const loginFailed: Rule = ({ login_failure }) =>
  login_failure === ''
    ? []
    : [
        warning('login-failed', 'the login failed, so not all was examined', {
          evidence: [login_failure],
          remedy: ['check --user and --password, or --auth-jwt-token; for a lost root password see docs/access.md'],
        }),
      ];

/** A member that gives no status is judged by whether the leader hears it. */
const muteNodes: Rule = (view) => {
  const { unresponsive, members, answers } = view;
  const refused = refusedByNats(view).flatMap((finding) => finding.members);
  const known = [...namesOf(members), ...answers.map(({ status }) => status.name), ...refused];
  // Without the member list, such a node may be a member that is too busy to answer.
  const cure = members.length > 0 ? 'stop it if it is not meant to be a member' : `if it is busy: ${OVERLOADED}`;
  return unresponsive
    .filter(({ name }) => !known.includes(name))
    .map(({ name, reason }) =>
      warning('mute-node', `${name} runs under this cluster's name, but gives no status`, {
        members: [name],
        evidence: [reason],
        remedy: [`read the log of ${name}; ${cure}`],
      }),
    );
};

const strangers: Rule = ({ strangers: others, own }) =>
  others.map(({ cluster_id, status: { name } }) =>
    warning('foreign-node', `${name} belongs to another cluster of the same name`, {
      members: [name],
      evidence: [`its cluster is ${hex16(cluster_id)}, that of the others ${hex16(own[0]?.cluster_id ?? 0n)}`],
      remedy: [
        `find out which of the two clusters has the right data, which may be that of ${name}. Stop the nodes of the ` +
          'other, or give it another --cluster-name (docs/disaster-recovery.md)',
      ],
    }),
  );

/** On one machine a single server is no further risk. */
const oneServer: Rule = ({ nats, voters, own }) =>
  nats.is_clustered || nats.is_local || voters.length < 2 || own.some(({ status }) => status.own_nats)
    ? []
    : [
        warning('one-nats-server', 'the cluster depends on one NATS server', {
          evidence: [`${voters.length} members stop serving when that server is down`],
          remedy: ['run three NATS servers as a cluster, and give all of them to the nodes with --servers'],
        }),
      ];

const openToAll: Rule = ({ nats, reports, servers }) => {
  if (reports.length === 0) return [];
  const openNats = nats.is_open && !nats.is_local ? [`NATS at ${servers} asks for no credentials`] : [];
  if (reports.some(({ report }) => report.auth_enabled)) {
    return openNats.map((line) =>
      warning('open-to-everybody', "anybody on the network can read users' passwords, tokens and answers", {
        evidence: [line],
        remedy: ['give NATS users and permissions (docs/access.md), then change the passwords'],
      }),
    );
  }
  const evidence = [
    ...openNats,
    ...reports.flatMap(({ name, report }) =>
      report.open_listeners.map((url) => `${name} listens at ${url} for any client`),
    ),
  ];
  const remedy = [
    'give NATS users; give the etcd API --client-cert-auth, or add users and run quoratectl auth enable ' +
      '(docs/access.md)',
  ];
  return evidence.length === 0
    ? []
    : [warning('open-to-everybody', 'anybody on the network can read and write all keys', { evidence, remedy })];
};

const certificates: Rule = ({ reports }) =>
  reports.flatMap(({ name, report }) =>
    report.certificates
      .filter(({ left_ms }) => left_ms < CERTIFICATE_WARNING_MS)
      .map(({ flag, file, left_ms }) =>
        warning(
          'certificate-ends',
          `a certificate of ${name} ` +
            `${left_ms < 0 ? `ended ${durationText(-left_ms)} ago` : `ends in ${durationText(left_ms)}`}`,
          {
            members: [name],
            evidence: [`--${flag} ${file}`],
            remedy: [`renew that file, and send ${name} SIGHUP`],
          },
        ),
      ),
  );

export const accessRules: readonly Rule[] = [
  callerDenied,
  loginFailed,
  muteNodes,
  strangers,
  oneServer,
  openToAll,
  certificates,
];

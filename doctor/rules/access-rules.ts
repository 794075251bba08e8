/** Rules about access to the cluster: NATS, the cluster's name, permissions, exposure to others, and certificates. */
import { isWarningDue } from '../../common/auth/expiry.js';
import { hex16 } from '../../common/base/bytes.js';
import { listed } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { refusedByNats, refusedPeer } from './cause-rules.js';
import { type ClusterView, down, isCallersTrouble, namesOf, type Rule, serversInUse, warning } from './cluster-view.js';
import { DIAGNOSE_NODE, LONGER_TIMEOUTS, noConnection, OVERLOADED } from './connection-rules.js';
import { stoppedNode, waitingNode } from './node-rules.js';

/** The rule for when no member has responded, so the other rules have no data. It always returns a finding. */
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
    const what = 'No member returned its status, so nothing else was checked.';
    return denied.length > 0
      ? callerDenied(view)
      : warning('mute-node', what, { remedy: [LONGER_TIMEOUTS, OVERLOADED] });
  }
  if (denied.length > 0)
    return down('missing-permission', 'NATS permissions keep this client from the members.', permissionFor(denied));
  return unresponsive.length > 0 || view.has_silent_subscribers ? muteCluster(view) : noCluster(view);
};

const muteCluster: Rule = ({ unresponsive, cluster_name }) =>
  down('mute-node', 'Members are connected to NATS, but none responds.', {
    members: namesOf(unresponsive),
    evidence:
      unresponsive.length > 0
        ? unresponsive.map(({ name, reason }) => `${name}: ${reason}`)
        : [`NATS delivers requests for "${cluster_name}", but no response arrives.`],
    remedy: [
      'Check whether their processes are paused, swapping or short of CPU. Resume or restart them.',
      OVERLOADED,
      "Check their logs for subjects that NATS denies them, such as this client's inbox.",
      DIAGNOSE_NODE,
      LONGER_TIMEOUTS,
    ],
  });

const noCluster: Rule = ({ has_waiting_nodes, has_foreign_subscriber, cluster_name, servers, other_clusters }) => {
  if (has_waiting_nodes) {
    const remedy = [
      'Start every node in --initial-members, each with the same list and the same peer key.',
      DIAGNOSE_NODE,
      'If they were members before, check that each has its old --data-dir, and that its volume is mounted.',
      'Check that every NATS server has their account, and allows their subscriptions (docs/access.md).',
    ];
    const evidence = ['They are waiting for each other, and none responds as a member.'];
    return down('not-formed', 'Nodes are running, but have not formed a cluster.', { evidence, remedy });
  }
  const [other] = other_clusters ?? [];
  const seen = `Other clusters found there: ${other_clusters?.join(', ') || 'none'}.`;
  const unseen = 'Other clusters cannot be listed: this client may not publish to $SRV.INFO.quorate.';
  const hidden = 'NATS does not report "no responders" here, so the nodes may be stopped, paused or still waiting.';
  return down('no-such-cluster', `No member of "${cluster_name}" responds at ${servers}.`, {
    evidence: [other_clusters === null ? unseen : seen, ...(has_foreign_subscriber ? [hidden] : [])],
    remedy: [
      ...(other === undefined ? [] : [`If you meant another one, run \`quoratectl doctor --cluster-name ${other}\`.`]),
      'Start the nodes.',
      'If they are running, check that they use these NATS servers, this account and this --cluster-name.',
      DIAGNOSE_NODE,
    ],
  });
};

const permissionFor = (denied: readonly string[]) => ({
  evidence: denied.map((action) => `This client may not ${action}.`),
  remedy: [
    "Allow that in the NATS user's permissions (docs/access.md).",
    'If the subject is an inbox, you can instead pass an --inbox-prefix that the user may subscribe to.',
  ],
});

/** Describes denials that look intended: all writes but no read (the `reader` of docs/access.md), or nothing needed. */
export function restrictionOf({ probes = [] }: ClusterView): readonly string[] {
  const denied = probes.filter(({ is_denied }) => is_denied);
  if (denied.length === 0) return [];
  const text = `NATS denies this client ${listed(denied.map(({ subject }) => subject))}`;
  if (probes.every(({ is_write, is_denied }) => is_write === is_denied)) return [`${text}: it is read-only`];
  return denied.some(({ is_needed }) => is_needed) ? [] : [text];
}

const callerDenied: Rule = (view) => {
  const probes = restrictionOf(view).length > 0 ? [] : (view.probes ?? []).filter(({ is_denied }) => is_denied);
  const denied = [...view.denied, ...probes.map(({ subject }) => `publish to ${subject}`)];
  return denied.length === 0
    ? []
    : warning('missing-permission', "NATS denies some of this client's requests.", permissionFor(denied));
};

const oneResponse: Rule = ({ one_response_subjects = [] }) =>
  one_response_subjects.length === 0
    ? []
    : warning('one-response', 'NATS passes on only one response per request, so watches and large reads fail.', {
        evidence: [`This client got only the first of several responses on ${listed(one_response_subjects)}.`],
        remedy: [
          'If this account imports the cluster, set `response_type: stream` on the service export, and reload NATS.',
          "If the nodes' NATS user has `allow_responses`, let it publish to the clients' inboxes instead.",
        ],
      });

const loginFailed: Rule = ({ login_failure, local }) => {
  if (login_failure === '') return [];
  const remedy = [
    'Check --user and --password, or --auth-jwt-token.',
    ...(local === undefined ? [] : [`If you gave none of these, check the peer key and the clock of ${local.name}.`]),
    'If the root password is lost, see docs/access.md.',
  ];
  return warning('login-failed', 'Login failed, so some checks were skipped.', { evidence: [login_failure], remedy });
};

/** Warns of non-members that return no status. A member without a status is judged by its contact with the leader. */
const muteNodes: Rule = (view) => {
  const { unresponsive, members, answers } = view;
  const refused = refusedByNats(view).flatMap((finding) => finding.members);
  const known = [...namesOf(members), ...answers.map(({ status }) => status.name), ...refused];
  // Without the member list, such a node may be a member that is too busy to answer.
  const cure = members.length > 0 ? 'If it should not be a member, stop it.' : OVERLOADED;
  return unresponsive
    .filter(({ name }) => !known.includes(name))
    .flatMap(({ name, reason }) =>
      warning('mute-node', `${name} uses this cluster's name, but returns no status.`, {
        members: [name],
        evidence: [reason],
        remedy: [`Read the log of ${name}.`, cure],
      }),
    );
};

const strangers: Rule = ({ strangers: others, own }) =>
  others.flatMap(({ cluster_id, status: { name } }) =>
    warning('foreign-node', `${name} belongs to another cluster with the same name.`, {
      members: [name],
      evidence: [`Its cluster ID is ${hex16(cluster_id)}. The others have ${hex16(own[0]?.cluster_id ?? 0n)}.`],
      remedy: [
        `Find out which of the two clusters has the right data. It may be the one with ${name}.`,
        "Stop the other cluster's nodes, or give them another --cluster-name (docs/disaster-recovery.md).",
      ],
    }),
  );

/** No warning if NATS runs on this machine, where a single server adds no risk. */
const oneServer: Rule = (view) => {
  const { nats, voters, own } = view;
  if (nats.is_clustered || nats.is_local || voters.length < 2 || own.some(({ status }) => status.own_nats)) return [];
  if (serversInUse(view) > 1 || own.length < view.quorum) return [];
  return warning('one-nats-server', 'The cluster depends on a single NATS server.', {
    evidence: ['A majority of the voters is unavailable whenever that server is down.'],
    remedy: ['Run three NATS servers as a cluster.', "List all of them in each node's --servers."],
  });
};

const openToAll: Rule = ({ answers, nats, reports, servers }) => {
  if (reports.length === 0) return [];
  const openNats = nats.is_open && !nats.is_local ? [`NATS at ${servers} requires no credentials.`] : [];
  if (reports.some(({ report }) => report.auth_enabled)) {
    // A node's own server keeps its clients apart.
    if (answers.some(({ status }) => status.own_nats)) return [];
    return openNats.flatMap((line) =>
      warning('open-to-everybody', 'Anyone on the network can read passwords, tokens and responses.', {
        evidence: [line],
        remedy: ['Set up NATS users and permissions (docs/access.md).', "Then change the users' passwords."],
      }),
    );
  }
  const evidence = [
    ...openNats,
    ...reports.flatMap(({ name, report }) =>
      report.open_listeners.map((url) => `${name} accepts any client at ${url}.`),
    ),
  ];
  const remedy = [
    'Set up NATS users (docs/access.md).',
    'Protect the etcd API with --client-cert-auth, or add users and run `quoratectl auth enable`.',
  ];
  return evidence.length === 0
    ? []
    : warning('open-to-everybody', 'Anyone on the network can read and write all keys.', { evidence, remedy });
};

const certificates: Rule = ({ reports }) =>
  reports.flatMap(({ name, report }) =>
    report.certificates
      .filter(({ left_ms, lifetime_ms }) => isWarningDue(left_ms, lifetime_ms || Infinity))
      .flatMap(({ flag, file, left_ms }) => {
        const when = left_ms < 0 ? `expired ${durationText(-left_ms)} ago` : `expires in ${durationText(left_ms)}`;
        return warning('certificate-ends', `A certificate of ${name} ${when}.`, {
          members: [name],
          evidence: [`--${flag} ${file}`],
          remedy: ['Renew that file. If it came from quorate init, follow docs/operating.md#certificates.'],
        });
      }),
  );

export const accessRules: readonly Rule[] = [
  callerDenied,
  oneResponse,
  loginFailed,
  muteNodes,
  strangers,
  oneServer,
  openToAll,
  certificates,
];

/** Rules about the NATS between clients and members: its servers, routes and streams, and the members' logins. */
import { isRefusal, type LoginTrial } from '../../common/operations/status.js';
import { DANGER, note, type Rule, serversInUse, warning } from './cluster-view.js';
import type { Examination } from './examination.js';

const CHECK_ROUTES = ["Read that server's log.", 'Check its routes, its route password, its accounts and the network.'];

const cutOffServers: Rule = ({ cut_off_servers = [] }) =>
  cut_off_servers.flatMap((server) =>
    warning('cut-off-server', `The NATS server ${server} is cut off from the cluster.`, {
      evidence: ['Requests that succeed through another server reach no member through this one.'],
      remedy: CHECK_ROUTES,
    }),
  );

/** With no other server to compare it with, this is only a suspicion. */
const serverWithoutRoutes: Rule = (view) => {
  const { server_without_routes, server_with_unknown_routes, is_serving, own, local } = view;
  const hasOwnNats = local?.has_own_nats === true || own.some(({ status }) => status.own_nats);
  const mayMissMembers = own.length === 0 || own.length < view.voters.length;
  const isSuspect = mayMissMembers && !hasOwnNats && serversInUse(view) <= 1;
  const server = server_without_routes ?? (isSuspect ? server_with_unknown_routes : undefined);
  if (server === undefined || is_serving) return [];
  const has = server === server_without_routes ? 'has' : 'may have';
  return warning('cut-off-server', `The NATS server ${server} ${has} no route to another server.`, {
    evidence: ['It is part of a NATS cluster, so the members may be reachable through the other servers.'],
    remedy: ['Run doctor with all NATS servers in --servers.', ...CHECK_ROUTES],
  });
};

const overlappingStreams: Rule = ({ streams = [], cluster_name }) =>
  streams.flatMap((stream) =>
    warning('overlapping-stream', `The JetStream stream ${stream} stores the cluster's requests.`, {
      evidence: [
        'It keeps their values, passwords and tokens.',
        'Plain NATS clients mistake its acknowledgement for the response.',
        'NATS no longer reports "no responders" on its subjects, so clients notice a lost member later.',
      ],
      remedy: [`Limit the stream's subjects to ${cluster_name}.events.>`, `${DANGER} Purge the requests from it.`],
    }),
  );

const disconnectedEtcdApis: Rule = ({ reports }) =>
  reports
    .filter(({ report }) => report.etcd_api_trouble !== '')
    .flatMap(({ name, report }) =>
      warning('etcd-api-disconnected', `The etcd API of ${name} cannot use NATS.`, {
        members: [name],
        evidence: [report.etcd_api_trouble],
        remedy: ["Read the NATS server's log.", "Check its connection limit, and the nodes' permissions."],
      }),
    );

/** All of the member's trial logins timed out although it is connected to NATS, so it was probably busy. */
const wasBusy = (member: string, logins: NonNullable<Examination['logins']>): boolean =>
  logins.every((trial) => trial.member !== member || trial.reason === 'no answer in time');

/** A server may just be far from one member. So it counts as dead only if doctor or all members that list it fail. */
const deadServers: Rule = ({ logins = [], dead_servers = [] }) =>
  [...new Set([...dead_servers, ...logins.map(({ server }) => server)])].flatMap((server) => {
    const trials = logins.filter((trial) => trial.server === server);
    const missed = trials.filter(({ member, outcome }) => outcome === 'unreachable' && !wasBusy(member, logins));
    const evidence = missed.map(({ member, reason }) => `${member}: ${reason}`).sort();
    if (dead_servers.includes(server)) evidence.push('doctor cannot connect to it.');
    else if (missed.length < trials.length) return [];
    return warning('dead-nats-server', `The NATS server ${server} is listed, but does not respond.`, {
      evidence,
      remedy: ['Start it, or check the network.', 'If it is gone for good, remove it from --servers everywhere.'],
    });
  });

/** A start script may write the secrets at each start, and delete them afterwards. The node keeps what it has read. */
const isFileGone = ({ server, reason }: LoginTrial): boolean =>
  server === '' && reason.split('\n').every((problem) => problem.includes('ENOENT'));

const refusedLogins: Rule = ({ logins = [], reports }) =>
  reports.flatMap(({ name }) => {
    const refused = logins.filter((trial) => trial.member === name && isRefusal(trial));
    if (refused.length === 0) return [];
    const finding = refused.every(isFileGone) ? note : warning;
    return finding('cannot-reconnect', `${name} could not connect to NATS again with its current files.`, {
      members: [name],
      evidence: refused.flatMap(({ server, reason }) => (server === '' ? reason.split('\n') : `${server}: ${reason}`)),
      remedy: [
        "If you are changing the nodes' password, update all nodes, and then reload NATS.",
        `Otherwise, correct the settings, password or certificate of ${name} before it or NATS restarts.`,
      ],
    });
  });

export const natsRules: readonly Rule[] = [
  refusedLogins,
  deadServers,
  cutOffServers,
  serverWithoutRoutes,
  overlappingStreams,
  disconnectedEtcdApis,
];

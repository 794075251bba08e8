/** Rules about the NATS between clients and members: lost routes, JetStream streams, and the etcd API's connection. */
import { type Rule, warning } from './cluster-view.js';

const CHECK_ROUTES = "read that server's log, and check its routes, its route password and the network";

const cutOffServers: Rule = ({ cut_off_servers = [] }) =>
  cut_off_servers.map((server) =>
    warning('cut-off-server', `the NATS server ${server} is cut off from the cluster`, {
      evidence: ['it reports "no responders" for requests that a member answers at another server'],
      remedy: [CHECK_ROUTES],
    }),
  );

/** With no other server to compare it with, this is only a suspicion. */
const serverWithoutRoutes: Rule = ({ server_without_routes: server, is_serving }) =>
  server !== undefined && !is_serving
    ? [
        warning('cut-off-server', `the NATS server ${server} has no route to another server`, {
          evidence: ['it is configured for a NATS cluster, so the members may be serving at the other servers'],
          remedy: ['run doctor with all NATS servers in --servers', CHECK_ROUTES],
        }),
      ]
    : [];

const overlappingStreams: Rule = ({ streams = [], cluster_name }) =>
  streams.map((stream) =>
    warning('overlapping-stream', `the JetStream stream ${stream} stores the cluster's requests`, {
      evidence: [
        'it keeps their values, passwords and tokens',
        'plain NATS clients take its acknowledgement for the answer',
        'NATS no longer reports "no responders" on its subjects, so clients notice a lost member later',
      ],
      remedy: [`limit the subjects of the stream to ${cluster_name}.events.>, and purge the requests from it`],
    }),
  );

const disconnectedEtcdApis: Rule = ({ reports }) =>
  reports
    .filter(({ report }) => report.etcd_api_trouble !== '')
    .map(({ name, report }) =>
      warning('etcd-api-disconnected', `the etcd API of ${name} cannot use NATS`, {
        members: [name],
        evidence: [report.etcd_api_trouble],
        remedy: ["read the NATS server's log, and check its limit of connections and the permissions of the nodes"],
      }),
    );

export const natsRules: readonly Rule[] = [
  cutOffServers,
  serverWithoutRoutes,
  overlappingStreams,
  disconnectedEtcdApis,
];

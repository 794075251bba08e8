/** The rule for a caller that has no connection to NATS. The reason decides the remedy. */
import { down, type Rule } from './cluster-view.js';

export const LONGER_TIMEOUTS =
  'over a slow link, or on a busy machine: give a longer --dial-timeout and --command-timeout';

export const OVERLOADED = 'quoratectl top --command-timeout 30s, which shows whether a client overloads the cluster';

/** The first row that fits counts. The texts are those of transport/nats/errors.ts, of OpenSSL and of NATS. */
const REFUSALS: readonly (readonly [reason: RegExp, what: string, remedy: string])[] = [
  [
    /its certificate: .*(expired|revoked)/,
    'has a certificate that has ended',
    "renew the NATS server's certificate, or that of its authority, and reload NATS; nodes that are connected go on " +
      "until they dial again. If neither has ended, this machine's clock is wrong",
  ],
  [
    /its certificate: .*not yet valid/,
    'has a certificate that is not valid yet',
    'compare the clock of this machine with that of the one that issued it',
  ],
  [
    /its certificate: /,
    'has a certificate for another name',
    'give --servers a name that the certificate has, or give the NATS server a certificate for this name',
  ],
  [/not signed by an authority/, 'has a certificate that is not trusted here', "give its authority's with --cacert"],
  [/the server has none/, 'has no TLS', 'give the NATS server a certificate, or use nats:// without TLS files'],
  [/TLS: .*expired/, "refuses this client's certificate, which has ended", 'renew the file of --cert'],
  [
    /TLS: /,
    'refuses the TLS handshake',
    'give --cert and --key of an authority that the NATS server trusts, and renew them if they have ended',
  ],
  [/(authentication|account).expired/i, 'says that the credentials have expired', "renew the user's or account's JWT"],
  [
    /maximum .*exceeded|too many connections/i,
    'is at one of its limits',
    'raise that limit (such as max_connections) and reload NATS, or stop the clients that use it up',
  ],
];

const CREDENTIALS =
  'give the credentials (--nats-user, --nats-creds, --nats-token, --nats-nkey) or TLS files (--cacert, --cert, ' +
  '--key) that it asks for';

export const noConnection: Rule = ({ no_connection, servers, local }) => {
  if (no_connection === null) return [];
  const { reason, is_refused } = no_connection;
  const evidence = [reason];
  const known = REFUSALS.find(([pattern]) => pattern.test(reason));
  if (is_refused || known !== undefined) {
    const [, what = 'refuses this client', remedy = CREDENTIALS] = known ?? [];
    return [down('nats-refuses', `NATS at ${servers} ${what}`, { evidence, remedy: [remedy] })];
  }
  // A node's own server ends with it.
  if (local?.has_own_nats && !local.is_running) return [];
  const remedy = [
    ...(/ENOTFOUND|EAI_AGAIN/.test(reason) ? ['the host name does not resolve: see to its spelling, and to DNS'] : []),
    local?.has_own_nats
      ? `${local.name} runs, and restarts its server by itself: ask again, and see that it is not paused`
      : 'start a NATS server there, or name the right ones with --servers',
    ...(local === undefined ? ['for a node with a server of its own: start the node, and give --data-dir'] : []),
    ...(/no answer|silent/.test(reason)
      ? ['if the server runs: see that it is not paused, and that no firewall is in the way', LONGER_TIMEOUTS]
      : []),
  ];
  return [down('nats-unreachable', `no NATS server answers at ${servers}`, { evidence, remedy })];
};

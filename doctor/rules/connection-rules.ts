/** The rule for a caller that has no connection to NATS. The reason decides the remedy. */
import { down, type Rule } from './cluster-view.js';

export const LONGER_TIMEOUTS = 'On a slow network or a busy machine, raise --dial-timeout and --command-timeout.';
export const OVERLOADED = 'Run `quoratectl top --command-timeout 30s` to see whether a client overloads the cluster.';
export const DIAGNOSE_NODE = 'If a node exits or hangs, run `quoratectl doctor --data-dir DIR` on its machine.';

const CHECK_CALLOUT = 'If NATS uses an auth callout, check that its service responds.';
const CHECK_CLOCK = "If its dates are right, correct this machine's clock.";

/** The first matching row is used. The patterns match errors of transport/nats/errors.ts, OpenSSL and NATS. */
const REFUSALS: readonly (readonly [reason: RegExp, what: string, ...remedy: string[]])[] = [
  [
    /its certificate: .*(expired|revoked)/,
    'has an expired or revoked certificate',
    "Renew the NATS server's certificate, or its CA's, and reload NATS. Connected nodes work until they reconnect.",
    CHECK_CLOCK,
  ],
  [/its certificate: .*not yet valid/, 'has a certificate that is not valid yet', CHECK_CLOCK],
  [
    /its certificate: /,
    'has a certificate for another host name',
    'Use a name from the certificate in --servers, or give the NATS server a certificate for this name.',
  ],
  [/not signed by an authority/, 'has an untrusted certificate', "Pass its CA's certificate with --cacert."],
  [/the server has none/, 'does not use TLS', 'Give the NATS server a certificate, or use nats:// without TLS files.'],
  [/TLS: .*expired/, "rejects this client's certificate as expired", 'Renew the certificate in --cert.'],
  [/TLS: /, 'rejects the TLS handshake', 'Pass a valid --cert and --key from a CA that the NATS server trusts.'],
  [/(authentication|account).expired/i, 'rejects the credentials as expired', "Renew the user's or account's JWT."],
  [
    /maximum .*exceeded|too many connections/i,
    'has reached one of its limits',
    'Raise that limit (such as max_connections) and reload NATS, or find out which clients use it up.',
  ],
];

const CREDENTIALS = [
  'Pass the credentials that it requires: --nats-user, --nats-creds, --nats-token or --nats-nkey.',
  'If it requires TLS, pass --cacert, --cert and --key.',
];
const ON_NODE = "On a node's machine, pass its --data-dir, so that doctor uses the node's credentials.";
const NODES_CREDENTIALS = "Without these flags, doctor uses the credentials in the node's --config-file. Check them.";

export const noConnection: Rule = ({ no_connection, servers, local }) => {
  if (no_connection === null) return [];
  const { reason, is_refused } = no_connection;
  const evidence = [reason];
  const known = REFUSALS.find(([pattern]) => pattern.test(reason));
  if (is_refused || known !== undefined) {
    const ofNode = local === undefined ? ON_NODE : NODES_CREDENTIALS;
    const [, what, ...remedy] = known ?? [null, 'rejects this client', ...CREDENTIALS, ofNode];
    return down('nats-refuses', `NATS at ${servers} ${what}.`, { evidence, remedy });
  }
  // An embedded NATS server stops with its node, so the stopped node is the problem.
  if (local?.has_own_nats && !local.is_running) return [];
  const remedy = [
    ...(/ENOTFOUND|EAI_AGAIN/.test(reason) ? ['The host name does not resolve. Check its spelling and your DNS.'] : []),
    local?.has_own_nats
      ? `${local.name} restarts its NATS server automatically. Check that it is not paused, and try again.`
      : 'Start a NATS server there, or correct --servers. `quorate up` starts a local cluster.',
    ...(local === undefined ? ['If the node runs its own NATS server, start the node and pass --data-dir.'] : []),
    ...(/no answer/.test(reason)
      ? ['If the server is running, check that it is not paused or behind a firewall.', CHECK_CALLOUT, LONGER_TIMEOUTS]
      : []),
  ];
  return down('nats-unreachable', `No NATS server responds at ${servers}.`, { evidence, remedy });
};

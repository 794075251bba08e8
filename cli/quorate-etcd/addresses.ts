/** Gives the URLs and TLS flags etcd's defaults, and adapts values that etcd accepts but `quorate serve` rejects. */
import { hostname } from 'node:os';
import { CLIENT_CHECK_FLAGS, origin } from '../../server/options/etcd-api-options.js';
import { hasTls } from '../../server/listening/listen.js';
import { ConfigError } from '../../server/config/config.js';
import { bare, readTruth } from '../../server/config/spellings.js';
import { isOn } from './settings.js';
import type { Draft } from './types.js';

const WILDCARD = /(?<=^https?:\/\/)(0\.0\.0\.0|\[::\]|)(?=:)/i;
const NO_EXPIRY = 'generated peer certificates never expire';
const SHARE_KEY = 'give all members the same QUORATE_PEER_KEY_FILE';

const urlsIn = (text = ''): string[] =>
  bare(text)
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');

const joined = (urls: readonly string[]): string => [...new Set(urls)].join();
const hasFreePort = (url: string): boolean => /^https?:.*:0\/?$/i.test(url);

/** For localhost, Go listens on IPv4, where Node.js may choose IPv6. For Go, an empty host means every address. */
const asGoListens = (url: string): string =>
  url.replace(/^(https?:\/\/)localhost:/i, '$1127.0.0.1:').replace(/^(https?:\/\/):/i, '$10.0.0.0:');

export function settleClients(draft: Draft): void {
  const { flags } = draft;
  const listened = urlsIn(flags['listen-client-urls'] ?? 'http://localhost:2379');
  const http = urlsIn(flags['listen-client-http-urls']).map(asGoListens);
  const metrics = urlsIn(flags['listen-metrics-urls']);
  flags['listen-client-urls'] = joined(listened.map(asGoListens));
  const isApart = (url: string): boolean => hasFreePort(url) || !listened.map(asGoListens).includes(url);
  if (http.length > 0) flags['listen-client-http-urls'] = joined(http.filter(isApart));
  if (metrics.length > 0) flags['listen-metrics-urls'] = joined(metrics.map(asGoListens));

  // Only the node learns which port it gets for 0, and it then advertises that.
  const isLeftToNode = listened.some(hasFreePort) && !listened.some((url) => WILDCARD.test(url));
  const advertised = urlsIn(flags['advertise-client-urls'] ?? (isLeftToNode ? '' : listened.join()));
  const host = reachableHost(draft);
  if (advertised.length > 0)
    flags['advertise-client-urls'] = joined(advertised.map((url) => url.replace(WILDCARD, host)));

  if (![...listened, ...http, ...metrics].some(hasTls)) {
    const certificate = /^tls/i.test(flags['listen-nats-urls'] ?? '') ? [] : ['cert-file', 'key-file', 'auto-tls'];
    refuseUnenforced(draft, givenAmong(draft, CLIENT_CHECK_FLAGS), 'no client URL has TLS', 'use an https:// URL');
    drop(draft, [...certificate, 'trusted-ca-file', ...CLIENT_CHECK_FLAGS], 'no client URL has TLS');
  }
  if (flags['auto-tls'] !== 'true') drop(draft, ['self-signed-cert-validity'], `it is for --auto-tls: ${NO_EXPIRY}`);
}

/** [safety] Many files repeat etcd's default, `*`, which would let every web site write. */
export function settleOrigins({ flags, notes }: Draft): void {
  const given = urlsIn(flags['cors']);
  const ignored = given.filter((each) => origin.read(each) === undefined);
  if (ignored.length === 0) return;
  flags['cors'] = joined(given.filter((each) => !ignored.includes(each)));
  notes.push(['warn', 'ignoring invalid items in --cors', { ignored, because: `each must be ${origin.takes}` }]);
}

/** No client can dial 0.0.0.0. The host at which peers reach this member is the best guess. */
function reachableHost({ flags }: Draft): string {
  const url = urlsIn(flags['initial-advertise-peer-urls']).find((each) => URL.canParse(each) && !WILDCARD.test(each));
  const host = url === undefined ? '' : new URL(url).hostname;
  return host === '' || host === 'localhost' ? hostname() : host;
}

const PEER_TLS = ['peer-cert-file', 'peer-cert-key-file', 'peer-trusted-ca-file'];

export function settlePeers(draft: Draft): void {
  const { etcd, flags } = draft;
  const wantsCertificates = isOn(etcd, 'peer-client-cert-auth');
  // A shared peer key keeps strangers out as well as certificates do.
  const checks = wantsCertificates && flags['peer-key-file'] === undefined ? ['peer-client-cert-auth'] : [];
  if (flags['servers'] !== undefined) {
    const because = 'members talk through the NATS servers of QUORATE_SERVERS';
    refuseUnenforced(draft, checks, because, SHARE_KEY);
    return drop(draft, ['listen-peer-urls', ...PEER_TLS], because);
  }
  const listened = urlsIn(flags['listen-peer-urls'] ?? 'http://localhost:2380');
  flags['listen-peer-urls'] = joined(listened.map(asGoListens));
  if (flags['peer-key-file'] === undefined) flags['auto-peer-key'] ??= 'true';
  if (flags['initial-cluster'] === undefined && !listened.some((url) => WILDCARD.test(url) || hasFreePort(url))) {
    flags['initial-advertise-peer-urls'] ??= joined(listened);
  }
  if (!listened.some(hasTls)) {
    const because = 'no peer URL begins with https://';
    refuseUnenforced(draft, checks, because, `use one, or ${SHARE_KEY}`);
    drop(draft, PEER_TLS, because);
  } else if (wantsCertificates && flags['peer-trusted-ca-file'] === undefined) {
    throw new ConfigError('--peer-client-cert-auth needs --peer-trusted-ca-file, --peer-cert-file and --peer-key-file');
  } else settlePeerCertificates(draft);
}

/** Says where https:// between members means something else than in etcd. */
function settlePeerCertificates({ etcd, flags, notes }: Draft): void {
  const certificate = flags['peer-cert-file'];
  if (certificate === undefined) {
    if (!isOn(etcd, 'peer-auto-tls') && flags['peer-key-file'] === undefined) {
      throw new ConfigError(`an https:// peer URL needs --peer-cert-file or --peer-auto-tls. Or ${SHARE_KEY}`);
    }
    if (etcd.has('self-signed-cert-validity')) notes.push(['warn', NO_EXPIRY, {}]);
  } else if (flags['peer-trusted-ca-file'] === undefined) {
    // [safety] Without a CA file, the NATS server would accept every certificate of a public authority.
    flags['peer-trusted-ca-file'] = certificate;
    const advice = 'if the members have different certificates, give --peer-trusted-ca-file';
    notes.push(['warn', 'only the certificates in --peer-cert-file are trusted for peers', { do: advice }]);
  } else if (!['', 'experimental-'].some((prefix) => isOn(etcd, `${prefix}peer-skip-client-san-verification`))) {
    const advice = `use a CA that signs only members, or ${SHARE_KEY}`;
    notes.push(['warn', "peer certificates are not checked against the peer's source address", { do: advice }]);
  }
}

const givenAmong = ({ flags }: Draft, names: readonly string[]): readonly string[] =>
  names.filter((name) => flags[name] !== undefined && flags[name] !== 'false');

/** [safety] etcd only warns that it skips these `checks`, and then serves everybody. */
function refuseUnenforced({ flags }: Draft, checks: readonly string[], because: string, advice: string): void {
  if (checks.length === 0 || readTruth(flags['insecure-listen'] ?? '') === true) return;
  throw new ConfigError(
    `${checks.map(etcdName).join(' and ')} cannot be enforced, because ${because}: ${advice}. ` +
      'To serve without that check, set QUORATE_INSECURE_LISTEN=true',
  );
}

function drop(draft: Draft, names: readonly string[], because: string): void {
  const { flags, notes } = draft;
  const given = givenAmong(draft, names);
  if (given.length > 0) notes.push(['warn', 'ignoring flags', { flags: given.map(etcdName), because }]);
  // An empty flag also hides a QUORATE_ variable.
  for (const name of given) flags[name] = '';
}

const etcdName = (flag: string): string => `--${flag.replace('peer-cert-key', 'peer-key')}`;

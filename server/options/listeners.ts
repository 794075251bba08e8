/** The addresses and TLS settings of the etcd API, from its flags. Invalid flags are refused before it listens. */
import { hostname } from 'node:os';
import type { HttpSettings } from '../../transport/etcd-api/json/gateway.js';
import { ConfigError } from '../config/config.js';
import { hasTls, inListeningOrder, listenAddressOf, socketPathOf } from '../listening/listen.js';
import { tlsProtocol } from '../tls/protocol.js';
import { CLIENT_CHECK_FLAGS, type EtcdApiValues } from './etcd-api-options.js';
import { type ListenerTls, readTlsFiles } from '../tls/tls-files.js';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';

export interface EtcdApiListener {
  readonly url: string;
  readonly tls: ListenerTls | null;
  /** The common name of a client's certificate is its user. */
  readonly namesUser: boolean;
  /** The URL is one of `--listen-client-http-urls`: not advertised, and with only the access of the JSON API. */
  readonly isForHttp?: boolean;
  /** The URL is for HTTP while the JSON API is off, so it gives no access to the store. */
  readonly isPagesOnly?: boolean;
  /** Other machines reach the URL without a certificate, so it serves only while auth is enabled. */
  readonly needsUsers?: boolean;
}

const LISTEN_FLAGS = ['listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls'] as const;
const TLS_FLAGS = ['cert-file', 'key-file', 'trusted-ca-file', ...CLIENT_CHECK_FLAGS] as const;

export const listenUrls = (values: EtcdApiValues): readonly string[] =>
  LISTEN_FLAGS.flatMap((flag) => values[flag] ?? []);

export const listenPorts = (values: EtcdApiValues): readonly number[] =>
  listenUrls(values)
    .filter(isTcp)
    .map((url) => listenAddressOf(url).port);

export const listenFlag = (isForHttp = false): string => (isForHttp ? 'listen-client-http-urls' : 'listen-client-urls');

/** Null: the etcd API is off. Throws a ConfigError that says what would be right. */
export function etcdApiListeners(values: EtcdApiValues): readonly EtcdApiListener[] | null {
  const { 'listen-client-urls': urls = [], 'listen-client-http-urls': httpUrls = [] } = values;
  const tls = listenerTls(values);
  if (urls.length + httpUrls.length === 0) return null;
  const listenerAt = (url: string, isForHttp: boolean): EtcdApiListener => {
    const isSecure = hasTls(url);
    const isPagesOnly = isForHttp && !values['enable-grpc-gateway'];
    const needsProtection = !isPagesOnly && !isLocal(url) && !values['insecure-listen'];
    if (needsProtection && !isSecure) {
      throw new ConfigError(
        `--${listenFlag(isForHttp)}: ${url} has no TLS and is not a loopback address, so anyone who ` +
          `reaches it could read and write. Use https:// with --cert-file and --key-file, or ` +
          `http://127.0.0.1:${listenAddressOf(url).port}. On a trusted network, add --insecure-listen`,
      );
    }
    return {
      url,
      tls: isSecure ? tls : null,
      namesUser: isSecure && values['client-cert-auth'],
      ...(needsProtection && !tls?.clientCa && { needsUsers: true }),
      ...(isForHttp && { isForHttp, isPagesOnly }),
    };
  };
  return [...urls.map((url) => listenerAt(url, false)), ...httpUrls.map((url) => listenerAt(url, true))];
}

/** Whether the listener's flag names the same address twice: with TLS and without. */
export function hasTwin(one: EtcdApiListener, all: readonly EtcdApiListener[]): boolean {
  if (isTcp(one.url) && listenAddressOf(one.url).port === 0) return false;
  const addressOf = (url: string): string => socketPathOf(url) ?? JSON.stringify(listenAddressOf(url));
  return all.some(
    ({ url, isForHttp }) =>
      isForHttp === one.isForHttp && hasTls(url) !== hasTls(one.url) && addressOf(url) === addressOf(one.url),
  );
}

/** The listeners that get a socket, in order. An http and an https URL of one address share the TLS socket. */
export function socketsOf(all: readonly EtcdApiListener[]): readonly EtcdApiListener[] {
  const owners = all.filter((each) => each.tls !== null || !hasTwin(each, all));
  return inListeningOrder(owners, ({ url }) => url);
}

export function httpSettings(values: EtcdApiValues): HttpSettings {
  const urls = [...listenUrls(values), ...(values['advertise-client-urls'] ?? [])];
  const named = urls.filter(isTcp).map((url) => new URL(url).hostname);
  const listed = values['host-whitelist'];
  return {
    servesJson: values['enable-grpc-gateway'],
    ownHosts: [hostname().toLowerCase(), ...named],
    whitelist: listed?.includes('*') ? undefined : listed,
    origins: values.cors,
    streams_max: values['max-concurrent-streams'],
  };
}

/** This node's URLs in the member list; empty: no client can dial it. */
export function advertisedUrls(values: EtcdApiValues): readonly string[] {
  const given = values['advertise-client-urls'];
  const urls = given ?? values['listen-client-urls'] ?? [];
  // An address such as 0.0.0.0 can be listened on, but not dialled.
  const wrong = urls.find((url) => isTcp(url) && isUnspecified(new URL(url).hostname));
  if (wrong === undefined) return urls;
  if (given === undefined) {
    throw new ConfigError(
      `--advertise-client-urls is required, because clients cannot connect to ${wrong} of --listen-client-urls: ` +
        `set it to the URL they should use, such as ${withHost(wrong)}`,
    );
  }
  throw new ConfigError(
    `--advertise-client-urls: clients cannot connect to ${wrong}: use a URL such as ${withHost(wrong)}`,
  );
}

/** The URLs at which other machines get access without a certificate, even while auth is disabled. */
export const openToOthers = (listeners: readonly EtcdApiListener[]): readonly string[] =>
  listeners
    .filter(({ url, tls, isPagesOnly, needsUsers }) => !isPagesOnly && !needsUsers && !tls?.clientCa && !isLocal(url))
    .map(({ url }) => url);

/* ---- addresses ------------------------------------------------------------------------------------------------- */

const isTcp = (url: string): boolean => socketPathOf(url) === undefined;

const isLocal = (url: string): boolean => !isTcp(url) || isLoopback(new URL(url).hostname);

const withHost = (url: string): string => url.replace(/\/\/.*:/, '//HOST:');

/* ---- TLS ------------------------------------------------------------------------------------------------------- */

/**
 * As in etcd, the metrics URLs have the TLS of the client URLs. What a listener has read is used again, because a file
 * that is a pipe can be read only once.
 */
export const metricsTls = (values: EtcdApiValues, listeners: readonly EtcdApiListener[] | null): ListenerTls | null =>
  listeners?.find(({ tls }) => tls !== null)?.tls ?? listenerTls(values);

/** Reads the certificate of the URLs with TLS. Null: there is no such URL. Refuses flags that would have no effect. */
function listenerTls(values: EtcdApiValues): ListenerTls | null {
  const urls = values['listen-client-urls'] ?? [];
  const { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': caFile } = values;
  const secure = listenUrls(values).find(hasTls);
  if (secure === undefined) {
    const flag = TLS_FLAGS.find((each) => values[each]);
    if (flag === undefined) return null;
    const what = urls.length === 0 ? 'without --listen-client-urls' : `for ${urls.join(',')}`;
    throw new ConfigError(`--${flag} has no effect ${what}: use an https:// URL in --listen-client-urls`);
  }
  if (certFile === undefined || keyFile === undefined) {
    const missing = certFile === undefined ? '--cert-file' : '--key-file';
    const source = LISTEN_FLAGS.find((each) => values[each]?.includes(secure));
    throw new ConfigError(`--${source}: ${secure} needs --cert-file and --key-file: ${missing} is missing`);
  }
  const check = CLIENT_CHECK_FLAGS.find((each) => values[each]);
  if (check !== undefined && caFile === undefined) {
    throw new ConfigError(`--${check} needs --trusted-ca-file, the CA that signed the client certificates`);
  }
  const allowed = { commonNames: values['client-cert-allowed-cn'], hosts: values['client-cert-allowed-hostname'] };
  return readTlsFiles({
    certFile,
    keyFile,
    caFile,
    crlFile: values['client-crl-file'],
    protocol: tlsProtocol(values),
    allowed,
  });
}

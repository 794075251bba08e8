/** The flags of the etcd API, with etcd's names: listen addresses, advertised URLs, TLS, and who may use HTTP. */
import { limits } from '../../common/limits.js';
import { http2Limits } from '../../transport/http2/limits.js';
import type { Options, Values } from '../config/config.js';
import {
  anyText,
  clientUrl,
  host,
  type Kind,
  listOf,
  nodeUrl,
  path,
  wholeNumber,
  yesOrNo,
} from '../config/flag-types.js';
import { bare } from '../config/spellings.js';
import { tlsProtocolOptions } from '../tls/protocol.js';

const clientUrls = listOf(nodeUrl(clientUrl), limits.client_urls_max);
const gatewayUrls = listOf(clientUrl, limits.client_urls_max);

const hostOrAny: Kind<string> = {
  ...host,
  takes: `${host.takes}, or *`,
  read: (text) => (bare(text) === '*' ? '*' : host.read(text)),
};

export const origin: Kind<string> = {
  placeholder: 'origin',
  takes: 'an origin such as https://app.example:8443',
  read: (text) => {
    const url = bare(text);
    return /^https?:\/\/[^/?#@*]+\/?$/i.test(url) && URL.canParse(url) ? new URL(url).origin : undefined;
  },
};

/** The flags that check the certificates of clients. Each needs `--trusted-ca-file`. */
export const CLIENT_CHECK_FLAGS = [
  'client-cert-auth',
  'client-crl-file',
  'client-cert-allowed-cn',
  'client-cert-allowed-hostname',
] as const;

/** Who may use the etcd API, and how. These name no address, so all nodes that `quorate up` starts can share them. */
export const etcdApiAccessOptions = {
  'cert-file': { help: 'Server certificate for https:// client URLs', kind: path },
  'key-file': { help: 'Private key for --cert-file', kind: path },
  'trusted-ca-file': { help: 'Require client certificates signed by this CA', kind: path },
  'client-cert-auth': {
    help: 'Require a client certificate; on a node, its common name is the user',
    kind: yesOrNo,
    preset: false,
  },
  'client-crl-file': { help: 'Revocation list for client certificates', kind: path },
  'client-cert-allowed-cn': {
    help: 'Accept only client certificates with these common names',
    kind: listOf(anyText, 256, true),
  },
  'client-cert-allowed-hostname': {
    help: 'Accept only client certificates valid for one of these hosts',
    kind: listOf(anyText, 256, true),
  },
  ...tlsProtocolOptions,
  'insecure-listen': {
    help: 'Serve other machines without TLS or without authentication',
    kind: yesOrNo,
    preset: false,
  },
  'enable-grpc-gateway': { help: "Serve etcd's JSON API as well as gRPC", kind: yesOrNo, preset: true },
  'max-concurrent-streams': {
    help: 'Most open calls and streams per HTTP/2 connection',
    kind: wholeNumber(1, http2Limits.streams_max),
    preset: http2Limits.streams_max,
  },
  'host-whitelist': { help: 'Host headers to accept without TLS (default: any)', kind: listOf(hostOrAny, 256, true) },
  cors: { help: 'Web origins allowed to call the JSON API (default: none)', kind: listOf(origin, 256, true) },
} satisfies Options;

/** The flags of a node's etcd API. */
export const etcdApiOptions = {
  'listen-client-urls': { help: 'Where to serve the etcd API (default: off)', kind: clientUrls },
  'listen-client-http-urls': {
    help: 'Extra client URLs, not advertised; only pages such as /health if the JSON API is off',
    kind: clientUrls,
  },
  'advertise-client-urls': {
    help: 'Client URLs to publish in the member list (default: --listen-client-urls)',
    kind: clientUrls,
  },
  ...etcdApiAccessOptions,
} satisfies Options;

/** The flags of a gateway's etcd API. A gateway is not a member, so its URLs are not stored in the member list. */
export const gatewayApiOptions = {
  'listen-client-urls': { kind: gatewayUrls, help: 'Where to serve the etcd API (required)' },
  'advertise-client-urls': {
    kind: gatewayUrls,
    help: "URLs to show in the member list (default: the nodes' URLs, or else --listen-client-urls)",
  },
  ...etcdApiAccessOptions,
} satisfies Options;

export type EtcdApiValues = Values<typeof gatewayApiOptions> & {
  readonly 'listen-client-http-urls'?: readonly string[] | undefined;
  readonly 'listen-metrics-urls'?: readonly string[] | undefined;
};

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
  takes: `${host.takes}, or *`,
  read: (text) => (bare(text) === '*' ? '*' : host.read(text)),
};

export const origin: Kind<string> = {
  takes: 'one origin such as https://app.example:8443',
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
  'cert-file': { help: 'certificate of the https:// URLs of --listen-client-urls', kind: path },
  'key-file': { help: 'private key file of --cert-file', kind: path },
  'trusted-ca-file': {
    help: 'CA file to verify the certificates of etcd clients, which then must have one',
    kind: path,
  },
  'client-cert-auth': {
    help: 'etcd clients must have a certificate, whose common name is their user at a node; needs --trusted-ca-file',
    kind: yesOrNo,
    preset: false,
  },
  'client-crl-file': { help: 'list of revoked certificates of etcd clients; needs --trusted-ca-file', kind: path },
  'client-cert-allowed-cn': {
    help: "the only common names that etcd clients' certificates may have (default: any)",
    kind: listOf(anyText, 256, true),
  },
  'client-cert-allowed-hostname': {
    help: "an etcd client's certificate must be valid for one of these hosts (default: any)",
    kind: listOf(anyText, 256, true),
  },
  ...tlsProtocolOptions,
  'insecure-listen': {
    help: 'listen for etcd clients without TLS on addresses that other machines reach; passwords travel unencrypted',
    kind: yesOrNo,
    preset: false,
  },
  'enable-grpc-gateway': { help: "serve etcd's JSON API beside gRPC", kind: yesOrNo, preset: true },
  'max-concurrent-streams': {
    help: "open calls and streams of an etcd client's HTTP/2 connection",
    kind: wholeNumber(1, http2Limits.streams_max),
    preset: http2Limits.streams_max,
  },
  'host-whitelist': {
    help: 'the only hosts that HTTP requests without TLS may name (default: any)',
    kind: listOf(hostOrAny, 256, true),
  },
  cors: { help: 'web sites whose pages may use the JSON API (default: none)', kind: listOf(origin, 256, true) },
} satisfies Options;

/** The flags of a node's etcd API. */
export const etcdApiOptions = {
  'listen-client-urls': {
    help: 'URLs at which to serve the etcd API, gRPC and JSON on one port (docs/etcd-api.md); default: none',
    kind: clientUrls,
  },
  'listen-client-http-urls': {
    help: 'further client URLs, not advertised; only pages such as /health if the JSON API is off (default: none)',
    kind: clientUrls,
  },
  'advertise-client-urls': {
    help: 'where etcd clients reach this node, as shown in the member list (default: --listen-client-urls)',
    kind: clientUrls,
  },
  ...etcdApiAccessOptions,
} satisfies Options;

/** The flags of a gateway's etcd API. A gateway is no member, so its URLs are not stored in the member list. */
export const gatewayApiOptions = {
  'listen-client-urls': {
    kind: gatewayUrls,
    help: 'URLs at which to serve the etcd API, gRPC and JSON on one port (docs/etcd-api.md)',
  },
  'advertise-client-urls': {
    kind: gatewayUrls,
    help:
      'where etcd clients reach this gateway: the member list shows only these URLs (default: what the ' +
      'nodes advertise; where none does, --listen-client-urls)',
  },
  ...etcdApiAccessOptions,
} satisfies Options;

export type EtcdApiValues = Values<typeof gatewayApiOptions> & {
  readonly 'listen-client-http-urls'?: readonly string[] | undefined;
  readonly 'listen-metrics-urls'?: readonly string[] | undefined;
};

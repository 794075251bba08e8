/** The flags of the etcd API, with etcd's names: listen addresses, advertised URLs and TLS. */
import { limits } from '../../machines/common/limits.js';
import type { Options, Values } from '../options/config.js';
import { clientUrl, listOf, nodeUrl, path, yesOrNo } from '../options/flag-types.js';

const clientUrls = listOf(nodeUrl(clientUrl), limits.client_urls_max);
const gatewayUrls = listOf(clientUrl, limits.client_urls_max);

/** The same for all nodes that `quorate up` starts. */
export const etcdApiTlsOptions = {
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
  'insecure-listen': {
    help: 'listen for etcd clients without TLS on addresses that other machines reach; passwords travel unencrypted',
    kind: yesOrNo,
    preset: false,
  },
} satisfies Options;

export const etcdApiOptions = {
  'listen-client-urls': {
    help: 'URLs at which to serve the etcd API, gRPC and JSON on one port (docs/etcd-api.md); default: none',
    kind: clientUrls,
  },
  'advertise-client-urls': {
    help: 'where etcd clients reach this node, as shown in the member list (default: --listen-client-urls)',
    kind: clientUrls,
  },
  ...etcdApiTlsOptions,
} satisfies Options;

/** The same for a gateway, which is no member. */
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
  ...etcdApiTlsOptions,
} satisfies Options;

export type EtcdApiValues = Values<typeof etcdApiOptions> & {
  readonly 'listen-metrics-urls'?: readonly string[] | undefined;
};

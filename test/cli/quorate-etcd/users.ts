/** How other projects start etcd, with their hosts and ports replaced. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newAuthority } from '../../access/certificates.js';
import { wordsOf } from '../../support/words.js';

export interface Start {
  readonly words: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
}

/** A scratch directory, and three ports. */
export interface Place {
  readonly directory: string;
  readonly client: number;
  readonly peer: number;
  readonly metrics: number;
}

export function writeCertificates(directory: string) {
  const authority = newAuthority('etcd-ca');
  const { certificate, key } = authority.issue('member', ['127.0.0.1']);
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  return { ca: write('ca.crt', authority.certificate), cert: write('a.crt', certificate), key: write('a.key', key) };
}

export function kubeadm({ directory, client, peer, metrics }: Place): Start {
  const { ca, cert, key } = writeCertificates(directory);
  const name = 'ip-10-0-12-34.eu-central-1.compute.internal';
  return {
    words: wordsOf(`--advertise-client-urls=https://127.0.0.1:${client} --cert-file=${cert} --client-cert-auth=true
      --data-dir=${directory}/data --feature-gates=InitialCorruptCheck=true
      --initial-advertise-peer-urls=https://127.0.0.1:${peer} --initial-cluster=${name}=https://127.0.0.1:${peer}
      --key-file=${key} --listen-client-urls=https://127.0.0.1:${client},https://127.0.0.1:${client}
      --listen-metrics-urls=http://127.0.0.1:${metrics} --listen-peer-urls=https://127.0.0.1:${peer} --name=${name}
      --peer-cert-file=${cert} --peer-client-cert-auth=true --peer-key-file=${key} --peer-trusted-ca-file=${ca}
      --snapshot-count=10000 --trusted-ca-file=${ca} --watch-progress-notify-interval=5s`),
  };
}

export const envtest = ({ directory, client }: Place): Start => ({
  words: wordsOf(`--advertise-client-urls=http://127.0.0.1:${client} --data-dir=${directory}/data
    --listen-client-urls=http://127.0.0.1:${client} --listen-peer-urls=http://localhost:0 --unsafe-no-fsync=true`),
});

export const kwok = ({ directory, client, peer }: Place): Start => ({
  words:
    wordsOf(`--name=node0 --auto-compaction-retention=1 --quota-backend-bytes=8589934592 --data-dir=${directory}/data
    --initial-advertise-peer-urls=http://0.0.0.0:${peer} --listen-peer-urls=http://0.0.0.0:${peer}
    --advertise-client-urls=http://0.0.0.0:${client} --listen-client-urls=http://0.0.0.0:${client}
    --initial-cluster=node0=http://0.0.0.0:${peer}`),
});

export function k3s({ directory, client, peer, metrics }: Place): Start {
  const { ca, cert, key } = writeCertificates(directory);
  const tls = `\n  cert-file: ${cert}\n  client-cert-auth: true\n  key-file: ${key}\n  trusted-ca-file: ${ca}`;
  const text = `advertise-client-urls: https://127.0.0.1:${client}
client-transport-security:${tls}
data-dir: ${directory}/data
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://127.0.0.1:${peer}
initial-cluster: server-1a2b3c4d=https://127.0.0.1:${peer}
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:0
listen-client-urls: https://127.0.0.1:${client}
listen-metrics-urls: http://127.0.0.1:${metrics}
listen-peer-urls: https://127.0.0.1:${peer}
log-outputs:
- stderr
logger: zap
name: server-1a2b3c4d
peer-transport-security:${tls}
snapshot-count: 10000
`;
  writeFileSync(join(directory, 'config'), text);
  return { words: ['--config-file', join(directory, 'config')] };
}

/** Member `at` of those at `places`. Patroni itself listens on 0.0.0.0. */
export function patroni(places: readonly Place[], at: number, host = '127.0.0.1'): Start {
  const { client, peer } = places[at] as Place;
  return {
    words: wordsOf(`--name etcd${at + 1} --initial-advertise-peer-urls http://127.0.0.1:${peer}`),
    variables: {
      ETCD_LISTEN_PEER_URLS: `http://${host}:${peer}`,
      ETCD_LISTEN_CLIENT_URLS: `http://${host}:${client}`,
      ETCD_INITIAL_CLUSTER: places.map((each, index) => `etcd${index + 1}=http://127.0.0.1:${each.peer}`).join(),
      ETCD_INITIAL_CLUSTER_STATE: 'new',
      ETCD_INITIAL_CLUSTER_TOKEN: 'tutorial',
      ETCD_UNSUPPORTED_ARCH: 'arm64',
    },
  };
}

export const milvus = ({ directory, client }: Place): Start => ({
  words: wordsOf(`-advertise-client-urls=http://etcd:${client} -listen-client-urls http://0.0.0.0:${client}
    --data-dir ${directory}/data`),
  variables: {
    ETCD_AUTO_COMPACTION_MODE: 'revision',
    ETCD_AUTO_COMPACTION_RETENTION: '1000',
    ETCD_QUOTA_BACKEND_BYTES: '4294967296',
    ETCD_SNAPSHOT_COUNT: '50000',
  },
});

export const apisix = ({ client }: Place): Start => ({
  words: [],
  variables: {
    ETCD_ENABLE_V2: 'true',
    ETCD_ADVERTISE_CLIENT_URLS: `http://etcd:${client}`,
    ETCD_LISTEN_CLIENT_URLS: `http://0.0.0.0:${client}`,
  },
});

const BITNAMI_EMPTY = `NAME INITIAL_CLUSTER INITIAL_CLUSTER_STATE INITIAL_CLUSTER_TOKEN INITIAL_ADVERTISE_PEER_URLS
  LISTEN_PEER_URLS CERT_FILE KEY_FILE TRUSTED_CA_FILE`;

export const bitnami = ({ directory, client }: Place): Start => ({
  words: [],
  variables: {
    ...Object.fromEntries(wordsOf(BITNAMI_EMPTY).map((name) => [`ETCD_${name}`, ''])),
    ETCD_DATA_DIR: `${directory}/data`,
    ETCD_LOG_LEVEL: 'info',
    ETCD_LISTEN_CLIENT_URLS: `http://0.0.0.0:${client}`,
    ETCD_ADVERTISE_CLIENT_URLS: `http://127.0.0.1:${client}`,
    ETCD_AUTO_TLS: 'false',
    ETCD_PEER_AUTO_TLS: 'false',
    ETCD_CLIENT_CERT_AUTH: 'false',
    ETCD_BASE_DIR: '/opt/bitnami/etcd',
    ETCD_ROOT_PASSWORD: 'hunter2',
  },
});

export const kubernetesTests = ({ directory }: Place): Start => ({
  words: wordsOf(`--data-dir ${directory}/data --listen-client-urls unix://${directory}/data/etcd.sock
    --advertise-client-urls http://127.0.0.111:0 --listen-peer-urls http://127.0.0.1:0 -log-level warn
    --quota-backend-bytes 8589934592`),
});

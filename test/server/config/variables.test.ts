/** Which environment variables stop a node, because they look like its settings but would set nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkVariables } from '../../../cli/check-variables.js';
import { environmentName } from '../../../server/config/config.js';
import { VARIABLES } from '../../../server/config/variable-names.js';
import { misspelledVariables, withoutServices } from '../../../server/config/variables.js';
import { serveOptions } from '../../../server/options/node-options.js';
import { ofKubernetes } from './service-variables.js';

const checkNode = (environment: NodeJS.ProcessEnv, flags = {}): void =>
  checkVariables(serveOptions, { flags, environment }, true);

test('a node refuses a wrong spelling, case or prefix, and names what was meant', () => {
  const names = [
    'QUORATE_TRUSTED_CAFILE',
    'quorate_trusted_ca_file',
    'QOURATE_TRUSTED_CA_FILE',
    'QUORATE__TRUSTED-CA-FILE',
  ];
  for (const name of [...names, 'QUORATECTL_TRUSTED_CA_FILE', 'ETCD_TRUSTED_CA_FILE'])
    assert.throws(() => checkNode({ [name]: 'ca.pem' }), new RegExp(`${name}.* QUORATE_TRUSTED_CA_FILE`));
  for (const name of [
    'QUORATE_CA_FILE',
    'QUORATE_PEER_KEY',
    'QUORATE_SERVER',
    'QUORATE_ETCD_NAME',
    'QUORATE_PEERKEY',
    'QUORATE_DATADIRECTORY',
    'QUORATE_NATS_SERVERS',
  ])
    assert.throws(() => checkNode({ [name]: 'a' }), new RegExp(`unknown environment variable ${name}`));
});

test('a node takes the variables of our other programs, of Kubernetes and of its user', () => {
  const ours = ['QUORATE_NODES', 'QUORATE_CONTEXT', 'QUORATECTL_SERVERS', 'QUORATE_APP_FILE', '_QUORATE_SIGHUP'];
  const others = ['QUORATE_HOME', 'QUORATE_VERSION', 'QUORUM_NAME', 'ETCD_LOCK_KEY', 'ETCDCTL_CERT', 'ETCD_NAME'];
  const ofScripts = ['DIR', 'URL', 'ROOT_PASSWORD', 'PID_FILE', 'NATS_IMAGE', 'NAMESPACE', 'ENV_QUORATE_DATA_DIR'];
  others.push(...ofScripts.map((name) => `QUORATE_${name}`), 'QUORATECTL_VERSION');
  const environment = Object.fromEntries([...ours, ...others].map((name) => [name, '1']));
  checkNode({ ...environment, ...ofKubernetes, QUORATE_SERVER: '' }, { name: 'n1' });
});

test('a variable of etcd is refused unless one of the flags that take its place is given', () => {
  for (const [name, flag, ...others] of [
    ['ETCD_DATA_DIR', 'data-dir'],
    ['ETCD_INITIAL_CLUSTER', 'initial-cluster', 'initial-members', 'join'],
    ['ETCD_LISTEN_PEER_URLS', 'listen-peer-urls', 'servers'],
    ['ETCD_INITIAL_ADVERTISE_PEER_URLS', 'initial-advertise-peer-urls', 'servers'],
    ['ETCD_PEER_KEY_FILE', 'peer-cert-key-file'],
  ] as const) {
    assert.throws(() => checkNode({ [name]: 'a' }), new RegExp(`reads ${name}: use --${flag} `));
    for (const given of [flag, ...others]) checkNode({ [name]: 'a' }, { [given]: 'a' });
  }
  checkNode({ ETCD_INITIAL_CLUSTER_TOKEN: 'a', ETCD_CONSTRUCTOR: 'a', ETCD_DATA_DIR: ' ' });
});

test("etcdctl's names for the servers and the user are refused", () => {
  const environment = { QUORATECTL_ENDPOINTS: 'a', QUORATECTL_ENDPOINT: 'a', QUORATECTL_USERNAME: 'a' };
  assert.equal(misspelledVariables(environment, [], []).length, 3);
});

test('the variables of services are left out, but not those of the API server or a port that the user has set', () => {
  const kept = { KUBERNETES_SERVICE_HOST: '10.0.0.5', QUORATE_NATS_PORT: '4222' };
  assert.deepEqual(withoutServices({ ...ofKubernetes, ...kept }), kept);
});

test("other programs know each of a node's variables", () => {
  assert.deepEqual(
    Object.keys(serveOptions)
      .map(environmentName)
      .filter((name) => !VARIABLES.includes(name)),
    [],
  );
});

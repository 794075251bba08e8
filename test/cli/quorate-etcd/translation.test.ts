/** What `quorate serve` makes of etcd's flags, variables and files. Nothing listens here. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { etcdApiListeners } from '../../../server/options/listeners.js';
import { readCommandLine } from '../../../cli/quorate-etcd/settings.js';
import { translate } from '../../../cli/quorate-etcd/translate.js';
import { helpText, versionText } from '../../../cli/quorate-etcd/usage.js';
import { collectTexts, resolveOptions } from '../../../server/config/config.js';
import { nodeSettings, serveOptions } from '../../../server/options/node-options.js';
import { planOwnNats } from '../../../server/options/own-nats-options.js';
import { temporaryDirectory } from '../../support/directories.js';
import { wordsOf } from '../../support/words.js';
import * as users from './users.js';

const directory = temporaryDirectory();
const place = { directory, client: 1001, peer: 1002, metrics: 1003 };

/** Goes through the checks that `serve` makes before it opens anything. */
function outcome({ words, variables = {} }: users.Start) {
  const { given, notes } = translate(readCommandLine(words), variables);
  const values = resolveOptions(serveOptions, given);
  const settings = nodeSettings(values);
  etcdApiListeners(values);
  const plan = planOwnNats(
    values,
    settings.peer_urls,
    collectTexts(serveOptions, given).has('servers'),
    given.isInsecureImplied,
  );
  return { ...values, ...settings, routes: plan?.routes, log: JSON.stringify(notes) };
}
type Outcome = ReturnType<typeof outcome>;

const line = (text: string, variables = {}): users.Start => ({ words: wordsOf(text), variables });

function file(text: string): users.Start {
  const path = join(directory, 'etcd.yaml');
  writeFileSync(path, text);
  return { words: [`--config-file=${path}`] };
}

function gives(start: users.Start, expected: Partial<Outcome>): string {
  const found = outcome(start);
  const keys = Object.keys(expected) as (keyof Outcome)[];
  assert.deepEqual(Object.fromEntries(keys.map((key) => [key, found[key]])), expected);
  return found.log;
}

test('the thresholds for slow requests work in each spelling, and an invalid one stops the start', () => {
  const expected = { slow_thresholds: { apply_ms: 20, request_ms: 2_000 } };
  const defaults = { slow_thresholds: { apply_ms: 100, request_ms: 300 } };
  for (const start of ['warning', 'experimental-warning']) {
    gives(line(`--${start}-apply-duration 20ms --${start}-unary-request-duration=2s`), expected);
    gives(file(`${start}-apply-duration: 20000000\n${start}-unary-request-duration: 2s`), expected);
    gives(file(`${start}-apply-duration: 0`), defaults);
    for (const invalid of ['-1s', '100', 'soon']) {
      assert.throws(() => outcome(line(`--${start}-apply-duration=${invalid}`)), /apply-duration.*a duration such as/);
    }
  }
  gives(
    line('--name a', { ETCD_WARNING_APPLY_DURATION: '20ms', QUORATE_WARNING_UNARY_REQUEST_DURATION: '2s' }),
    expected,
  );
  assert.throws(() => outcome(line('--name a', { QUORATE_WARNING_APPLY_DURATION: 'soon' })), /a duration such as/);
});

describe("etcd's users", () => {
  test('kubeadm: the key of the peer certificate is not the peer key', () => {
    const expected = { 'peer-key-file': undefined, 'peer-cert-key-file': join(directory, 'a.key') };
    gives(users.kubeadm(place), {
      ...expected,
      'auto-peer-key': true,
      'client-cert-auth': true,
      watch_progress_ms: 5000,
    });
  });
  test('envtest', () => {
    const log = gives(users.envtest(place), { name: 'default', routes: { host: '127.0.0.1', port: 0 } });
    assert.match(log, /--unsafe-no-fsync/);
  });
  test('kwokctl', () => {
    gives(users.kwok(place), { client_urls: [`http://${hostname()}:1001`], initial_members: ['node0'] });
  });
  test('k3s', () => {
    gives(users.k3s(place), {
      'listen-client-urls': ['https://127.0.0.1:1001'],
      'listen-client-http-urls': ['https://127.0.0.1:0'],
      'client-cert-auth': true,
      'peer-trusted-ca-file': join(directory, 'ca.crt'),
      'peer-key-file': undefined,
      watch_progress_ms: 5000,
    });
  });
  test('Patroni', () => {
    const places = [place, { ...place, peer: 2002 }, { ...place, peer: 3002 }];
    const expected = { initial_members: ['etcd1', 'etcd2', 'etcd3'], client_urls: ['http://127.0.0.1:1001'] };
    gives(users.patroni(places, 1, '0.0.0.0'), { ...expected, 'data-dir': 'etcd2.etcd' });
  });
  test('Milvus', () => {
    gives(users.milvus(place), { auto_compaction: { mode: 'revision', retention: 1000 }, quota_bytes: 2 ** 32 });
  });
  test('APISIX', () => {
    gives(users.apisix(place), { 'listen-client-urls': ['http://0.0.0.0:1001'], client_urls: ['http://etcd:1001'] });
  });
  test("bitnami: variables that are not etcd's are named, without their values", () => {
    const log = gives(users.bitnami(place), { name: 'default', 'cert-file': undefined });
    assert.match(log, /ETCD_ROOT_PASSWORD/);
    assert.doesNotMatch(log, /hunter2/);
  });
  test("Kubernetes' integration tests", () => {
    gives(users.kubernetesTests(place), { 'log-level': 'warn', client_urls: ['http://127.0.0.111:0'] });
  });
});

describe('sources', () => {
  test("etcd's defaults", () => {
    gives(line(''), {
      name: 'default',
      'data-dir': 'default.etcd',
      'listen-client-urls': ['http://127.0.0.1:2379'],
      client_urls: ['http://localhost:2379'],
      peer_urls: ['http://localhost:2380'],
      routes: { host: '127.0.0.1', port: 2380 },
    });
  });
  test('a flag beats a variable, and that one of QUORATE_, which beats the default', () => {
    const own = { QUORATE_NAME: 'c', QUORATE_DRILL: 'true' };
    gives(line('-name x --name=a', { ETCD_NAME: 'b', ...own }), { name: 'a', drill: true });
    gives(line('', { ETCD_NAME: 'b', ...own }), { name: 'b' });
    gives(line('', own), { name: 'c' });
  });
  test('a file replaces flags and variables, and its unknown keys are named', () => {
    const words = [...file('name: a\nowner: b\n').words, '--max-txn-ops=7'];
    const log = gives({ words, variables: { ETCD_DATA_DIR: 'd' } }, { 'data-dir': 'a.etcd', txn_ops_max: 128 });
    assert.match(log, /ETCD_DATA_DIR.*--max-txn-ops.*owner/);
  });
  test('a misspelled or misplaced key is refused, unless a variable allows it', () => {
    const texts = ['data-dri: a', 'client-transport-securty: { auto-tls: true }', 'tls: { trusted-ca-file: ca.pem }'];
    for (const text of texts) {
      const { words } = file(`name: a\n${text}`);
      assert.throws(() => gives({ words, variables: {} }, {}), /is unknown, but looks like/);
      gives({ words, variables: { QUORATE_ALLOW_UNKNOWN_VARIABLES: 'true' } }, { name: 'a' });
    }
  });
  test('an unknown key that is off, empty or only a template is no slip, unless it is in a section', () => {
    for (const text of ['data-dri: ""', 'auto-tsl: false', 'tls: &tls { auto-tls: true }'])
      gives(file(`name: a\n${text}`), { name: 'a' });
    for (const text of [
      'peer-transport-security: &peer { trusted-ca-fiel: a }',
      'peer-transport-security: { allowed-nc: a }',
    ])
      assert.throws(() => outcome(file(`name: a\n${text}`)), /is unknown, but looks like/, text);
    assert.throws(() => outcome(file('owner: b')), /etcd\.yaml/);
    assert.doesNotMatch(gives(file('name: a\nowner=hunter2: b'), {}), /hunter2/);
  });
  test('empty variables, and those of images and of commands, set nothing', () => {
    const log = gives(line('', { ETCD_NAME: '', ETCD_CONFIG_FILE: ' ', ETCD_VERSION: '3.5', ETCD_LOCK_KEY: 'k' }), {
      name: 'default',
    });
    assert.doesNotMatch(log, /ETCD_LOCK_KEY/);
    gives(line('', { ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL: '5s' }), { watch_progress_ms: 5000 });
  });
  test('QUORATE_ variables give a peer key, or outside NATS servers', () => {
    gives(line('', { QUORATE_PEER_KEY_FILE: 'k' }), { 'peer-key-file': 'k', 'auto-peer-key': false });
    gives(line('--listen-peer-urls=http://a:1', { QUORATE_SERVERS: 'nats://b:1' }), { routes: undefined });
  });
  test('members meet whatever their tokens are, since one that joins is given none', () => {
    gives(line('--initial-cluster-token=any/thing.at*all'), { cluster_name: outcome(line('')).cluster_name });
  });
});

describe('the file is read as by etcd', () => {
  const anchors = 'x: &x {name: x}\ny: &y {name: y}\n';
  const names = {
    'name: a\nname: b': 'b',
    '<<: *x\nname: a': 'a',
    'name: a\n<<: *x': 'x',
    '<<: [*x, *y]': 'x',
    '<<: *x\n<<: *y': 'y',
    '!!merge <<: {<<: *y}': 'y',
    '# a comment\u2028name: a': 'a',
    'discovery-config: {token: "", client: {endpoints: [], max-request-bytes: 0}}\nname: a': 'a',
    'ClientTLSInfo: {CRLFile: ""}\nHostWhitelist: {"*": {}}\nname: a': 'a',
  };
  for (const [text, name] of Object.entries(names)) {
    test(JSON.stringify(text), () => void gives(file(anchors + text), { name }));
  }

  test('client certificates behind a merge key, in a section that replaces an empty one', () => {
    const { ca, cert, key } = users.writeCertificates(directory);
    const start = file(`listen-client-urls: https://127.0.0.1:1
tls: &tls {client-cert-auth: true, trusted-ca-file: ${ca}}
client-transport-security: {cert-file: , auto-tls: false}
client-transport-security: {<<: *tls, cert-file: ${cert}, key-file: ${key}}`);
    assert.match(gives(start, { 'client-cert-auth': true, 'trusted-ca-file': ca }), /duplicate keys/);
  });

  test('an empty flag does not hide the file of the variable', () => {
    file('name: a');
    gives(line('--config-file=', { ETCD_CONFIG_FILE: join(directory, 'etcd.yaml') }), { name: 'a' });
  });
});

describe('values that only etcd takes', () => {
  const cases: readonly (readonly [string, Partial<Outcome>])[] = [
    ['--max-concurrent-streams=4294967295', { 'max-concurrent-streams': 65_536, 'log-format': 'etcd' }],
    ['--max-concurrent-streams=0 --log-format=console', { 'max-concurrent-streams': 65_536, 'log-format': 'console' }],
    ['--log-level=warning', { 'log-level': 'warn' }],
    ['--log-level=WARNING', { 'log-level': 'warn' }],
    ['--log-level=fatal --log-outputs=default,stdout', { 'log-level': 'error', 'log-outputs': ['stderr', 'stdout'] }],
    ['--snapshot-count=5 --max-txn-ops=100000', { 'snapshot-count': 10, txn_ops_max: 10_000 }],
    ['--max-request-bytes=104857600 --quota-backend-bytes=-5', { request_bytes_max: 2 ** 25, quota_bytes: -1 }],
    ['--auto-compaction-mode=revision --auto-compaction-retention=5m', { auto_compaction: { mode: 'off' } }],
    ['--cert-file=none --key-file=none --peer-key-file=none', { 'cert-file': undefined }],
    [
      '--listen-client-urls=http://:1 --proxy=off --tls-min-version=TLS1.2',
      { 'listen-client-urls': ['http://0.0.0.0:1'] },
    ],
    ['--cors=*,https://App.example:443/', { cors: ['https://app.example'] }],
    ['--force-new-cluster', { force_new_cluster: undefined }],
  ];
  for (const [text, expected] of cases) test(text, () => void gives(line(text), expected));
});

describe('refused', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['--nmae=a', /not defined: -nmae/],
    ['--name', /needs an argument: -name/],
    ['--client-cert-auth false', /argument 2 is not a flag/],
    ['--client-cert-auth=', /--client-cert-auth is empty/],
    ['--host-whitelist=a:2379', /without a port/],
    ['--client-cert-auth=perhaps', /--client-cert-auth: invalid value "perhaps"/],
    ['--peer-crl-file=a --peer-cert-allowed-cn=b', /--peer-crl-file is not supported.*\n--peer-cert-allowed-cn is not/],
    ['--tls-min-version=TLS1.1', /TLS1.2 or TLS1.3/],
    ['--discovery-srv=example.org', /--initial-cluster/],
    ['--peer-client-cert-auth --listen-peer-urls=https://127.0.0.1:1', /needs --peer-trusted-ca-file/],
    ['--listen-peer-urls=https://127.0.0.1:1', /needs --peer-cert-file or --peer-auto-tls/],
    ['--client-cert-auth --client-crl-file=a', /--client-cert-auth and --client-crl-file cannot be enforced/],
    ['--client-cert-allowed-cn=a', /cannot be enforced, because no client URL has TLS/],
    ['--peer-client-cert-auth', /cannot be enforced, because no peer URL begins with https/],
    ['--data-dir=d --wal-dir=d/../wal', /--wal-dir is not supported/],
    ['--wal-dir=wal', /--wal-dir is not supported/],
    ['--data-dir=d --wal-dir=d-wal', /--wal-dir is not supported outside --data-dir/],
  ];
  for (const [text, error] of cases) test(text, () => assert.throws(() => outcome(line(text)), error));

  const files = {
    'discovery-config: {token: a}': /discovery-config.token in .* is not supported/,
    'discovery-config: {discovery-token: a}': /is not supported/,
    'discovery-config: {client: {endpoints: [a]}}': /client.endpoints in .* is not supported/,
    'ClientTLSInfo: {CRLFile: a}': /CRLFile in .*use client-transport-security/,
    'HostWhitelist: {a: {}}': /use host-whitelist/,
    'client-transport-security: {client-cert-auth: true}\nclient-transport-security: {cert-file: a}':
      /client-cert-auth in .* would be dropped/,
    'cipher-suites: {a: b}': /expected a single value/,
    'client-transport-security: [{client-cert-auth: true}]': /expected indented keys/,
    '<<: a': /expected a section/,
    'a: &a {<<: *a}': /a value that contains it/,
  };
  for (const [text, error] of Object.entries(files)) {
    test(JSON.stringify(text), () => assert.throws(() => outcome(file(text)), error));
  }

  test('unless the protection is given up, or comes from elsewhere', () => {
    const open = { QUORATE_INSECURE_LISTEN: 'true' };
    gives(line('--client-cert-auth --peer-client-cert-auth', open), { 'client-cert-auth': false });
    gives(line('--peer-client-cert-auth', { QUORATE_PEER_KEY_FILE: 'k' }), { 'auto-peer-key': false });
    gives(line('--data-dir=d --wal-dir=./d/member/wal'), { 'data-dir': 'd' });
  });

  test('a check of certificates that nothing enforces, whatever else is set', () => {
    const servers = { QUORATE_SERVERS: 'nats://b:1' };
    assert.throws(() => outcome(line('--peer-client-cert-auth', servers)), /cannot be enforced, because members talk/);
    assert.throws(
      () => outcome(line('--client-cert-auth', { QUORATE_INSECURE_LISTEN: 'false' })),
      /cannot be enforced/,
    );
    gives(line('--peer-client-cert-auth', { ...servers, QUORATE_PEER_KEY_FILE: 'k' }), { routes: undefined });
    gives(line('--client-cert-auth=false --peer-client-cert-auth=false --data-dir=d --wal-dir=d'), { 'data-dir': 'd' });
    gives(line('--listen-peer-urls=https://127.0.0.1:1', { QUORATE_PEER_KEY_FILE: 'k' }), { 'peer-key-file': 'k' });
  });

  test('a port for NATS clients without TLS, which etcd does not have', () => {
    const plain = { QUORATE_LISTEN_NATS_URLS: 'nats://0.0.0.0:4222' };
    assert.throws(() => outcome(line('', plain)), /would expose passwords/);
    outcome(line('', { ...plain, QUORATE_INSECURE_LISTEN: 'true' }));
  });

  test('also in a variable or a file', () => {
    assert.throws(() => outcome(line('', { ETCD_PEER_CRL_FILE: 'a' })), /ETCD_PEER_CRL_FILE is not supported/);
    const start = file('peer-transport-security: {allowed-cn: [a]}');
    assert.throws(() => outcome(start), /security.allowed-cn in .*etcd.yaml is not supported/);
  });
});

test("--version and --help have etcd's forms", () => {
  assert.deepEqual(versionText().match(/.*version: .*/gi), ['etcd Version: 3.6.0']);
  assert.match(helpText(), /^\s*--unsafe-no-fsync\b/m);
});

test('TLS settings that work otherwise than in etcd cause a warning', () => {
  const warnings = {
    '--peer-auto-tls --self-signed-cert-validity=1': /never expire/,
    '--peer-cert-file=a': /only the certificates in --peer-cert-file are trusted/,
    '--peer-cert-file=a --peer-trusted-ca-file=b': /not checked against the peer's source address/,
    '--peer-auto-tls --auto-tls': /--auto-tls.*no client URL has TLS/,
  };
  for (const [flags, warning] of Object.entries(warnings)) {
    const { notes } = translate(readCommandLine(line(`--listen-peer-urls=https://127.0.0.1:1 ${flags}`).words), {});
    assert.match(JSON.stringify(notes.filter(([level]) => level === 'warn')), warning);
  }
});

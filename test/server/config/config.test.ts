/** Where a node's settings come from, which values are rejected, and what the errors say. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { ConfigError, resolveOptions } from '../../../server/config/config.js';
import type { Given } from '../../../server/config/config.js';
import { nodeSettings, serveOptions } from '../../../server/options/node-options.js';
import { temporaryDirectory, temporaryFile } from '../../support/directories.js';

const directory = temporaryDirectory();

const file = (content: string | Buffer): string => temporaryFile('config.yaml', content);
const resolve = (flags: Given['flags'], environment: Given['environment'] = {}) =>
  resolveOptions(serveOptions, { flags, environment });
const settings = (flags: Given['flags']) => nodeSettings(resolve({ name: 'n1', ...flags }));

describe('the source of a value', () => {
  const path = file('heartbeat-interval: 30\nelection-timeout: 300\ninitial-members: [n1, n2]\n');
  const environment = { QUORATE_HEARTBEAT_INTERVAL: '40', QUORATE_ELECTION_TIMEOUT: '400' };

  test('a flag overrides the environment, which overrides the file, which overrides the default', () => {
    const values = resolve({ 'config-file': path, 'heartbeat-interval': '50' }, environment);
    assert.equal(values['heartbeat-interval'], 50);
    assert.equal(values['election-timeout'], 400);
    assert.deepEqual(values['initial-members'], ['n1', 'n2']);
    assert.equal(values['cluster-name'], 'quorate');
    assert.equal(values.name, undefined);
  });

  test('QUORATE_CONFIG_FILE selects the configuration file', () => {
    assert.equal(resolve({}, { QUORATE_CONFIG_FILE: path })['heartbeat-interval'], 30);
  });
});

describe('an invalid value is rejected with its flag, the value, and what is expected', () => {
  const cases: readonly (readonly [Given['flags'], RegExp])[] = [
    [
      { 'heartbeat-interval': 'soon' },
      /--heartbeat-interval: invalid value "soon": .*whole number from 10 to 10000 \(ms\)/,
    ],
    [{ 'heartbeat-interval': '100.5' }, /--heartbeat-interval: invalid value "100.5"/],
    [{ 'election-timeout': '1' }, /--election-timeout: invalid value "1": .*from 50 to 50000/],
    [{ 'cluster-name': 'a.b' }, /--cluster-name: invalid value "a.b": .*A-Z a-z 0-9 _ -/],
    [{ name: 'a b' }, /--name: invalid value "a b"/],
    [{ 'initial-members': 'n1,n1' }, /--initial-members: invalid value "n1,n1": .*distinct/],
    [{ servers: 'http://x' }, /--servers: invalid value "http:\/\/x": .*nats:\/\/127.0.0.1:4222/],
    [{ 'auto-compaction-mode': 'never' }, /--auto-compaction-mode: invalid value "never": .*periodic, revision/],
    [{ 'max-txn-ops': '0' }, /--max-txn-ops: invalid value "0"/],
  ];
  for (const [flags, text] of cases) {
    test(Object.entries(flags).flat().join(' '), () => {
      assert.throws(
        () => resolve(flags),
        (error) => error instanceof ConfigError && text.test(error.message),
      );
    });
  }

  test('all invalid values are reported together, each with its source', () => {
    assert.throws(
      () => resolve({ 'max-txn-ops': 'x' }, { QUORATE_SNAPSHOT_COUNT: 'y' }),
      /--max-txn-ops: invalid value "x"[^]*--snapshot-count \(from QUORATE_SNAPSHOT_COUNT\): invalid value "y"/,
    );
  });

  test('an invalid value that contains a secret is hidden in the error', () => {
    assert.throws(
      () => resolve({ servers: 'http://u:SECRET@a' }),
      /^(?!.*SECRET).*--servers: invalid value \(hidden\)/,
    );
  });

  test('a file that is missing, has invalid YAML or has an unknown key is rejected', () => {
    assert.throws(
      () => resolve({ 'config-file': file('heartbeat: 1') }),
      /unknown key "heartbeat"; valid keys: name, /,
    );
    assert.throws(() => resolve({ 'config-file': file('constructor: 1') }), /unknown key "constructor"/);
    for (const text of [
      '{nats-password:hunter2}',
      '{nats-password: a,hunter2}',
      'nats-token hunter2: a',
      'a=hunter2: a',
    ])
      assert.throws(() => resolve({ 'config-file': file(text) }), /^(?!.*hunter2).*unknown key/, text);
    assert.throws(() => resolve({ 'config-file': file('a: [') }), /--config-file: cannot read .*invalid YAML/);
    assert.throws(() => resolve({ 'config-file': file('- a') }), /--config-file: .*expected YAML/);
    assert.throws(() => resolve({ 'config-file': join(directory, 'none') }), /--config-file: cannot read/);
  });
});

describe('an empty value', () => {
  const path = file('heartbeat-interval: 30\ncert-file:\nkey-file: ~\ntrusted-ca-file: null\ninitial-members: []\n');

  test('counts as unset in the environment and in the file, even with the quotes of an --env-file', () => {
    const environment = { QUORATE_TRUSTED_CA_FILE: '', QUORATE_HEARTBEAT_INTERVAL: ' ', QUORATE_SERVERS: '""' };
    const values = resolve({ 'config-file': path }, environment);
    for (const flag of ['cert-file', 'key-file', 'trusted-ca-file', 'initial-members'] as const) {
      assert.equal(values[flag], undefined, flag);
    }
    assert.equal(values['heartbeat-interval'], 30);
    assert.deepEqual(values.servers, ['nats://127.0.0.1:4222']);
  });

  test('restores the default when it is given as a flag, whatever else is set', () => {
    const environment = { QUORATE_CERT_FILE: 'x', QUORATE_CONFIG_FILE: path };
    const values = resolve({ 'heartbeat-interval': '', 'cert-file': '' }, environment);
    assert.deepEqual([values['heartbeat-interval'], values['cert-file']], [100, undefined]);
    assert.equal(resolve({ 'config-file': '' }, environment)['heartbeat-interval'], 100);
  });
});

describe('common spellings of a value are accepted', () => {
  const cases: readonly (readonly [keyof typeof serveOptions, unknown, readonly string[]])[] = [
    ['drill', true, ['true', 'True', 'TRUE', 'yes', 'On', '1', ' true\r', '"true"']],
    ['drill', false, ['false', 'FALSE', 'no', 'Off', '0']],
    ['heartbeat-interval', 2000, ['2000', '2000ms', '2s', '2 s', '2_000', '2e3', '2 seconds', '0.5s1500ms']],
    ['quota-backend-bytes', 8 * 1024 ** 3, ['8589934592', '8GiB', '8Gi', '8 gib', '8192MiB', '8.589934592e+09']],
    ['quota-backend-bytes', 8 * 1000 ** 3, ['8GB', '8G', '8000 MB']],
    ['quota-backend-bytes', -1, ['-1']],
    ['min-lease-ttl', 90_000, ['90s', '1m30s', '1.5m', '1 min 30 sec']],
    ['log-level', 'info', ['info', 'INFO', "'Info'"]],
    ['name', 'n1', ['n1', ' n1 ', '"n1"']],
    ['initial-members', ['n1', 'n2'], ['n1,n2', 'n1, n2,', '"n1,n2"']],
    ['servers', ['nats://a:1'], ['nats://a:1', 'a:1', 'NATS://a:1']],
    ['listen-metrics-urls', ['http://127.0.0.1:2381'], ['http://127.0.0.1:2381/', '127.0.0.1:2381']],
    ['listen-client-urls', ['https://a:2379'], ['https://a:2379', 'HTTPS://a:2379/']],
    ['nats-password', ' "s" ', [' "s" ', ' "s" \r\n', '\uFEFF "s" ']],
    ['cert-file', join(homedir(), 'a.crt'), ['~/a.crt', '"~/a.crt"']],
    ['cert-file', '~a.crt', ['~a.crt']],
  ];
  for (const [flag, meant, texts] of cases) {
    test(`${flag}: ${texts.map((text) => JSON.stringify(text)).join(' ')}`, () => {
      const variable = `QUORATE_${flag.toUpperCase().replaceAll('-', '_')}`;
      for (const text of texts) {
        assert.deepEqual(resolve({ [flag]: text })[flag], meant, text);
        assert.deepEqual(resolve({}, { [variable]: text })[flag], meant, text);
        const path = file(`${flag}: ${JSON.stringify(text)}\n`);
        assert.deepEqual(resolve({ 'config-file': path })[flag], meant, text);
      }
    });
  }

  test('an ambiguous or malformed number or duration is rejected', () => {
    for (const text of ['10.000', '10,000', '1x', '1 2', 'ten']) {
      assert.throws(
        () => resolve({ 'snapshot-count': text }),
        /--snapshot-count: invalid value ".*": expected a whole/,
      );
    }
    for (const text of ['90', '1.2.3s', '5 apples']) {
      assert.throws(
        () => resolve({ 'min-lease-ttl': text }),
        /--min-lease-ttl: invalid value ".*": .* such as 500ms, 2s or 1m/,
      );
    }
  });

  test('a path keeps its trailing space only if a directory with that exact name exists', () => {
    const literal = `${directory}/odd `;
    assert.equal(resolve({ 'data-dir': literal })['data-dir'], `${directory}/odd`);
    mkdirSync(literal);
    assert.equal(resolve({ 'data-dir': literal })['data-dir'], literal);
  });
});

describe('the configuration file is read in any common format', () => {
  const text = '# of n1\nname: n1\nnats-password: grün\n';
  const marked = `\uFEFF${text}`;
  const saved: Readonly<Record<string, Buffer>> = {
    'with a byte order mark': Buffer.from(marked),
    'with CRLF line ends': Buffer.from(text.replaceAll('\n', '\r\n')),
    'with CR line ends': Buffer.from(text.replaceAll('\n', '\r')),
    'in UTF-16': Buffer.from(marked, 'utf16le'),
    'in big-endian UTF-16': Buffer.from(marked, 'utf16le').swap16(),
  };
  for (const [how, content] of Object.entries(saved)) {
    test(how, () => {
      const values = resolve({ 'config-file': file(content) });
      assert.deepEqual([values.name, values['nats-password']], ['n1', 'grün']);
    });
  }

  test('but a no-break space, or UTF-16 without its mark, is refused with the cause', () => {
    const read = (content: string | Buffer) => resolve({ 'config-file': file(content) });
    assert.throws(() => read('name: n1\nservers:\n\u00A0- nats://a:1\n'), /line 3 has a no-break space/);
    assert.throws(() => read('name:\u00A0n1\n'), /line 1 has a no-break space/);
    assert.throws(() => read(Buffer.from(text, 'utf16le')), /has zero bytes: save it as UTF-8/);
    assert.equal(read('nats-password: a\u00A0b\n')['nats-password'], 'a\u00A0b');
  });

  test('with keys that are spelled like environment variables', () => {
    const values = resolve({ 'config-file': file('heartbeat_interval: 30\nQUORATE_NAME: n1\n') });
    assert.deepEqual([values.name, values['heartbeat-interval']], ['n1', 30]);
  });

  test('but content that would be lost or misread is an error', () => {
    const cases: readonly (readonly [string | Buffer, RegExp])[] = [
      [Buffer.from(text, 'latin1'), /: nats-password: the value is not valid UTF-8: save the file as/],
      ['max-txn-ops: 5\nmax_txn_ops: 6\n', /: max-txn-ops is set twice, the second time as max_txn_ops/],
      ['config-file: other.yaml\n', /: config-file: cannot include "other.yaml": move its keys into this file/],
      ['servers: [{ a: b }]\n', /: servers: expected a single value or a list/],
      ['name=n1\n', /expected YAML of the form "flag: value"/],
    ];
    for (const [content, text] of cases) assert.throws(() => resolve({ 'config-file': file(content) }), text);
  });
});

describe('settings', () => {
  test('a tick is half a heartbeat interval', () => {
    const { tick_ms, heartbeat_ticks, election_ticks } = settings({});
    assert.deepEqual(
      { tick_ms, heartbeat_ticks, election_ticks },
      { tick_ms: 50, heartbeat_ticks: 2, election_ticks: 20 },
    );
  });

  test('an election timeout of less than five heartbeats is rejected', () => {
    assert.throws(() => settings({ 'heartbeat-interval': '300' }), /--election-timeout: 1000 .*at least 5 times/);
  });

  test('a node needs a name, and must be one of the initial members', () => {
    assert.deepEqual(settings({}).initial_members, ['n1']);
    assert.throws(
      () => settings({ 'initial-members': 'n2,n3' }),
      /--initial-members: "n2,n3" does not include this node/,
    );
    assert.throws(() => nodeSettings(resolve({})), /--name is required.*QUORATE_NAME/);
  });

  test('the quota defaults to 2 GiB, and can be set to another size or to -1', () => {
    assert.equal(settings({}).quota_bytes, 2 * 1024 ** 3);
    assert.equal(settings({ 'quota-backend-bytes': '-1' }).quota_bytes, -1);
    assert.equal(settings({ 'quota-backend-bytes': '1000' }).quota_bytes, 1000);
  });

  test('a trim keeps 5,000 entries by default, and 50 with --snapshot-count 100', () => {
    assert.equal(settings({ 'snapshot-count': '100' }).log_entries_kept, 50);
    assert.equal(settings({}).log_entries_kept, 5000);
  });

  test('B-28: the retention of automatic compaction is a duration or a number of revisions', () => {
    const compaction = (mode: string, retention: string) =>
      settings({ 'auto-compaction-mode': mode, 'auto-compaction-retention': retention }).auto_compaction;
    const hour_ms = 3_600_000;
    assert.deepEqual(compaction('periodic', '0'), { mode: 'off' });
    assert.deepEqual(compaction('periodic', '1'), { mode: 'periodic', retention_ms: hour_ms });
    assert.deepEqual(compaction('periodic', '1h30m'), { mode: 'periodic', retention_ms: 1.5 * hour_ms });
    assert.deepEqual(compaction('periodic', '0s'), { mode: 'off' });
    assert.deepEqual(compaction('revision', '1000'), { mode: 'revision', retention: 1000 });
    assert.throws(
      () => compaction('revision', '1h'),
      /--auto-compaction-retention: invalid value "1h": .*a number of revisions/,
    );
    assert.throws(
      () => compaction('periodic', 'long'),
      /--auto-compaction-retention: invalid value "long": .*90m or 12h/,
    );
  });
});

test('YAML tags, anchors and merge keys that would lose a value are rejected', () => {
  for (const value of ['!secret', '&secret']) {
    assert.throws(() => resolve({ 'config-file': file(`nats-token: ${value}\n`) }), /nats-token: .*put it in quotes/);
  }
  assert.throws(() => resolve({ 'config-file': file('<<: {client-cert-auth: true}\n') }), /unknown key "<<"/);
  assert.throws(() => resolve({ 'config-file': file('servers: &a [*a]\n') }), /a value that contains it/);
});

/** NATS credentials from flags, fields and URLs, and the errors for those that are rejected before dialling. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { connect } from '../../../client/index.js';
import type { ConnectOptions } from '../../../client/index.js';
import { ConfigError, resolveOptions } from '../../../server/config/config.js';
import { isOpenToOthers, natsAccess } from '../../../server/options/nats-options.js';
import { serveOptions } from '../../../server/options/node-options.js';
import { up } from '../../../cli/up/up.js';
import { withoutSecrets } from '../../../transport/nats/server-urls.js';
import { shownSetting } from '../../../cli/quoratectl/globals.js';
import {
  type ConnectionOptions,
  accessOptions,
  loginOptions,
} from '../../../transport/nats/credentials/credentials.js';
import { newAuthority } from '../../access/certificates.js';
import { newOperator, newUserKey } from '../../access/operator.js';
import { temporaryDirectory, temporaryFile } from '../../support/directories.js';

const directory = temporaryDirectory();

const authority = newAuthority('tests');
const [one, other] = [authority.issue('one', []), authority.issue('other', [])];
const ca = temporaryFile('ca.pem', authority.certificate);
const cert = temporaryFile('one.pem', one.certificate);
const key = temporaryFile('one.key', one.key);
const otherKey = temporaryFile('other.key', other.key);
const creds = temporaryFile('user.creds', newOperator().credentials('app'));
const seed = temporaryFile('user.nk', newUserKey().seed);
const nonsense = temporaryFile('nonsense', 'SUPERSECRET');
const none = join(directory, 'none');

type Flags = Readonly<Record<string, string>>;
const accessOf = (flags: Flags, environment: Flags = {}) => {
  const values = resolveOptions(serveOptions, { flags, environment });
  return natsAccess(values, values.servers);
};

describe('unusable NATS flags are rejected with an error that names them', () => {
  const cases: readonly (readonly [string, Flags, RegExp])[] = [
    ['a slash in a password', { servers: 'nats://u:SUPERSECRET/1@a,b' }, /^--servers: the credentials in .* %2F/],
    ['a comma in a password', { servers: 'nats://u:SUPERSECRET,1@a' }, /^--servers: .*comma in a password/],
    ['a user without a password', { 'nats-user': 'u' }, /^--nats-password is missing: --nats-user requires it$/],
    ['a password without a user', { 'nats-password': 'p' }, /^--nats-user is missing: --nats-password requires it/],
    [
      'two login methods',
      { 'nats-token': 't', 'nats-creds': creds },
      /^--nats-token and --nats-creds cannot be used together/,
    ],
    [
      'credentials in an address, and a second login method',
      { 'nats-nkey': seed, servers: 'nats://u:p@a' },
      /^--nats-nkey and credentials in --servers cannot be used together/,
    ],
    [
      'two addresses with different credentials',
      { servers: 'nats://u:p@a,nats://u:q@b' },
      /^--servers: the addresses contain different credentials/,
    ],
    ['a missing seed file', { 'nats-nkey': none }, /^--nats-nkey: ".*none" cannot be read: ENOENT/],
    ['a seed file without a seed', { 'nats-nkey': nonsense }, /^--nats-nkey: not a user nkey seed/],
    ['a missing credentials file', { 'nats-creds': none }, /^--nats-creds: ".*none" cannot be read/],
    [
      'an invalid credentials file',
      { 'nats-creds': nonsense },
      /^--nats-creds: ".*nonsense" is not a NATS credentials file/,
    ],
    [
      'a CA file without a certificate',
      { cacert: nonsense },
      /^--cacert: ".*nonsense" is not a certificate in PEM form$/,
    ],
    ['a missing CA file', { cacert: none }, /^--cacert: ".*none" cannot be read/],
    ['a certificate without a key', { cert }, /^--key is missing: --cert requires it$/],
    ['a key without a certificate', { key }, /^--cert is missing: --key requires it/],
    [
      'the key of another certificate',
      { cert, key: otherKey },
      /^--key: ".*other.key" is not the private key of --cert ".*one.pem"$/,
    ],
    ['a key file without a key', { cert, key: nonsense }, /^--key: ".*nonsense" is not a private key in PEM form/],
  ];
  for (const [name, flags, text] of cases) {
    test(name, () => {
      assert.throws(
        () => accessOf(flags),
        (error) => {
          assert.ok(error instanceof ConfigError, String(error));
          assert.match(error.message, text);
          assert.doesNotMatch(error.message, /SUPERSECRET/);
          return true;
        },
      );
    });
  }

  test('a file without read permission', (t) => {
    const locked = temporaryFile('locked', newUserKey().seed);
    chmodSync(locked, 0);
    // Root reads everything.
    if (process.geteuid?.() === 0) {
      process.seteuid?.(65_534);
      t.after(() => process.seteuid?.(0));
    }
    assert.throws(() => accessOf({ 'nats-nkey': locked }), /--nats-nkey: ".*locked" cannot be read: EACCES/);
  });

  test('several mistakes at once, from flags and the environment', () => {
    assert.throws(
      () => accessOf({ cacert: none }, { QUORATE_NATS_USER: 'u', QUORATE_NATS_TOKEN: 't' }),
      /--nats-password is missing[^]*--nats-user and --nats-token cannot be[^]*--cacert: .* cannot be read/,
    );
  });
});

describe('credential files are read in any common format', () => {
  const text = (path: string): string => readFileSync(path, 'utf8');
  const saves: Readonly<Record<string, (content: string) => string | Buffer>> = {
    'with a byte order mark': (content) => `\uFEFF${content}`,
    'with CRLF line ends': (content) => content.replaceAll('\n', '\r\n'),
    'with CR line ends': (content) => content.replaceAll('\n', '\r'),
    'in UTF-16': (content) => Buffer.from(`\uFEFF${content}`, 'utf16le'),
    'without a last line end': (content) => content.trimEnd(),
    'with empty lines and white space': (content) => `\n  ${content.replaceAll('\n', ' \n  ')}\n\n`,
  };
  const methods: readonly (readonly [string, Flags, (flags: Flags) => unknown])[] = [
    ['a seed', { 'nats-nkey': seed }, (flags) => output(flags)['nkey']],
    ['credentials', { 'nats-creds': creds }, (flags) => output(flags)['jwt']],
    ['certificates', { cacert: ca, cert, key }, (flags) => subjects(flags)],
  ];
  /** The credentials that are sent to a server. */
  const output = (flags: Flags) =>
    [loginOptions(accessOf(flags)).authenticator].flat()[0]?.('') as unknown as Record<string, string>;
  /** The subjects of the certificates that are passed to Node.js. */
  const subjects = (flags: Flags) => {
    const { ca: theirs, cert: own, key: secret } = accessOptions(accessOf(flags)).tls as Record<string, string>;
    createSecureContext({ ca: theirs, cert: own, key: secret });
    return [theirs, own].map((pem = '') => (/^-----BEGIN/m.test(pem) ? new X509Certificate(pem).subject : 'not PEM'));
  };
  for (const [how, save] of Object.entries(saves)) {
    for (const [what, flags, meaning] of methods) {
      test(`${what} ${how}`, () => {
        const saved = Object.entries(flags).map(([flag, path]) => {
          const copy = join(directory, `saved-${flag}`);
          writeFileSync(copy, save(text(path)));
          return [flag, copy] as const;
        });
        assert.deepEqual(meaning(Object.fromEntries(saved)), meaning(flags));
      });
    }
  }

  test('a seed beside its public key, as nk prints them', () => {
    const both = temporaryFile('both.nk', `${text(seed).trim()}\n${String(output({ 'nats-nkey': seed })['nkey'])}\n`);
    assert.equal(output({ 'nats-nkey': both })['nkey'], output({ 'nats-nkey': seed })['nkey']);
  });

  test('a certificate in binary form, as Windows exports it', () => {
    const binary = join(directory, 'ca.cer');
    writeFileSync(binary, new X509Certificate(text(ca)).raw);
    assert.deepEqual(subjects({ cacert: binary, cert, key }), subjects({ cacert: ca, cert, key }));
  });

  test('a renewed CA file is used at the next dial, and an empty or missing one is ignored', () => {
    const renewed = temporaryFile('renewed.pem', one.certificate);
    const { tls } = accessOptions(accessOf({ cacert: renewed }));
    writeFileSync(renewed, other.certificate);
    assert.equal((tls as Record<string, string>)['ca'], other.certificate);
    writeFileSync(renewed, '');
    assert.equal((tls as Record<string, string>)['ca'], other.certificate);
    rmSync(renewed);
    assert.equal((tls as Record<string, string>)['ca'], other.certificate);
  });

  test('a renewed certificate is used only once its key has been renewed too', () => {
    const files = { cert: temporaryFile('pair.pem', one.certificate), key: temporaryFile('pair.key', one.key) };
    const { tls } = accessOptions(accessOf(files));
    writeFileSync(files.cert, other.certificate);
    assert.deepEqual({ ...tls }, { cert: one.certificate, key: one.key });
    writeFileSync(files.key, other.key);
    assert.deepEqual({ ...tls }, { cert: other.certificate, key: other.key });
  });
});

describe('credentials can be given as content instead of a path', () => {
  const text = (path: string): string => readFileSync(path, 'utf8');
  const forms: Readonly<Record<string, (content: string) => string>> = {
    'as it is': (content) => content,
    'with CRLF': (content) => content.replaceAll('\n', '\r\n'),
    'without a last line end': (content) => content.trimEnd(),
    'with escaped line ends': (content) => content.replaceAll('\n', '\\r\\n'),
    'as a JSON string': (content) => JSON.stringify(content),
    'with spaces for line ends': (content) => content.replaceAll('\n', ' '),
    'without line ends': (content) => content.replaceAll('\n', ''),
    'in base64': (content) => btoa(content),
    'in base64, after a comment': (content) => btoa(`# Production\n${content}`),
    'in base64, after a byte order mark': (content) => Buffer.from(`\ufeff${content}`).toString('base64'),
    'in base64 that is wrapped with escaped line ends': (content) => btoa(content).replace(/.{76}/g, '$&\\n'),
  };
  const login = (access: ConnectionOptions) => [loginOptions(access).authenticator].flat()[0]?.('nonce');
  for (const [how, form] of Object.entries(forms)) {
    test(how, () => {
      const fromVariable = (name: string, path: string) => accessOf({}, { [name]: form(text(path)) });
      assert.deepEqual(login(fromVariable('QUORATE_NATS_CREDS', creds)), login(accessOf({ 'nats-creds': creds })));
      assert.deepEqual(login(fromVariable('QUORATE_NATS_NKEY', seed)), login(accessOf({ 'nats-nkey': seed })));
      const bundle = form(other.certificate + authority.certificate);
      const access = accessOf({ cacert: bundle, cert: form(one.certificate), key: form(one.key) });
      const tls = accessOptions(access).tls as Record<'ca' | 'cert' | 'key', string>;
      createSecureContext({ ...tls });
      const authorities = tls.ca.match(/-----BEGIN[^]*?-----END.*/g)?.map((pem) => new X509Certificate(pem).toString());
      assert.deepEqual(authorities, [other.certificate, authority.certificate]);
    });
  }

  test('as bytes', () => {
    const bytes = new TextEncoder().encode(text(creds)) as unknown as string;
    assert.deepEqual(login({ servers: [], credentials_file: bytes }), login(accessOf({ 'nats-creds': creds })));
  });

  test('damaged content is rejected, and appears neither in the error nor in the shown settings', () => {
    const damages: readonly ((content: string) => string)[] = [
      (content) => content.slice(0, 50),
      (content) => content.slice(12),
      (content) => btoa(content).slice(2).replace(/.{76}/g, '$& '),
      (content) => content.split('\n').slice(1, 3).join('\\n').slice(0, -1),
    ];
    const files = { 'nats-creds': creds, 'nats-nkey': seed, cacert: ca, cert, key };
    for (const [flag, path] of Object.entries(files)) {
      for (const damaged of damages.map((damage) => damage(text(path))).filter((each) => each !== '')) {
        const rejection = new RegExp(`^ConfigError: --${flag}: (?![^]*[\\w+]{20})`);
        assert.throws(() => accessOf({ cert, key, [flag]: damaged }), rejection);
        assert.equal(shownSetting(flag, damaged), '***');
      }
    }
    assert.throws(
      () => accessOf({ cert: one.certificate, key: other.key }),
      /^ConfigError: --key: the given content is not the private key of --cert$/,
    );
  });
});

test('connect() rejects unusable options with an error that names the field', async () => {
  const cases: readonly (readonly [ConnectOptions, RegExp])[] = [
    [{ user: 'u' }, /^quorate: password is missing: user requires it/],
    [{ token: 't', nkey: newUserKey().seed }, /^quorate: token and nkey cannot be used together/],
    [{ nkey: 'SUPERSECRET' }, /^quorate: nkey: (?!.*SUPERSECRET)/],
    [{ creds: none }, /^quorate: creds: ".*none" cannot be read/],
    [{ tls: { cert } }, /^quorate: tls.key is missing: tls.cert requires it/],
    [{ inboxPrefix: '_INBOX.*' }, /^quorate: inboxPrefix: "_INBOX.\*" is not a subject prefix/],
    [{ servers: 'nats://u:SUPERSECRET#1@a' }, /credentials in the address "nats:\/\/a" need percent-encoding/],
    [{ servers: 'nats://b,SUPERSECRET%@a' }, /credentials in the address "a" need percent-encoding/],
    [{ servers: 'http://u:SUPERSECRET@a' }, /^quorate: servers: "http:\/\/a" is not a NATS address/],
  ];
  for (const [options, message] of cases) await assert.rejects(connect(options), { name: 'LinkError', message });
});

test('quorate up rejects --cacert for its own NATS server, and a user without a password', async () => {
  const flags = { cacert: ca, 'data-dir': join(directory, 'up') };
  await assert.rejects(
    up({ flags, environment: {} }),
    /^ConfigError: --cacert: the NATS server that quorate up starts/,
  );
  const alone = { 'nats-user': 'u', 'data-dir': join(directory, 'up') };
  await assert.rejects(up({ flags: alone, environment: {} }), /^ConfigError: --nats-password is missing/);
});

test('a secret in an address or a configuration file is never shown, even in an error', () => {
  const shown = ['nats://u:p@a:1', 'u:p@a', 'nats://p@ss@a', 'tls://u:p@[::1]:4222'].map(withoutSecrets);
  assert.doesNotMatch(withoutSecrets('nats://u:SUPERSECRET'), /SUPERSECRET/);
  assert.deepEqual(shown, ['nats://a:1', 'nats://a', 'nats://a', 'tls://[::1]:4222']);
  assert.throws(
    () => accessOf({ servers: 'nats://u:SUPERSECRET@a b' }),
    /^(?![^]*SUPERSECRET).*--servers: invalid value \(hidden\)/,
  );
  const path = temporaryFile('bad.yaml', 'nats-password: "SUPERSECRET\nname: n1\n');
  assert.throws(() => accessOf({ 'config-file': path }), /^(?![^]*SUPERSECRET).*--config-file: .* invalid YAML/);
});

test('a number in the configuration file keeps its leading zeros', () => {
  const path = temporaryFile('digits.yaml', 'nats-user: 007\nnats-password: 0123\n');
  const { user, password } = accessOf({ 'config-file': path });
  assert.deepEqual({ user, password }, { user: '007', password: '0123' });
});

test('NATS counts as open to others if it is not on loopback and no credentials are given', () => {
  const open = (flags: Flags): boolean => isOpenToOthers(accessOf(flags));
  assert.equal(open({ servers: 'nats://127.0.0.1,localhost:4222,nats://[::1]' }), false);
  assert.equal(open({ servers: 'nats://127.0.0.1,nats.example:4222' }), true);
  assert.equal(open({ servers: 'nats.example', cacert: ca }), true);
  for (const flags of [{ 'nats-creds': creds }, { 'nats-token': 't' }, { cert, key }]) {
    assert.equal(open({ servers: 'nats.example', ...flags }), false);
  }
  assert.equal(open({ servers: 'nats://u:p@nats.example' }), false);
});

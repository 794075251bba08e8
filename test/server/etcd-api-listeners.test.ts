/** Which flags of the etcd API are rejected, and with which error, so that it is never exposed by accident. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ConfigError, resolveOptions } from '../../server/config/config.js';
import { etcdApiOptions } from '../../server/options/etcd-api-options.js';
import { advertisedUrls, etcdApiListeners, openToOthers } from '../../server/options/listeners.js';
import { newAuthority } from '../access/certificates.js';
import { temporaryDirectory, temporaryFile } from '../support/directories.js';

const directory = temporaryDirectory();

const authority = newAuthority('authority');
const server = authority.issue('server', ['127.0.0.1']);
const ca = temporaryFile('ca.pem', authority.certificate);
const cert = temporaryFile('cert.pem', server.certificate);
const key = temporaryFile('key.pem', server.key);
const otherKey = temporaryFile('other.pem', authority.issue('other', []).key);
const junk = temporaryFile('junk.pem', 'junk');

type Flags = Readonly<Record<string, string>>;
const values = (flags: Flags) => resolveOptions(etcdApiOptions, { flags, environment: {} });
const url = (text: string): Flags => ({ 'listen-client-urls': text });
const pair: Flags = { 'cert-file': cert, 'key-file': key };

describe('invalid or unsafe flags of the etcd API are rejected', () => {
  const cases: readonly (readonly [Flags, RegExp])[] = [
    [url('127.0.0.1:2379'), /--listen-client-urls: invalid value "127.0.0.1:2379": expected .*http:\/\/127.0.0.1:2379/],
    [url('http://127.0.0.1'), /--listen-client-urls: invalid value "http:\/\/127.0.0.1"/],
    [url('127.0.0.1:0'), /--listen-client-urls: invalid value "127.0.0.1:0"/],
    [url('http://127.0.0.1:70000'), /--listen-client-urls: invalid value "http:\/\/127.0.0.1:70000"/],
    [url('http://127.0.0.1:2379/v3'), /--listen-client-urls: invalid value "http:\/\/127.0.0.1:2379\/v3"/],
    [url('http://user:word@127.0.0.1:2379'), /--listen-client-urls: invalid value \(hidden\)/],
    [url('unix://'), /--listen-client-urls: invalid value "unix:/],
    [url('http://127.0.0.1:2379,http://127.0.0.1:2379'), /distinct comma-separated items/],
    [{ 'advertise-client-urls': 'n1:2379' }, /--advertise-client-urls: invalid value "n1:2379"/],
    [
      url('http://10.0.0.1:2379'),
      /http:\/\/10.0.0.1:2379 has no TLS and is not a loopback address.*--cert-file.*--insecure-listen/,
    ],
    [url('http://127.0.0.1:2379,http://[::2]:2379'), /http:\/\/\[::2\]:2379 has no TLS and is not a loopback address/],
    [url('http://127.evil.example:2379'), /has no TLS and is not a loopback address/],
    [url('http://0.0.0.0:2379'), /http:\/\/0.0.0.0:2379 has no TLS/],
    [
      { ...url('http://0.0.0.0:2379'), 'insecure-listen': 'true' },
      /--advertise-client-urls is required, .* connect to http:\/\/0.0.0.0:2379 .*such as http:\/\/HOST:2379/,
    ],
    [{ ...url('https://[::]:2379'), ...pair }, /--advertise-client-urls is required, .* such as https:\/\/HOST:2379/],
    [
      { ...url('http://127.0.0.1:2379'), 'advertise-client-urls': 'http://0:2379' },
      /--advertise-client-urls: clients cannot connect to http:\/\/0:2379/,
    ],
    [
      url('https://127.0.0.1:2379'),
      /https:\/\/127.0.0.1:2379 needs --cert-file and --key-file: --cert-file is missing/,
    ],
    [{ ...url('https://127.0.0.1:2379'), 'cert-file': cert }, /--key-file is missing/],
    [
      { ...url('https://127.0.0.1:2379'), ...pair, 'client-cert-auth': 'true' },
      /--client-cert-auth needs --trusted-ca-/,
    ],
    [{ ...url('http://127.0.0.1:2379'), ...pair }, /--cert-file has no effect for http:\/\/127.0.0.1:2379/],
    [{ 'client-cert-auth': 'true' }, /--client-cert-auth has no effect without --listen-client-urls/],
    [{ ...url('https://127.0.0.1:1'), ...pair, 'cert-file': '/none' }, /--cert-file: "\/none" cannot be read: ENOENT/],
    [
      { ...url('https://127.0.0.1:1'), ...pair, 'cert-file': junk },
      /--cert-file: ".*junk.pem" is not a usable PEM file/,
    ],
    [{ ...url('https://127.0.0.1:1'), ...pair, 'key-file': cert }, /--key-file: ".*cert.pem" is not a usable PEM file/],
    [{ ...url('https://127.0.0.1:1'), ...pair, 'key-file': otherKey }, /other.pem" does not match --cert-file/],
    [{ ...url('https://127.0.0.1:1'), ...pair, 'trusted-ca-file': junk }, /--trusted-ca-file: .* no certificate found/],
  ];
  for (const [flags, text] of cases) {
    test(Object.entries(flags).flat().join(' ').replaceAll(`${directory}/`, ''), () => {
      assert.throws(
        () => {
          const read = values(flags);
          etcdApiListeners(read);
          advertisedUrls(read);
        },
        (error) => error instanceof ConfigError && text.test(error.message),
      );
    });
  }
});

describe('valid flags of the etcd API', () => {
  test('there is no listener without --listen-client-urls', () => {
    assert.equal(etcdApiListeners(values({})), null);
    assert.deepEqual(advertisedUrls(values({})), []);
  });

  test('loopback URLs need neither TLS nor other flags', () => {
    const read = values(url('http://127.0.0.1:2379,http://localhost:23790/,http://[::1]:2379'));
    assert.deepEqual(etcdApiListeners(read), [
      { url: 'http://127.0.0.1:2379', tls: null, namesUser: false },
      { url: 'http://localhost:23790', tls: null, namesUser: false },
      { url: 'http://[::1]:2379', tls: null, namesUser: false },
    ]);
    assert.deepEqual(advertisedUrls(read), ['http://127.0.0.1:2379', 'http://localhost:23790', 'http://[::1]:2379']);
    assert.deepEqual(openToOthers(etcdApiListeners(read) ?? []), []);
  });

  test('a URL is reported as open if other hosts can use it without a client certificate', () => {
    const guarded = etcdApiListeners(values({ ...url('https://10.0.0.1:2379'), ...pair })) ?? [];
    assert.deepEqual(openToOthers(guarded), []);
    const open = guarded.map((each) => ({ ...each, needsUsers: false }));
    assert.deepEqual(openToOthers(open), ['https://10.0.0.1:2379']);
    const shut = etcdApiListeners(values({ ...url('https://10.0.0.1:2379'), ...pair, 'trusted-ca-file': ca })) ?? [];
    assert.deepEqual(openToOthers(shut), []);
    assert.equal(shut[0]?.tls?.clientCa?.toString(), authority.certificate);
    const bare = etcdApiListeners(values({ ...url('http://10.0.0.1:2379'), 'insecure-listen': 'true' })) ?? [];
    assert.deepEqual(openToOthers(bare), ['http://10.0.0.1:2379']);
  });

  test('a URL needs users if nothing else keeps other hosts out', () => {
    const remote = { ...url('https://10.0.0.1:2379'), ...pair };
    const forHttp = { ...url('http://127.0.0.1:2379'), ...pair, 'listen-client-http-urls': 'https://10.0.0.1:2380' };
    for (const [flags, expected] of [
      [remote, true],
      [forHttp, true],
      [{ ...forHttp, 'enable-grpc-gateway': 'false' }, undefined],
      [{ ...remote, 'trusted-ca-file': ca }, undefined],
      [{ ...remote, 'insecure-listen': 'true' }, undefined],
      [{ ...remote, ...url('https://127.0.0.1:2379') }, undefined],
    ] as const) {
      assert.equal(etcdApiListeners(values(flags))?.at(-1)?.needsUsers, expected, JSON.stringify(flags));
    }
  });

  test('--advertise-client-urls sets the address for clients, even without a listener', () => {
    const read = values({
      ...url('http://0.0.0.0:2379'),
      'insecure-listen': 'true',
      'advertise-client-urls': 'http://n1.example:2379',
    });
    assert.equal(etcdApiListeners(read)?.length, 1);
    assert.deepEqual(advertisedUrls(read), ['http://n1.example:2379']);
    const gateway = values({ 'advertise-client-urls': 'http://gateway:2379' });
    assert.deepEqual([etcdApiListeners(gateway), advertisedUrls(gateway)], [null, ['http://gateway:2379']]);
  });
});

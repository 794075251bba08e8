/** The key derived from a file is the same in every version, since members of several versions work together. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { chmodSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readPeerKey } from '../../server/options/peer-key.js';
import { newAuthority } from '../access/certificates.js';
import { silentLogger, testSettings } from '../actors/test-ports.js';
import { temporaryDirectory } from '../support/directories.js';

const directory = temporaryDirectory();

/** The first bytes of the key, and the number of warnings. */
function keyOf(content: string | Buffer): readonly [string, number] {
  const file = join(directory, 'peer.key');
  writeFileSync(file, content);
  return keyIn(file);
}

function keyIn(file: string, isInsecure = false): readonly [string, number] {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (what: string) => void warnings.push(what) };
  const settings = testSettings({ initial_members: ['a', 'b'] });
  return [
    Buffer.from(
      readPeerKey({ 'peer-key-file': file, 'insecure-peer-key': isInsecure }, settings, logger) ?? [],
    ).toString('hex', 0, 8),
    warnings.length,
  ];
}

const secret = '0123456789abcdef0123456789abcdef';

test('line ends, white space and a byte order mark around the secret do not change the key', () => {
  for (const content of [secret, `${secret}\n`, `${secret}\r\n`, `\uFEFF${secret}\n`, ` ${secret}  \n\n`]) {
    assert.deepEqual(keyOf(content), ['703e24ed6708026e', 0], JSON.stringify(content));
  }
});

test('a file that is not UTF-8 keeps the key that it always had, with a warning', () => {
  assert.deepEqual(keyOf(Buffer.from(`\uFEFF${secret}\r\n`, 'utf16le')), ['7c26315d128ca788', 1]);
  assert.deepEqual(keyOf(Buffer.from(`${secret}\n`, 'utf16le')), ['9dc6a1f4bc5f9133', 1]);
  assert.deepEqual(keyOf(Buffer.from('schlüssel-schlüssel\n', 'latin1')), ['a1279b60282b518a', 1]);
});

test("a TLS key, which etcd's flag of the same name expects, causes a warning", () => {
  const { key, certificate } = newAuthority('peer');
  for (const content of [key, certificate + key]) assert.equal(keyOf(content)[1], 1);
});

test('a public file is refused in each encoding, unless a flag allows it', () => {
  const { certificate } = newAuthority('peer');
  const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
  const ofSsh = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA anna@host';
  const binary = new X509Certificate(certificate).raw;
  const others = [`age1${'q'.repeat(58)}`, `UA${'B'.repeat(54)}`, 'ecdsa-sha2-nistp256 AAAAE2VjZHNh'];
  for (const content of [certificate, btoa(certificate), binary, publicKey, ofSsh, ...others, Buffer.alloc(65)]) {
    assert.throws(() => keyOf(content), /and so no secret.*--insecure-peer-key/);
    assert.equal(keyIn(join(directory, 'peer.key'), true)[0].length, 16);
  }
});

test('a key that all can read is made private or refused, unless it is a mounted secret', () => {
  delete process.env['KUBERNETES_SERVICE_HOST'];
  // A private TMPDIR would hide the key from other users.
  const folder = temporaryDirectory('/tmp');
  const file = join(folder, 'peer.key');
  const warningsAt = (folderMode: number, fileMode: number): number => {
    chmodSync(folder, folderMode);
    chmodSync(file, fileMode);
    return keyIn(file)[1];
  };
  writeFileSync(file, secret.repeat(2));
  assert.equal(warningsAt(0o755, 0o644), 1);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  writeFileSync(file, 'root:x:0:0:root:/root:/bin/sh');
  for (const mode of [0o644, 0o602]) assert.throws(() => warningsAt(0o755, mode), /every user .* chmod 600/);
  assert.equal(statSync(file).mode & 0o777, 0o602, 'another program may need such a file');
  assert.equal(warningsAt(0o700, 0o644), 0);
  assert.equal(warningsAt(0o755, 0o440), 0, 'as a credential of systemd');

  const version = join(folder, '..2026_01_31_12_00_00.123');
  mkdirSync(version);
  chmodSync(version, 0o755);
  writeFileSync(join(version, 'peer.key'), secret);
  rmSync(file);
  symlinkSync(join(version, 'peer.key'), file);
  assert.equal(warningsAt(0o755, 0o644), 0, 'as a secret of Kubernetes');
});

/** The key derived from a file is the same in every version, since members of several versions work together. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readPeerKey } from '../../server/options/peer-key.js';
import { newAuthority } from '../access/certificates.js';
import { silentLogger, testSettings } from '../actors/test-ports.js';

const directory = mkdtempSync(join(tmpdir(), 'quorate-peer-key-'));
after(() => rmSync(directory, { recursive: true }));

/** The beginning of the key, and how many warnings there were. */
function keyOf(content: string | Buffer): readonly [string, number] {
  const file = join(directory, 'peer.key');
  writeFileSync(file, content);
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (what: string) => void warnings.push(what) };
  const settings = testSettings({ initial_members: ['a', 'b'] });
  return [Buffer.from(readPeerKey(file, settings, logger) ?? []).toString('hex', 0, 8), warnings.length];
}

const secret = '0123456789abcdef0123456789abcdef';

test('line ends, white space and a byte order mark around the secret are no part of it', () => {
  for (const content of [secret, `${secret}\n`, `${secret}\r\n`, `\uFEFF${secret}\n`, ` ${secret}  \n\n`]) {
    assert.deepEqual(keyOf(content), ['703e24ed6708026e', 0], JSON.stringify(content));
  }
});

test('a file that is not UTF-8 keeps the key that it always had, with a warning', () => {
  assert.deepEqual(keyOf(Buffer.from(`\uFEFF${secret}\r\n`, 'utf16le')), ['7c26315d128ca788', 1]);
  assert.deepEqual(keyOf(Buffer.from(`${secret}\n`, 'utf16le')), ['9dc6a1f4bc5f9133', 1]);
  assert.deepEqual(keyOf(Buffer.from('schlüssel-schlüssel\n', 'latin1')), ['a1279b60282b518a', 1]);
});

test("a TLS key, which etcd's flag of this name takes, is warned of", () => {
  assert.equal(keyOf(newAuthority('peer').key)[1], 1);
});

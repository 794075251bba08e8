/** What a node's report says about its machine. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hostFacts } from '../../server/serve/host-facts.js';
import { routeCertificates } from '../../server/tls/certificate.js';
import { temporaryDirectory } from '../support/directories.js';

test('the host reports its disk space, its open listeners and its readable certificates', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'cert.pem');
  writeFileSync(file, (await routeCertificates(new Uint8Array(32), ['localhost'])).cert);
  const listeners = ['http://0.0.0.0:2379', 'http://127.0.0.1:2379'].map((url) => ({
    url,
    tls: null,
    namesUser: false,
  }));
  const host = hostFacts(
    directory,
    { 'cert-file': file, cacert: file, cert: directory, 'peer-cert-file': `${file}.gone` },
    listeners,
  );
  assert.deepEqual(host.open_listeners, ['http://0.0.0.0:2379']);
  const space = await host.diskSpace();
  assert.ok(space !== undefined && space.free_bytes > 0 && space.free_bytes <= space.total_bytes);
  const endYear = (left_ms: number): number => new Date(Date.now() + left_ms - 86_400_000).getUTCFullYear();
  const found = (await host.certificates()).map(({ flag, left_ms }) => `${flag} ${endYear(left_ms)}`);
  assert.deepEqual(found, ['cert-file 9999', 'cacert 9999']);
});

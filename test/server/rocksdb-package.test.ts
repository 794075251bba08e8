/** When the package rocksdb does not load, the error says why. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/directories.js';

/** The error of a process that takes the package's binary from `folder`, and is too old for the other package. */
function errorWith(folder: string): string {
  const script = `
    const { loadRocksdb } = await import('${new URL('../../server/serve/rocksdb-package.js', import.meta.url).href}');
    Object.defineProperty(process.versions, 'node', { value: '20.0.0' });
    await loadRocksdb().catch((error) => process.stdout.write(error.message));`;
  const env = { ...process.env, ROCKSDB_PREBUILD: folder };
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { env });
  assert.equal(status, 0, stderr.toString());
  return stdout.toString();
}

test('a missing binary and a broken one are told apart, on one line', () => {
  const folder = temporaryDirectory();
  assert.match(errorWith(folder), /^RocksDB's .* does not load .*: No native build was found .* needs Node.js 22.*$/);
  const prebuilds = join(folder, 'prebuilds', `${process.platform}-${process.arch}`);
  mkdirSync(prebuilds, { recursive: true });
  writeFileSync(join(prebuilds, 'node.napi.node'), 'no binary');
  assert.match(errorWith(folder), /^RocksDB's .* does not load .*node\.napi\.node.* needs Node.js 22.*$/);
});

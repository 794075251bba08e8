/** When neither package of RocksDB loads, the error says why. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/directories.js';

/** What a process prints that takes the first package's binary from `folder`, and has that version of the second. */
function outcomeWith(folder: string, version = '2.14.9'): string {
  const script = `
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { loadRocksdb } = await import('${new URL('../../server/serve/rocksdb-package.js', import.meta.url).href}');
    const { readFileSync } = fs;
    fs.readFileSync = (path, ...rest) =>
      String(path).endsWith('rocksdb-js/package.json') ? '{"version":"${version}"}' : readFileSync(path, ...rest);
    syncBuiltinESMExports();
    process.stdout.write(await loadRocksdb().then(() => 'loaded', (error) => error.message));`;
  const env = { ...process.env, ROCKSDB_PREBUILD: folder };
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { env });
  assert.equal(status, 0, stderr.toString());
  return stdout.toString();
}

test('a missing binary and a broken one are told apart, on one line', () => {
  const folder = temporaryDirectory();
  assert.match(outcomeWith(folder), /^RocksDB's .* does not load .*: No native build was found .* Its substitute .*$/);
  const prebuilds = join(folder, 'prebuilds', `${process.platform}-${process.arch}`);
  mkdirSync(prebuilds, { recursive: true });
  writeFileSync(join(prebuilds, 'node.napi.node'), 'no binary');
  assert.match(outcomeWith(folder), /^RocksDB's .* does not load .*node\.napi\.node.* Its substitute .*$/);
});

test('the second package is taken from 2.15 on, and refused in other versions', () => {
  const folder = temporaryDirectory();
  for (const version of ['2.15.0', '2.100.0']) assert.equal(outcomeWith(folder, version), 'loaded');
  for (const version of ['1.20.0', '2.9.0', '2.14.9', '3.15.0']) {
    assert.match(outcomeWith(folder, version), new RegExp(`rocksdb-js@\\^2\\.15 .* has version ${version}, but`));
  }
});

/** What is packed in a used clone holds none of its keys and settings. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/directories.js';

const skip = !existsSync('.git') && 'not a clone';
const folder = temporaryDirectory();

function write(path: string, text = ''): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}

test('of deploy/ and docs/, npm packs the tracked files, and no key or settings', { skip }, () => {
  const tracked = execFileSync('git', ['ls-files', 'deploy', 'docs'], { encoding: 'utf8' }).trim().split('\n');
  const ofUser = ['deploy/peer.key', 'deploy/.env', 'deploy/k8s/values.yaml', 'deploy/bin/tls.key', 'docs/backup.db'];
  for (const path of [...tracked, ...ofUser]) write(join('clone', path));
  const { name, version, files } = JSON.parse(readFileSync('package.json', 'utf8')) as Record<string, unknown>;
  write('clone/package.json', JSON.stringify({ name, version, files }));
  const options = { cwd: join(folder, 'clone'), encoding: 'utf8' } as const;
  const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--offline'], options);
  const packed = [...listing.matchAll(/"path": "((?:deploy|docs)\/.*)"/g)].map(([, path]) => path);
  const wanted = tracked.filter((path) => !/^deploy\/(helm|\w+-package)\/|\.gif$/.test(path));
  assert.deepEqual(packed.sort(), wanted.sort());
});

test('a release refuses a package with a file that is neither tracked nor built', { skip }, () => {
  const check = () => {
    execFileSync('tar', ['-czf', 'package.tgz', 'package'], { cwd: folder });
    const script = `(await import('./scripts/release/tracked.mjs')).requireTracked(process.argv[1], '.');`;
    return spawnSync(process.execPath, ['--input-type=module', '-e', script, join(folder, 'package.tgz')]);
  };
  write('package/dist/built.js');
  cpSync('LICENSE', join(folder, 'package/LICENSE'));
  assert.equal(check().status, 0);
  write('package/docs/passwords.md');
  assert.match(check().stderr.toString(), /git does not track docs\/passwords\.md/);
});

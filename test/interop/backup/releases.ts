/**
 * `npm run test:etcd-releases [-- 3.6.17 …]`: builds etcd releases from their Go modules and runs this folder's tests
 * with each on PATH. A build takes minutes, so it is kept in the user's cache directory.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const releases = process.argv.length > 2 ? process.argv.slice(2) : ['3.5.36', '3.6.17', '3.7.4'];
const modules = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
};
const cache = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'quorate');
const runner = fileURLToPath(new URL('../../../../test/run.mjs', import.meta.url));

function fail(reason: string): never {
  process.stderr.write(`${reason}\n`);
  process.exit(1);
}

function go(cwd: string, ...args: readonly string[]): void {
  const env = { ...process.env, CGO_ENABLED: '0', GOWORK: 'off' };
  const { error, status } = spawnSync('go', args, { cwd, env, stdio: 'inherit' });
  if (error !== undefined) fail(`building etcd needs Go on PATH: ${error.message}`);
  if (status !== 0) fail(`go ${args.join(' ')} failed in ${cwd}`);
}

/** `go install` refuses etcd's modules because of their replace directives, so an empty module requires them. */
function build(release: string, directory: string): void {
  const missing = Object.entries(modules).filter(([name]) => !existsSync(join(directory, name)));
  if (missing.length === 0) return;
  const module = join(directory, 'module');
  mkdirSync(module, { recursive: true });
  writeFileSync(join(module, 'go.mod'), 'module etcd-release\n\ngo 1.27\n');
  go(module, 'get', ...Object.values(modules).map((path) => `${path}@v${release}`));
  for (const [name, path] of missing) {
    go(module, 'build', '-mod=mod', '-gcflags=all=-dwarf=false', '-ldflags=-s -w', '-o', name, path);
    renameSync(join(module, name), join(directory, name));
  }
}

function passes(release: string): boolean {
  const directory = join(cache, `etcd-${release}`);
  process.stdout.write(`# etcd ${release} in ${directory}\n`);
  build(release, directory);
  const env = { ...process.env, PATH: `${directory}${delimiter}${process.env['PATH']}` };
  return spawnSync(process.execPath, [runner, 'interop/backup/'], { env, stdio: 'inherit' }).status === 0;
}

for (const release of releases) {
  if (!/^3\.([5-9]|\d\d)\.\d+(-[\w.]+)?$/.test(release))
    fail(`"${release}": give a release from 3.5 on, such as 3.6.17`);
}
const failed = releases.filter((release) => !passes(release));
if (failed.length > 0) fail(`failed with etcd ${failed.join(', ')}`);
process.stdout.write(`passed with etcd ${releases.join(', ')}\n`);

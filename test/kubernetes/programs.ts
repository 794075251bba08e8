/** Finds Kubernetes' programs in KUBERNETES_BIN, or builds them. A failure ends this process. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../../../', import.meta.url));
export const cache = join(root, '.cache');
export const controlPlanePrograms = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

export function fail(reason: string): never {
  process.stderr.write(`${reason}\n`);
  process.exit(1);
}

export function runOrFail(advice: string, program: string, args: readonly string[], cwd = root): void {
  const { error, status } = spawnSync(program, args, { cwd, stdio: 'inherit' });
  if (status !== 0) fail(`${program} failed (${error?.message ?? `exit code ${status}`}): ${advice}`);
}

/** Builds the tools of `programs/go.mod`, and returns their folder. Go skips what is up to date. */
export function buildControlPlane(): string {
  const module = join(root, 'test', 'kubernetes', 'programs');
  const version = /k8s\.io\/kubernetes (v\S+)/.exec(readFileSync(join(module, 'go.mod'), 'utf8'))?.[1];
  const folder = join(cache, 'kubernetes');
  const flags = `-ldflags=-s -w -X k8s.io/component-base/version.gitVersion=${version}`;
  const args = ['CGO_ENABLED=0', `GOBIN=${folder}`, 'go', 'install', flags, 'tool'];
  runOrFail('install Go 1.27, or set KUBERNETES_BIN to a folder with the programs', 'env', args, module);
  return folder;
}

/** A temporary directory for a run, with links to the programs in its folder `bin`. */
export function newDirectory(programs: readonly string[], provide: () => string): string {
  const given = process.env['KUBERNETES_BIN'] ?? '';
  const folder = given === '' ? provide() : resolve(given);
  const missing = programs.filter((name) => !existsSync(join(folder, name))).join(', ');
  if (missing !== '') fail(`${folder} lacks ${missing}: set KUBERNETES_BIN to a folder that has them`);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-'));
  mkdirSync(join(directory, 'bin'));
  for (const name of programs) symlinkSync(join(folder, name), join(directory, 'bin', name));
  return directory;
}

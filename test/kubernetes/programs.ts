/** Finds Kubernetes' programs in KUBERNETES_BIN, or installs them. A failure ends this process. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../../../', import.meta.url));
export const cache = join(root, '.cache');
const kubernetesVersion = '1.34.3';
const packages = [
  `kubernetes-server=${kubernetesVersion}`,
  `kubernetes-client=${kubernetesVersion}`,
  'kubernetes-helm=4.2.0',
];
export const controlPlanePrograms = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

export function fail(reason: string): never {
  process.stderr.write(`${reason}\n`);
  process.exit(1);
}

export function runOrFail(advice: string, program: string, args: readonly string[], cwd = root): void {
  const { error, status } = spawnSync(program, args, { cwd, stdio: 'inherit' });
  if (status !== 0) fail(`${program} failed (${error?.message ?? `exit code ${status}`}): ${advice}`);
}

function kubernetesFolder(programs: readonly string[]): string {
  const given = process.env['KUBERNETES_BIN'] ?? '';
  const prefix = join(cache, `kubernetes-${kubernetesVersion}`);
  const folder = given === '' ? join(prefix, 'bin') : resolve(given);
  const missing = () => programs.filter((name) => !existsSync(join(folder, name))).join(', ');
  if (given === '' && missing() !== '') {
    const source = ['--override-channels', '--channel=conda-forge', ...packages];
    const advice = `install micromamba, or set KUBERNETES_BIN to a folder with ${missing()}`;
    runOrFail(advice, 'micromamba', ['create', '--yes', '--quiet', `--prefix=${prefix}`, ...source]);
  }
  if (missing() !== '') fail(`${folder} lacks ${missing()}: set KUBERNETES_BIN to a folder that has them`);
  return folder;
}

/** A temporary directory for a run, with links to the programs in its folder `bin`. */
export function newDirectory(programs: readonly string[]): string {
  const folder = kubernetesFolder(programs);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-'));
  mkdirSync(join(directory, 'bin'));
  for (const name of programs) symlinkSync(join(folder, name), join(directory, 'bin', name));
  return directory;
}

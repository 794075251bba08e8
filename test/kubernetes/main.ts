/**
 * `npm run test:kubernetes`: finds or builds the programs, then runs `steps.ts` in namespaces of its own.
 * There kubeadm's ports are free, nothing else can be reached, and every process ends with the run.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, Option } from 'commander';
import { hosts } from './kubeadm.js';
import type { Run } from './processes.js';
import { buildControlPlane, cache, controlPlanePrograms, fail, newDirectory, root, runOrFail } from './programs.js';

function realEtcd(): string {
  const candidates = (process.env['PATH'] ?? '').split(delimiter).map((folder) => resolve(folder, 'etcd'));
  const program = candidates.find((path) => existsSync(path)) ?? fail('--store etcd needs etcd 3.7 or later on PATH');
  const version = /Version: (\S+)/.exec(spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout)?.[1];
  if (/^3\.[0-6]\./.test(version ?? '')) fail(`${program} is etcd ${version}: RangeStream needs 3.7 or later`);
  return program;
}

/** Optimising Kubernetes' libraries would double the time of the first build. */
function buildController(): string {
  const program = join(cache, 'envtest.test');
  const args = ['test', '-c', '-vet=off', '-gcflags=all=-N -l', '-ldflags=-s -w', '-o', program];
  runOrFail('envtest needs Go 1.27 or later', 'go', args, join(root, 'test', 'kubernetes', 'envtest'));
  return program;
}

const { store, only, busy } = new Command('npm run test:kubernetes --')
  .addOption(new Option('--store <name>', 'etcd is the one on PATH').choices(['quorate', 'etcd']).default('quorate'))
  .addOption(new Option('--only <part>', 'run one part').choices(['envtest', 'kubeadm']))
  .option('--busy', 'give the controllers longer leases, for a machine that has other work')
  .parse()
  .opts<{ store: string; only?: string; busy?: true }>();

const unshare = ['--map-root-user', '--net', '--pid', '--mount-proc', '--kill-child'];
const network = [
  'ip link set lo up',
  ...hosts.map(({ address }) => `ip address add ${address}/32 dev lo`),
  // etcd wants a peer's source address in its certificate, and kubeadm puts 127.0.0.1 into all of them.
  ...hosts.map(({ address }) => `ip route replace table local local ${address} dev lo src 127.0.0.1`),
  'ip route add default dev lo',
].join(' && ');
process.env['PATH'] += `${delimiter}/usr/sbin${delimiter}/sbin`;
runOrFail('this needs Linux with user namespaces, and iproute2', 'unshare', [...unshare, 'sh', '-c', network]);

const etcd = store === 'etcd' ? realEtcd() : join(root, 'deploy', 'bin', 'quorate-etcd');
const controller = only === 'kubeadm' ? undefined : buildController();

const directory = newDirectory(['kubeadm', ...controlPlanePrograms], buildControlPlane);
symlinkSync(etcd, join(directory, 'bin', 'etcd'));

const run: Run = { directory, controller, withKubeadm: only !== 'envtest', isBusy: busy === true };
const steps = [process.execPath, fileURLToPath(new URL('steps.js', import.meta.url)), JSON.stringify(run)];
// The shell stays as process 1, which collects orphans: Node.js would leave them as zombies.
const child = spawn('unshare', [...unshare, 'sh', '-c', `${network} && "$@"; exit $?`, 'sh', ...steps], {
  stdio: 'inherit',
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
await once(child, 'exit');
if (child.exitCode !== 0) fail(`logs and data are kept in ${directory}`);
rmSync(directory, { recursive: true });

/**
 * `npm run test:chart`: finds the programs, then runs `cluster.ts` in namespaces and cgroups of its own.
 * Nothing else can be reached from there, and every process, mount and firewall rule ends with the run.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { basename, delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { version } from '../../../server/system/version.js';
import { until } from '../../kubernetes/processes.js';
import { cache, controlPlanePrograms, fail, newDirectory, root, runOrFail } from '../../kubernetes/programs.js';
import { createCgroups, removeCgroup } from './cgroups.js';
import { cniFolder, host } from './node.js';

const debianPackages = 'buildah catatonit containerd containernetworking-plugins dnsmasq-base iproute2 iptables';
const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin'];

function find(name: string): string {
  const found = folders.map((folder) => resolve(folder, name)).find((path) => existsSync(path));
  return found ?? fail(`${name} is missing: apt-get install ${debianPackages}`);
}

/** From 1.35 on, the kubelet refuses cgroups of version 1 by default. */
function installKubernetes(): string {
  const release = '1.34.3';
  const prefix = join(cache, `kubernetes-${release}`);
  const packages = [`kubernetes-server=${release}`, `kubernetes-client=${release}`, 'kubernetes-helm=4.2.0'];
  const args = ['create', '--yes', '--quiet', `--prefix=${prefix}`, '--override-channels', '--channel=conda-forge'];
  const advice = 'install micromamba, or set KUBERNETES_BIN to a folder with the programs';
  if (!existsSync(join(prefix, 'bin', 'helm'))) runOrFail(advice, 'micromamba', [...args, ...packages]);
  return join(prefix, 'bin');
}

const { image, shell, staleDns } = new Command('npm run test:chart --')
  .option('--image <file>', 'an OCI archive', join(root, 'release', `quorate-${version}-image-${process.arch}.oci.tar`))
  .option('--shell', 'open a shell with helm and kubectl instead of running the checks')
  .option('--stale-dns', "answer with the pods' addresses of 30 s ago, as CoreDNS's cache may")
  .parse()
  .opts<{ image: string; shell?: true; staleDns?: true }>();

if (process.getuid?.() !== 0) fail('a kubelet needs Linux and root');
if (!existsSync(image)) fail(`${image} is missing: build it with npm run release, or name another with --image`);
const programs = ['buildah', 'catatonit', 'containerd', 'ctr', 'dnsmasq', 'ip', 'iptables', `${cniFolder}/ptp`].map(
  find,
);
const kubernetes = ['kubeadm', 'kubelet', 'kube-proxy', 'kubectl', 'helm', ...controlPlanePrograms];
const directory = newDirectory(kubernetes, installKubernetes);
const bin = join(directory, 'bin');
for (const path of programs) symlinkSync(path, join(bin, basename(path)));
symlinkSync(join(root, 'deploy', 'bin', 'quorate-etcd'), join(bin, 'etcd'));

const compiled = (name: string) => [process.execPath, fileURLToPath(new URL(name, import.meta.url))];
const cgroups = createCgroups(basename(directory));
const enter = cgroups.map((folder) => `echo $$ >'${folder}/cgroup.procs'`).join(' && ');
const command = [
  ...['unshare', '--cgroup', '--ipc', '--net', '--uts', '--pid', '--mount-proc', '--kill-child'],
  ...['sh', join(root, 'test', 'release', 'chart', 'isolate.sh'), directory, host.address],
  ...[...compiled('cluster.js'), directory, resolve(image), staleDns ? '30000' : '0'],
  ...(shell ? ['bash'] : compiled('checks.js')),
];
// None of the caller's variables, which may name another cluster or a proxy.
const env = { PATH: [bin, ...folders].join(delimiter), HOME: directory, TERM: process.env['TERM'] };
const child = spawn('sh', ['-c', `${enter} && exec "$@"`, 'sh', ...command], { env, stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
await once(child, 'exit');
for (const folder of cgroups) await until(`${folder} is removed`, () => removeCgroup(folder));
if (child.exitCode !== 0) fail(`logs and data are kept in ${directory}`);
rmSync(directory, { recursive: true });

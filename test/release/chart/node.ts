/** The one node: containerd with its images, a kubelet and kube-proxy. */
import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { folderOf, hosts } from '../../kubernetes/kubeadm.js';
import { start, until } from '../../kubernetes/processes.js';
import { ctr, run } from './commands.js';

export const host = hosts[0] ?? assert.fail('there are no hosts');
export const cniFolder = '/usr/lib/cni';
const podNetwork = '10.244.0.0/16';
const pauseImage = 'localhost/pause:1';

function write(path: string, content: string | object): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

/** The container that holds a pod's namespaces. Kubernetes' own would come from a registry. */
async function buildPauseImage(directory: string): Promise<string> {
  const archive = join(directory, 'pause.tar');
  const buildah = (...args: string[]) => run('buildah', '--storage-driver=vfs', ...args);
  const container = await buildah('from', '--cni-config-dir=/run/buildah-cni', 'scratch');
  await buildah('copy', container, realpathSync(join(directory, 'bin', 'catatonit')), '/pause');
  await buildah('config', '--entrypoint=["/pause", "-P"]', container);
  await buildah('commit', container, `oci-archive:${archive}:${pauseImage}`);
  return archive;
}

export async function startContainerd(directory: string, image: string): Promise<void> {
  const ipam = { type: 'host-local', subnet: podNetwork, routes: [{ dst: '0.0.0.0/0' }] };
  const network = { cniVersion: '0.4.0', name: 'pods', plugins: [{ type: 'ptp', ipam }] };
  const configuration = `
    version = 2
    disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${pauseImage}"
    restrict_oom_score_adj = true
    disable_apparmor = true
    [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "${cniFolder}"
    conf_dir = "${dirname(write(join(directory, 'cni', 'pods.conflist'), network))}"
  `;
  start(directory, 'containerd', ['containerd', '--config', write(join(directory, 'containerd.toml'), configuration)]);
  await until('containerd answers', () => ctr('version'));
  for (const archive of [await buildPauseImage(directory), image]) await ctr('images', 'import', archive);
}

export function startKubelet(directory: string): void {
  const folder = folderOf(directory, host);
  const configuration = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    address: host.address,
    authentication: { x509: { clientCAFile: join(folder, 'pki', 'ca.crt') } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [host.address],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    protectKernelDefaults: true,
    oomScoreAdj: 0,
    failSwapOn: false,
    volumePluginDir: join(folder, 'plugins'),
    // The disk is the machine's, and a deleted image could not be pulled again.
    evictionHard: { 'nodefs.available': '100Mi' },
    imageGCHighThresholdPercent: 100,
  };
  start(directory, 'kubelet', [
    'kubelet',
    `--config=${write(join(directory, 'kubelet.json'), configuration)}`,
    `--kubeconfig=${join(folder, 'kubelet.conf')}`,
    `--hostname-override=${host.name}`,
    `--node-ip=${host.address}`,
  ]);
  start(directory, 'kube-proxy', [
    'kube-proxy',
    `--kubeconfig=${join(folder, 'super-admin.conf')}`,
    `--hostname-override=${host.name}`,
    `--cluster-cidr=${podNetwork}`,
    '--healthz-bind-address=127.0.0.1:10256',
    '--oom-score-adj=0',
    // The size of that table belongs to the whole machine.
    '--conntrack-max-per-core=0',
  ]);
}

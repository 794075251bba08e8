/** Starts Kubernetes inside the namespaces that `main.ts` has made, then runs a command against it. */
import { spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { adminOf, commandOf, folderOf, runKubeadm } from '../../kubernetes/kubeadm.js';
import { report, start, until } from '../../kubernetes/processes.js';
import { provideVolumes, startDns } from './add-ons.js';
import { host, startContainerd, startKubelet } from './node.js';

const [directory = '', image = '', dnsDelay_ms, program = '', ...args] = process.argv.slice(2);
const folder = folderOf(directory, host);
const startStaticPod = (name: string, flags = {}) => start(directory, name, commandOf(folder, name, flags));

const version = runKubeadm(directory);
cpSync(join(folder, 'super-admin.conf'), join(directory, '.kube', 'config'));
const api = adminOf(folder);
startStaticPod('etcd');
await startContainerd(directory, image);
await until('the store is ready', async () => (await fetch('http://127.0.0.1:2381/readyz')).ok);
startStaticPod('kube-apiserver');
await until('the API server is ready', () => api.read('/readyz'));
startStaticPod('kube-scheduler', { 'leader-elect': 'false' });
startStaticPod('kube-controller-manager', {
  'leader-elect': 'false',
  'flex-volume-plugin-dir': join(folder, 'plugins'),
});
startKubelet(directory);
await until('controllers run', () => api.read('/api/v1/namespaces/default/serviceaccounts/default'));
await startDns(directory, api, Number(dnsDelay_ms));
await provideVolumes(directory, api);
await until('the node takes pods', async () => {
  const { spec } = await api.call<{ spec: { taints?: unknown } }>('GET', `/api/v1/nodes/${host.name}`);
  return spec.taints === undefined;
});
report(`Kubernetes ${version} runs in ${directory}`);

// Kubernetes ends with its namespace.
spawn(program, args, { stdio: 'inherit' }).on('exit', (code) => process.exit(code ?? 1));

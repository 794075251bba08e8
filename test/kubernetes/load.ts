/** The process behind the benchmark's `runKubernetes`: a control plane on 127.0.0.1, and its work with pods. */
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { handleSignals } from '../../server/process/command-signals.js';
import { errorText } from '../../server/errors/error-text.js';
import { onStop } from '../../server/process/process-control.js';
import { freePorts } from '../process/support/ports.js';
import { writeCertificates } from '../cli/quorate-etcd/users.js';
import { Endpoint } from './endpoint.js';
import { storeRequests } from './metrics.js';
import { Pods } from './pods.js';
import { killAll, start, stop, until } from './processes.js';
import { buildControlPlane, controlPlanePrograms, fail, newDirectory } from './programs.js';

interface Page {
  readonly metadata: { readonly continue?: string };
}

const run_max_s = 300;
/** With more calls at once, the store's writes would share batches that those of real kubelets do not. */
const kubelet_calls_max = 16;
const lone_objects = 100;
const [endpoints = '', podCount = ''] = process.argv.slice(2);
const directory = newDirectory(controlPlanePrograms, buildControlPlane);

const abandon = (reason: string) => fail(`${reason}\nlogs are kept in ${directory}`);
process.on('exit', killAll);
process.on('uncaughtException', (error) => abandon(errorText(error)));
handleSignals();
onStop('command', (why) => abandon(`stopped: ${why}`));
setTimeout(() => abandon(`not done after ${run_max_s} s`), run_max_s * 1_000);

const [port = 0] = await freePorts(1);
const server = `https://127.0.0.1:${port}`;
const { ca, cert, key } = writeCertificates(directory);
const token = randomUUID();
const api = new Endpoint(server, { ca: readFileSync(ca), token });
const kubeconfig = {
  'current-context': 'load',
  clusters: [{ name: 'load', cluster: { server, 'certificate-authority': ca } }],
  users: [{ name: 'load', user: { token } }],
  contexts: [{ name: 'load', context: { cluster: 'load', user: 'load' } }],
};
writeFileSync(join(directory, 'kubeconfig'), JSON.stringify(kubeconfig));
writeFileSync(join(directory, 'tokens'), `${token},admin,1,system:masters\n`);

function run(name: string, flags: Readonly<Record<string, string | number>>) {
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  // All members of the store share one session. Beside three more, they would be starved, and write in large batches.
  return start(directory, name, [name, '--bind-address=127.0.0.1', ...words], { hasOwnSession: false });
}

/** Requests that come one at a time, as from an operator's tools. Events have no cache, so the store lists them. */
async function askOneByOne(): Promise<void> {
  const namespace = '/api/v1/namespaces/default';
  for (let number = 0; number < lone_objects; number++) {
    const object = { metadata: { name: `lone-${number}` }, data: { text: 'x'.repeat(2_000) } };
    await api.call('POST', `${namespace}/configmaps`, object);
    await api.read(`${namespace}/secrets`);
  }
  let next: string | undefined = '';
  while (next !== undefined) {
    const page: Page = await api.call('GET', `/api/v1/events?limit=100&continue=${encodeURIComponent(next)}`);
    next = page.metadata.continue;
  }
}

const begun_ms = performance.now();
const apiServer = run('kube-apiserver', {
  'etcd-servers': endpoints,
  'etcd-prefix': `/${basename(directory)}`,
  'etcd-compaction-interval': '15s',
  'etcd-db-metric-poll-interval': '5s',
  'event-ttl': '30s',
  'secure-port': port,
  'advertise-address': '127.0.0.1',
  'endpoint-reconciler-type': 'none',
  'tls-cert-file': cert,
  'tls-private-key-file': key,
  'token-auth-file': 'tokens',
  'authorization-mode': 'Node,RBAC',
  'service-cluster-ip-range': '10.96.0.0/16',
  'service-account-issuer': server,
  'service-account-key-file': cert,
  'service-account-signing-key-file': key,
});
await until('the API server is ready', () => api.read('/readyz'));

const controller = {
  kubeconfig: 'kubeconfig',
  'secure-port': 0,
  'kube-api-qps': 200,
  'kube-api-burst': 50,
  // The load may take the whole machine, and a controller ends itself if it cannot renew its lease.
  'leader-elect-lease-duration': '90s',
  'leader-elect-renew-deadline': '60s',
};
const controllers = [
  run('kube-controller-manager', { ...controller, 'root-ca-file': ca, 'flex-volume-plugin-dir': 'plugins' }),
  run('kube-scheduler', controller),
];

const replicas = Number(podCount) / 5;
const deployments = ['rolled', 'deleted', 'web', 'queue', 'worker'];
// The watch of pods takes one more connection.
const kubelets = new Endpoint(server, { ca: readFileSync(ca), token }, kubelet_calls_max + 1);
const pods = new Pods(kubelets, { nodes: 20, deployments, replicas, hasNamespaces: true });
await pods.startNodes();
// Pods that find no node would add a varying number of writes.
await until('the nodes have no taints', async () => !(await api.read('/api/v1/nodes')).includes('"taints"'));
await pods.deploy('first');
await pods.allRun('first');
await askOneByOne();
await pods.roll('second', ['rolled']);
await pods.onlyRun({ first: 4 * replicas, second: replicas });
// Kubernetes deletes a namespace's pods and events one by one.
await api.call('DELETE', '/api/v1/namespaces/deleted');
await pods.onlyRun({ first: 3 * replicas, second: replicas });
await until('the namespace is gone', async () => !(await api.read('/api/v1/namespaces')).includes('"deleted"'));

const seconds = (performance.now() - begun_ms) / 1_000;
const figures = { ...storeRequests(await api.read('/metrics')), seconds };
// From here on, the watch of pods fails because its server is gone.
process.removeAllListeners('uncaughtException').on('uncaughtException', () => undefined);
await Promise.all([...controllers, apiServer].map((child) => stop(child, 'SIGKILL')));
rmSync(directory, { recursive: true });
process.send?.(figures, () => process.exit(0));

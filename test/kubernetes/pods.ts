/** Deployments, and nodes that stand in for kubelets: they renew their leases and report their pods as running. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from './endpoint.js';
import { until } from './processes.js';
import { follow } from './watch.js';
import type { Resource } from './watch.js';

interface Pod extends Resource {
  readonly spec: { readonly nodeName?: string; readonly containers: readonly [{ readonly image: string }] };
  readonly status: { readonly phase?: string };
}

const nodes = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
const deployments = ['web', 'queue', 'worker'];
const replicas = 30;
export const podCount = deployments.length * replicas;

export const podsPath = '/api/v1/namespaces/default/pods';
const deploymentsPath = '/apis/apps/v1/namespaces/default/deployments';
const leasesPath = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';

const template = (app: string, image: string) => ({
  metadata: { labels: { app } },
  spec: { containers: [{ name: app, image }] },
});

async function runNode(api: Endpoint, name: string): Promise<never> {
  for (; ; await sleep(10_000)) {
    const renewTime = new Date().toISOString().replace('Z', '000Z');
    await until(`${name} renews its lease`, () => api.call('PATCH', `${leasesPath}/${name}`, { spec: { renewTime } }));
  }
}

export class Pods {
  /** As the watch has delivered them. */
  readonly watched = new Map<string, Pod>();
  private readonly begun = new Set<string>();

  constructor(private readonly api: Endpoint) {}

  async start(image: string): Promise<void> {
    const { api } = this;
    const capacity = { cpu: '64', memory: '256Gi', pods: '110' };
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    for (const name of nodes) {
      await api.call('POST', '/api/v1/nodes', { metadata: { name }, status });
      await api.call('POST', leasesPath, { metadata: { name }, spec: { leaseDurationSeconds: 40 } });
      void runNode(api, name);
    }
    await until('controllers run', () => api.read('/api/v1/namespaces/default/serviceaccounts/default'));
    await follow<Pod>(api, podsPath, (type, pod) => {
      if (type === 'DELETED') this.watched.delete(pod.metadata.name);
      else this.update(pod);
    });
    for (const name of deployments) {
      const spec = { replicas, selector: { matchLabels: { app: name } }, template: template(name, image) };
      await api.call('POST', deploymentsPath, { metadata: { name }, spec });
    }
  }

  /** Returns once the rollout is under way. */
  async roll(image: string): Promise<void> {
    for (const name of deployments) {
      const change = { spec: { template: template(name, image) } };
      await until(`${name} is changed`, () => this.api.call('PATCH', `${deploymentsPath}/${name}`, change));
    }
    await until(`a pod runs ${image}`, () => this.countRunning(image) > 0);
  }

  async allRun(image: string): Promise<void> {
    await until(`all pods run ${image}`, () => this.watched.size === podCount && this.countRunning(image) === podCount);
  }

  private countRunning(image: string): number {
    const runs = ({ spec, status }: Pod) => status.phase === 'Running' && spec.containers[0].image === image;
    return [...this.watched.values()].filter(runs).length;
  }

  private update(pod: Pod): void {
    const { name, deletionTimestamp } = pod.metadata;
    this.watched.set(name, pod);
    if (pod.spec.nodeName === undefined) return;
    const conditions = ['PodScheduled', 'Ready'].map((type) => ({ type, status: 'True' }));
    if (deletionTimestamp !== undefined) this.once(name, 'DELETE', '?gracePeriodSeconds=0');
    else this.once(name, 'PATCH', '/status', { status: { phase: 'Running', conditions } });
  }

  private once(name: string, method: string, suffix: string, body?: object): void {
    const what = `${method} ${name} succeeds`;
    if (this.begun.has(what)) return;
    this.begun.add(what);
    void until(what, () => !this.watched.has(name) || this.api.call(method, `${podsPath}/${name}${suffix}`, body));
  }
}

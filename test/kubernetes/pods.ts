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

interface Size {
  readonly nodes: number;
  readonly deployments: readonly string[];
  /** Of each deployment. */
  readonly replicas: number;
}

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

  constructor(
    private readonly api: Endpoint,
    private readonly size: Size,
  ) {}

  get count(): number {
    return this.size.deployments.length * this.size.replicas;
  }

  async startNodes(): Promise<void> {
    const { api } = this;
    const { nodes } = this.size;
    // A rollout needs space for more pods than it leaves.
    const pods = String(Math.max(110, Math.ceil((2 * this.count) / nodes)));
    const capacity = { cpu: '64', memory: '256Gi', pods };
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    for (let number = 1; number <= nodes; number++) {
      const name = `node-${number}`;
      await api.call('POST', '/api/v1/nodes', { metadata: { name }, status });
      await api.call('POST', leasesPath, { metadata: { name }, spec: { leaseDurationSeconds: 40 } });
      void runNode(api, name);
    }
    await until('controllers run', () => api.read('/api/v1/namespaces/default/serviceaccounts/default'));
    await follow<Pod>(api, podsPath, (type, pod) => {
      if (type === 'DELETED') this.watched.delete(pod.metadata.name);
      else this.update(pod);
    });
  }

  async deploy(image: string): Promise<void> {
    const { deployments, replicas } = this.size;
    for (const name of deployments) {
      const spec = { replicas, selector: { matchLabels: { app: name } }, template: template(name, image) };
      await this.api.call('POST', deploymentsPath, { metadata: { name }, spec });
    }
  }

  /** Returns once the rollout is under way. */
  async roll(image: string, deployments = this.size.deployments): Promise<void> {
    for (const name of deployments) {
      const change = { spec: { template: template(name, image) } };
      await until(`${name} is changed`, () => this.api.call('PATCH', `${deploymentsPath}/${name}`, change));
    }
    await until(`a pod runs ${image}`, () => this.countRunning(image) > 0);
  }

  async remove(deployment: string): Promise<void> {
    await this.api.call('DELETE', `${deploymentsPath}/${deployment}`);
  }

  allRun(image: string): Promise<void> {
    return this.onlyRun({ [image]: this.count });
  }

  /** Waits until so many pods run each image, and no other pod exists. */
  async onlyRun(counts: Readonly<Record<string, number>>): Promise<void> {
    const wanted = Object.entries(counts);
    const all = wanted.reduce((sum, [, count]) => sum + count, 0);
    await until(
      wanted.map(([image, count]) => `${count} pods run ${image}`).join(' and '),
      () => this.watched.size === all && wanted.every(([image, count]) => this.countRunning(image) === count),
    );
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

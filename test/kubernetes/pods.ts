/** Deployments, and nodes that stand in for kubelets: they renew their leases and report their pods as running. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from './endpoint.js';
import { until } from './processes.js';
import { follow } from './watch.js';
import type { Resource } from './watch.js';

interface Pod extends Resource {
  readonly metadata: Resource['metadata'] & { readonly namespace: string };
  readonly spec: { readonly nodeName?: string; readonly containers: readonly [{ readonly image: string }] };
  readonly status: { readonly phase?: string };
}

interface Size {
  readonly nodes: number;
  readonly deployments: readonly string[];
  /** Of each deployment. */
  readonly replicas: number;
  /** Each deployment has a namespace of its own name, in place of `default`. */
  readonly hasNamespaces?: boolean;
}

export const podsPath = '/api/v1/pods';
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
    for (const name of this.size.hasNamespaces ? deployments : []) {
      await this.api.call('POST', '/api/v1/namespaces', { metadata: { name } });
      await until(`${name} has an account`, () => this.api.read(`/api/v1/namespaces/${name}/serviceaccounts/default`));
    }
    for (const name of deployments) {
      const spec = { replicas, selector: { matchLabels: { app: name } }, template: template(name, image) };
      await this.api.call('POST', this.deploymentsPath(name), { metadata: { name }, spec });
    }
  }

  /** Returns once the rollout is under way. */
  async roll(image: string, deployments = this.size.deployments): Promise<void> {
    for (const name of deployments) {
      const change = { spec: { template: template(name, image) } };
      const path = `${this.deploymentsPath(name)}/${name}`;
      await until(`${name} is changed`, () => this.api.call('PATCH', path, change));
    }
    await until(`a pod runs ${image}`, () => this.countRunning(image) > 0);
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

  private deploymentsPath(deployment: string): string {
    return `/apis/apps/v1/namespaces/${this.size.hasNamespaces ? deployment : 'default'}/deployments`;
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
    if (deletionTimestamp !== undefined) this.once(pod, 'DELETE', '?gracePeriodSeconds=0');
    else this.once(pod, 'PATCH', '/status', { status: { phase: 'Running', conditions } });
  }

  private once(pod: Pod, method: string, suffix: string, body?: object): void {
    const { name, namespace } = pod.metadata;
    const what = `${method} ${name} succeeds`;
    if (this.begun.has(what)) return;
    this.begun.add(what);
    const path = `/api/v1/namespaces/${namespace}/pods/${name}${suffix}`;
    void until(what, () => !this.watched.has(name) || this.api.call(method, path, body));
  }
}

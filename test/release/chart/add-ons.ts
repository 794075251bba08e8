/** Stand-ins for CoreDNS and a provisioner of volumes, whose images would come from a registry. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Endpoint } from '../../kubernetes/endpoint.js';
import { start, until } from '../../kubernetes/processes.js';
import { follow } from '../../kubernetes/watch.js';
import type { Resource } from '../../kubernetes/watch.js';
import { host } from './node.js';

interface Namespaced {
  readonly metadata: Resource['metadata'] & { namespace: string; uid: string; labels?: Record<string, string> };
}

interface Service extends Namespaced {
  readonly spec: { clusterIP?: string };
}

interface EndpointSlice extends Namespaced {
  readonly endpoints: { addresses: [string]; hostname?: string; conditions: { ready: boolean } }[] | null;
}

interface Claim extends Namespaced {
  readonly spec: { accessModes: string[]; storageClassName?: string; resources: { requests: object } };
}

interface Volume {
  readonly spec: { claimRef?: { name: string; namespace: string; uid?: string } };
}

function serviceRecords({ metadata, spec: { clusterIP = 'None' } }: Service): string[] {
  return clusterIP === 'None' ? [] : [`${clusterIP} ${metadata.name}.${metadata.namespace}.svc.cluster.local`];
}

function podRecords({ metadata: { labels = {}, namespace }, endpoints }: EndpointSlice): string[] {
  if (!('service.kubernetes.io/headless' in labels)) return [];
  const service = `${labels['kubernetes.io/service-name']}.${namespace}.svc.cluster.local`;
  return (endpoints ?? [])
    .filter(({ conditions }) => conditions.ready)
    .map(({ addresses, hostname }) => `${addresses[0]} ${hostname ? `${hostname}.${service}` : ''} ${service}`);
}

export async function startDns(directory: string, api: Endpoint, podDelay_ms: number): Promise<void> {
  const file = join(directory, 'hosts');
  const dnsmasq = start(directory, 'dnsmasq', [
    ...['dnsmasq', '--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--local=/#/'],
    ...['--bind-interfaces', `--listen-address=${host.address}`, `--addn-hosts=${file}`],
  ]);
  const records = new Map<string, string[]>();
  const publish = (type: string, { metadata }: Namespaced, lines: string[]) => {
    records.set(metadata.uid, type === 'DELETED' ? [] : lines);
    writeFileSync(`${file}.new`, `${[...records.values()].flat().join('\n')}\n`);
    renameSync(`${file}.new`, file);
    dnsmasq.kill('SIGHUP');
  };
  await follow<Service>(api, '/api/v1/services', (type, service) => publish(type, service, serviceRecords(service)));
  await follow<EndpointSlice>(api, '/apis/discovery.k8s.io/v1/endpointslices', (type, slice) => {
    setTimeout(() => publish(type, slice, podRecords(slice)), podDelay_ms);
  });
}

/**
 * Each claim gets a new directory, unless a volume is reserved for it. Like a new disk it belongs to root, has a
 * lost+found, and obeys `fsGroup`.
 */
export async function provideVolumes(directory: string, api: Endpoint): Promise<void> {
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
  await follow<Claim>(api, '/api/v1/persistentvolumeclaims', (type, { metadata: { name, namespace, uid }, spec }) => {
    if (type === 'ADDED') void until(`${name} has a volume`, () => provide(name, namespace, uid, spec));
  });
  async function provide(name: string, namespace: string, uid: string, spec: Claim['spec']): Promise<void> {
    const { items } = await api.call<{ items: Volume[] }>('GET', '/api/v1/persistentvolumes');
    const isReserved = ({ spec: { claimRef } }: Volume) =>
      claimRef?.name === name && claimRef.namespace === namespace && (claimRef.uid ?? uid) === uid;
    if (items.some(isReserved)) return;
    const path = join(directory, 'volumes', `${name}-${uid}`);
    mkdirSync(join(path, 'lost+found'), { recursive: true });
    const volume = {
      metadata: { name: uid },
      spec: {
        accessModes: spec.accessModes,
        storageClassName: spec.storageClassName,
        capacity: spec.resources.requests,
        claimRef: { name, namespace, uid },
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
      },
    };
    await api.call('POST', '/api/v1/persistentvolumes', volume);
  }
}

/** A control plane on three members, through the death of their leader and the replacement of the next one. */
import assert from 'node:assert/strict';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Endpoint } from './endpoint.js';
import { adminOf, commandOf, folderOf, hosts, runKubeadm } from './kubeadm.js';
import { Lister } from './lister.js';
import { leaderOf, Member } from './members.js';
import { storeRequests, total } from './metrics.js';
import { Pods, podsPath } from './pods.js';
import { Meter, report, start, until } from './processes.js';
import { versionsOf } from './watch.js';
import type { List } from './watch.js';
import { Writer } from './writer.js';

const controllers = ['kube-controller-manager', 'kube-scheduler'];
/** A controller ends itself if it cannot renew its lease within 10 s. */
const longLeases = { 'leader-elect-lease-duration': '90s', 'leader-elect-renew-deadline': '60s' };

/** Returns the time from the kill to the first acknowledgement of a write that was sent after it. */
async function killLeader(members: readonly Member[], writers: readonly Writer[]): Promise<number> {
  const leader = await leaderOf(members);
  const killed_ms = performance.now();
  await leader.stop('SIGKILL');
  const answers = () =>
    writers
      .flatMap(({ writes }) => writes)
      .filter(({ sent_ms, created }) => sent_ms > killed_ms && created !== undefined)
      .map(({ answered_ms }) => answered_ms);
  await until('a write succeeds again', () => answers().length > 0);
  report(`killed the leader ${leader.host.name}; writes succeed again`);
  await until('two members have taken 100 writes', () => answers().length >= 100);
  leader.start();
  await leader.ready();
  report(`${leader.host.name} is back`);
  return Math.min(...answers()) - killed_ms;
}

async function replaceLeader(members: readonly Member[]): Promise<void> {
  const leader = await leaderOf(members);
  const other = members.find((each) => each !== leader) ?? assert.fail('there is only one member');
  const oldId = (await leader.status()).header.member_id;
  await leader.reset(other);
  report(`removed and wiped the leader ${leader.host.name}`);
  await leader.join(other);
  assert.notEqual((await leader.status()).header.member_id, oldId);
  const voters = (await other.list()).filter((each) => each.isLearner !== true).map((each) => each.name);
  assert.deepEqual(
    voters.sort(),
    hosts.map((each) => each.name),
  );
  report(`${leader.host.name} has joined as a new member`);
}

async function verifyLeases(api: Endpoint, members: readonly Member[]): Promise<void> {
  for (const name of controllers) {
    const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}`;
    const { spec } = await api.call<{ spec: { leaseTransitions: number } }>('GET', path);
    assert.equal(spec.leaseTransitions, 0, `${name} has kept its lease`);
  }
  // An Event is stored with one of the store's leases, and this one is older than both faults.
  const key = btoa('/registry/events/written/object-0');
  for (const member of members) {
    const { kvs } = await member.call<{ kvs: [{ lease: string }] }>('kv/range', { key });
    const lease = await member.call<{ TTL: string; keys: string[] }>('lease/timetolive', {
      ID: kvs[0].lease,
      keys: true,
    });
    assert.ok(Number(lease.TTL) > 0 && lease.keys.includes(key), `${member.host.name} knows the lease of an Event`);
  }
}

async function verifyHashes(first: Member, members: readonly Member[]): Promise<void> {
  const { revision } = (await first.status()).header;
  const hashOf = (member: Member) =>
    until(`${member.host.name} has a hash`, () => member.call<{ hash: number }>('maintenance/hashkv', { revision }));
  const hashes = (await Promise.all(members.map(hashOf))).map(({ hash }) => hash);
  assert.equal(new Set(hashes).size, 1, `the members' hashes at revision ${revision}: ${hashes.join(', ')}`);
}

function printCosts(meter: Meter, metrics: string, writers: readonly Writer[], gap_ms: number): void {
  const writes = writers.flatMap((each) => each.writes);
  const durations_ms = writes.map(({ sent_ms, answered_ms }) => answered_ms - sent_ms);
  const { requests, request_mean_ms } = storeRequests(metrics);
  const write_ms = durations_ms.reduce((sum, each) => sum + each, 0) / writes.length;
  const longest_ms = Math.round(Math.max(...durations_ms));
  const figures = {
    'processor time of the store': `${meter.total_s.toFixed(1)} s`,
    'its resident memory, at most': `${Math.round(meter.peak_bytes / 2 ** 20)} MiB`,
    'request of the API server to the store': `mean ${request_mean_ms.toFixed(1)} ms, of ${requests}`,
    'write through the API server': `mean ${write_ms.toFixed(1)} ms, longest ${longest_ms} ms`,
    'failed writes': `${writes.filter(({ created }) => created === undefined).length} of ${writes.length}`,
    "gap at the leader's death": `${Math.round(gap_ms)} ms`,
    'load of the machine': `${loadavg()[0]?.toFixed(1)} on ${availableParallelism()} cores`,
  };
  for (const [name, value] of Object.entries(figures)) process.stdout.write(`${name.padEnd(40)}${value}\n`);
}

export async function runControlPlane(directory: string, isBusy: boolean): Promise<void> {
  report(`kubeadm ${runKubeadm(directory)} has written certificates and static pods`);
  const meter = new Meter();
  const members = hosts.map((host) => new Member(directory, host, meter, hosts[0] ?? host));
  const [first = assert.fail('there are no hosts'), ...others] = members;
  first.start();
  await first.ready();
  report(`${first.host.name} is ready, and reports version ${(await first.status()).version}`);

  const folder = folderOf(directory, first.host);
  const servers = members.map(({ endpoint }) => endpoint.url).join(',');
  for (const member of others) {
    await member.join(first);
    report(`${member.host.name} has joined`);
  }
  const api = adminOf(folder);
  start(directory, 'kube-apiserver', commandOf(folder, 'kube-apiserver', { 'etcd-servers': servers }));
  await until('the API server is ready', () => api.read('/readyz'));
  report('the API server is ready');
  for (const name of controllers) {
    const paths = name === 'kube-scheduler' ? {} : { 'flex-volume-plugin-dir': join(folder, 'plugins') };
    start(directory, name, commandOf(folder, name, { ...paths, ...(isBusy ? longLeases : {}) }));
  }

  const pods = new Pods(api, { nodes: 5, deployments: ['web', 'queue', 'worker'], replicas: 30 });
  await pods.startNodes();
  await pods.deploy('first');
  // ConfigMaps are watched through the API server's cache, Events at the store itself.
  const writers = [new Writer(api, 'configmaps'), new Writer(api, 'events')];
  await Writer.prepare(api);
  for (const writer of writers) {
    await writer.start();
    await sleep(50); // They take turns, which halves the error of the gap.
  }
  const lister = new Lister(api);
  await lister.start();
  await pods.allRun('first');
  report(`${pods.count} pods run`);

  await pods.roll('second');
  const gap_ms = await killLeader(members, writers);
  await pods.allRun('second');
  report('the rollout is complete');

  await pods.roll('third');
  await replaceLeader(members);
  await pods.allRun('third');
  report('the second rollout is complete');

  await Promise.all(writers.map((each) => each.verify(members)));
  await lister.verify();
  report('each list through RangeStream was whole');
  await until('the watch of pods equals their list', async () =>
    isDeepStrictEqual(versionsOf((await api.call<List>('GET', podsPath)).items), versionsOf(pods.watched.values())),
  );
  await verifyLeases(api, members);
  await verifyHashes(first, members);
  const metrics = await api.read('/metrics');
  const fills = total(metrics, 'apiserver_watch_cache_initializations_total', 'resource="pods"');
  assert.equal(fills, 1, 'the API server has filled its cache of pods once');
  report('nothing acknowledged is lost, the watches missed nothing, the leases held, and the members agree');
  printCosts(meter, metrics, writers, gap_ms);
}

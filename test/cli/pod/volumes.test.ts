/** A pod goes by its volume: whose it is, which cluster it is in, and which key it has. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { checkIn } from '../../../cli/pod/check-in.js';
import { claimFounding } from '../../../cli/pod/founding.js';
import { podOptions } from '../../../cli/pod/options.js';
import { clusterIn, ownerOf } from '../../../cli/pod/owner.js';
import { recordCluster, recordCredentials } from '../../../cli/pod/records.js';
import { isInOtherNamespace, type Pod } from '../../../cli/pod/stateful-set.js';
import { dropAsides } from '../../../cli/pod/volume.js';
import { resolveOptions } from '../../../server/config/config.js';
import { installed } from './api-server.js';

const OLD = '00000000000000aa';
const NEW = '00000000000000bb';
const STATE = 'configmaps/q-state';
const KEPT = 'secrets/q-cluster';
const sample = new URL('../../../../test/formats/pod-1/', import.meta.url);
const restoring = { 'restore-file': '/backups' };

const start = (pod: Pod, flags = {}) =>
  checkIn(pod, resolveOptions(podOptions, { flags, environment: {} }), `${pod.directory}.key`);
const founds = async (pod: Pod, flags = {}): Promise<boolean> => (await start(pod, flags)).isNew && claimFounding(pod);
const keyOf = (pod: Pod): string => readFileSync(`${pod.directory}.key`, 'utf8');
const filesOf = (pod: Pod) => readdirSync(dirname(pod.directory), { recursive: true }).sort();

/** As version 0.2.0 leaves it: with a key, and without a record of its owner. */
function withData(pod: Pod, cluster = OLD, more = {}): Pod {
  const identity = {
    format: 1,
    member_id: OLD,
    name: pod.name,
    cluster_name: 'quorate',
    epoch: 1,
    cluster_id: cluster,
  };
  for (const part of ['log', 'nats']) mkdirSync(join(pod.directory, part), { recursive: true });
  writeFileSync(join(pod.directory, 'identity.json'), JSON.stringify({ ...identity, ...more }));
  writeFileSync(join(pod.directory, 'nats/server.conf'), `cluster {\n  advertise: "${pod.name}.q.prod.svc:2380"\n}\n`);
  writeFileSync(`${pod.directory}.key`, 'the key on the volume');
  return pod;
}

test('a volume of 0.2.0 gets its record at the first start', async () => {
  const pod = withData(installed().emptyPod('q-1'));
  await start(pod);
  const record: unknown = JSON.parse(readFileSync(`${pod.directory}.owner`, 'utf8'));
  assert.deepEqual(record, { namespace: 'prod', set: 'q', pod: 'q-1', cluster: OLD });
});

test('a volume of 0.3.0 is known by its record', async () => {
  const pod = withData(installed().emptyPod('q-0'));
  cpSync(sample, dirname(pod.directory), { recursive: true });
  assert.deepEqual(ownerOf({ ...pod, namespace: 'copy' }), { namespace: 'prod', set: 'q', pod: 'q-0', cluster: OLD });
  await start(pod);
  assert.equal(readFileSync(`${pod.directory}.owner`, 'utf8'), readFileSync(new URL('q-0.owner', sample), 'utf8'));
});

for (const [version, file] of Object.entries({ '0.2.0': 'q-0/FOUNDER', '0.3.0': 'q-0.founder' })) {
  test(`only the volume that ${version} has marked may found the cluster`, async () => {
    const { emptyPod } = installed();
    const pod = emptyPod('q-0');
    const mark = readFileSync(new URL('q-0.founder', sample), 'utf8');
    mkdirSync(pod.directory, { recursive: true });
    writeFileSync(join(dirname(pod.directory), file), mark);
    await pod.kubernetes.state.update(() => ({ founder: mark }));
    assert.deepEqual([await claimFounding(emptyPod('q-0')), await claimFounding(pod)], [false, true]);
  });
}

for (const hasRecord of [true, false]) {
  test(`a copied volume ${hasRecord ? 'with' : 'without'} a record writes nothing until it is moved`, async () => {
    const original = withData(installed().emptyPod('q-1'));
    if (hasRecord) await start(original);
    const { api, kubernetes } = installed();
    const copy = { ...original, namespace: 'copy', kubernetes };
    const files = filesOf(copy);
    for (api.status of [503, 200]) await assert.rejects(start(copy), /belongs to the namespace prod, not to copy/);
    await assert.rejects(start(copy, { 'moved-from': 'other', 'copied-from': 'third' }), /belongs to the namespace/);
    await assert.rejects(start(copy, { 'copied-from': 'prod' }), /with external NATS servers/);
    assert.deepEqual([filesOf(copy), api.objects.size], [files, 0]);
    await start(copy, { 'moved-from': 'prod' });
    await start(copy);
    await assert.rejects(start(original), /belongs to the namespace copy, not to prod/);
  });
}

test("an empty pod beside a copy of the objects does not take the original's key", async () => {
  const { emptyPod } = installed();
  await start(withData(emptyPod('q-1')));
  const empty = { ...emptyPod('q-0'), namespace: 'copy' };
  await assert.rejects(start(empty), /the recorded cluster belongs to the namespace prod/);
  assert.equal(existsSync(`${empty.directory}.key`), false);
});

test('a pod dials no pod of its set in another namespace', () => {
  const pod = installed().emptyPod('q-0');
  const hosts = [
    'q-1.q.old.svc',
    'q-1.q.old.svc.cluster.local',
    'q-1.q.prod.svc',
    'other-1.other.old.svc',
    'q-1.example',
  ];
  const found = hosts.filter((host) => isInOtherNamespace(pod, `https://${host}:2380`));
  assert.deepEqual(found, hosts.slice(0, 2));
});

test("a pod on another member's volume waits, and leaves it as it is", async () => {
  const { api, emptyPod } = installed();
  const volume = dirname(withData(emptyPod('q-1')).directory);
  for (const name of ['q-0', 'shop-1']) {
    const pod = { ...emptyPod(name), directory: join(volume, name) };
    const files = filesOf(pod);
    await assert.rejects(start(pod), /its volume has the data of q-1/);
    assert.deepEqual([filesOf(pod), api.objects.size], [files, 0]);
  }
});

test('a member of another cluster than the recorded one waits, unless it was forced from that one', async () => {
  const { kubernetes, emptyPod } = installed();
  await start(withData(emptyPod('q-0')));
  await assert.rejects(start(withData(emptyPod('q-1'), NEW)), new RegExp(`cluster ${NEW}, but the recorded .* ${OLD}`));
  await start(withData(emptyPod('q-2'), NEW, { format: 2, predecessors: [OLD] }));
  assert.equal((await kubernetes.state.read())['cluster'], OLD);
});

test('the record outlives the installation, either of its objects, and the volumes', async () => {
  const { api, emptyPod } = installed();
  const member = withData(emptyPod('q-1'));
  for (const lost of [KEPT, STATE]) {
    await start(member);
    api.objects.delete(lost);
    api.replicas = 1;
    assert.equal(await founds(emptyPod('q-0')), false);
    assert.equal(await founds(emptyPod('q-0'), restoring), false);
    api.replicas = 3;
  }
  api.replicas = 1;
  const only = withData(emptyPod('q-0'));
  await start(only);
  rmSync(only.directory, { recursive: true });
  assert.equal(await founds(only), false, 'a data directory that was emptied');
  assert.equal(await founds({ ...emptyPod('q-0'), replaces: OLD }), true);
});

test('the key that an uninstalled chart of 0.2.0 has left counts as a cluster', async () => {
  const { kubernetes, emptyPod } = installed();
  await kubernetes.peerKey.update(() => ({ 'peer.key': 'left over' }));
  assert.equal(await founds(emptyPod('q-0')), false);
  assert.equal(await founds({ ...emptyPod('q-0'), replaces: 'unknown' }), true);
});

test('pods found and refuse as before under the chart of 0.2.0, which lacks the kept Secret', async () => {
  const { api, emptyPod } = installed();
  api.forbidden.add(KEPT);
  assert.equal(await founds(emptyPod('q-1')), true);
  assert.equal(await founds(emptyPod('q-0')), true);
  await start(withData(emptyPod('q-2')));
  assert.equal(await founds(emptyPod('q-1')), false);
});

test('an empty pod draws no second key, and a member keeps its own', async () => {
  const { api, kubernetes, emptyPod } = installed();
  const member = withData(emptyPod('q-1'));
  await start(member);
  api.objects.delete('secrets/q-peer-key');
  await assert.rejects(start(emptyPod('q-0')), /will not generate a new key/);
  assert.deepEqual(await kubernetes.peerKey.read(), {});

  await kubernetes.peerKey.update(() => ({ 'peer.key': 'a second key' }));
  await start(member);
  assert.equal(keyOf(member), 'the key on the volume');
  const keyAfter = async (isLeader: boolean) => {
    await recordCredentials(member, { key: keyOf(member), natsPassword: undefined }, isLeader);
    return (await kubernetes.peerKey.read())['peer.key'];
  };
  assert.equal(await keyAfter(false), 'a second key');
  assert.equal(await keyAfter(true), 'the key on the volume');
});

test('a replaced cluster is set aside, and comes back when the restore is withdrawn', async () => {
  const { emptyPod } = installed();
  const pod = withData(emptyPod('q-0'));
  const replacing = { ...pod, replaces: OLD };
  const aside = `${pod.directory}.replaced-${OLD}`;
  assert.equal(await founds({ ...pod, replaces: NEW }, restoring), false);
  for (let attempt = 0; attempt < 2; attempt++) assert.equal(await founds(replacing, restoring), true);
  assert.deepEqual([clusterIn(pod.directory), clusterIn(aside)], [undefined, OLD]);
  await assert.rejects(start(replacing), /would replace with an empty one/);
  assert.equal(await founds(replacing, restoring), true);
  assert.equal(await founds(pod), false);
  assert.deepEqual([clusterIn(pod.directory), ownerOf(pod).cluster], [OLD, OLD]);
});

test('restore.replaces works once, and the old data go only with the other asides', async () => {
  const { emptyPod } = installed();
  const pod = withData(emptyPod('q-0'));
  await start(pod);
  assert.equal(await founds({ ...pod, replaces: OLD }, restoring), true);
  await recordCluster(withData(pod, NEW), true);
  assert.equal(await founds({ ...emptyPod('q-1'), replaces: OLD }, restoring), false);
  await start(pod);
  assert.deepEqual([pod.directory, `${pod.directory}.replaced-${OLD}`].map(clusterIn), [NEW, OLD]);
  await dropAsides(pod);
  assert.deepEqual(readdirSync(dirname(pod.directory)).sort(), ['q-0', 'q-0.founder', 'q-0.key', 'q-0.owner']);
});

test('the pods of a restored cluster start after an uninstall, although no leader has recorded it', async () => {
  const { api, emptyPod } = installed();
  await start(withData(emptyPod('q-0')));
  api.objects.delete(STATE);
  const restored = withData(emptyPod('q-1'), NEW);
  await recordCluster({ ...restored, replaces: OLD }, false);
  api.objects.delete(STATE);
  assert.equal((await start(restored)).recorded, NEW);
});

test('a disk of the replaced cluster that comes back keeps its data, although restore is still set', async () => {
  const { emptyPod } = installed();
  await start(withData(emptyPod('q-0'), NEW));
  const pod = { ...withData(emptyPod('q-1')), replaces: OLD };
  await assert.rejects(start(pod, restoring), new RegExp(`cluster ${OLD}, but the recorded cluster is ${NEW}`));
  assert.equal(clusterIn(pod.directory), OLD);
});

test("a copy of a pod's own directory on its volume is not another member's data", async () => {
  const pod = withData(installed().emptyPod('q-1'));
  cpSync(pod.directory, `${pod.directory}-20261224`, { recursive: true });
  await start(pod);
  assert.equal(ownerOf(pod).cluster, OLD);
});

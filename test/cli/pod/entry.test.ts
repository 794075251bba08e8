/** A pod founds a cluster at most once, whichever volumes are lost, and all pods get the same key. */
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkIn } from '../../../cli/pod/check-in.js';
import { claimFounding } from '../../../cli/pod/founding.js';
import { podOptions } from '../../../cli/pod/options.js';
import { recordCredentials } from '../../../cli/pod/records.js';
import { certificateFlags, credentialsOf } from '../../../cli/pod/secrets.js';
import type { Pod } from '../../../cli/pod/stateful-set.js';
import { setRemovedAside } from '../../../cli/pod/volume.js';
import { resolveOptions } from '../../../server/config/config.js';
import { installed } from './api-server.js';

const valuesOf = (flags = {}) => resolveOptions(podOptions, { flags, environment: {} });
const start = (pod: Pod, flags = {}) => checkIn(pod, valuesOf(flags), `${pod.directory}.key`);
const founds = async (pod: Pod): Promise<boolean> => (await start(pod)).isNew && claimFounding(pod);
const keyOf = (pod: Pod): string => readFileSync(`${pod.directory}.key`, 'utf8');

function withData(pod: Pod): Pod {
  const id = '00000000000000aa';
  const identity = { format: 1, member_id: id, name: pod.name, cluster_name: 'quorate', epoch: 1, cluster_id: id };
  mkdirSync(pod.directory);
  writeFileSync(join(pod.directory, 'identity.json'), JSON.stringify(identity));
  return pod;
}

test('only the first volume of pod 0 founds, even before a leader has recorded the cluster', async () => {
  const { emptyPod } = installed();
  const first = emptyPod('q-0');
  assert.equal(await founds(first), true);
  assert.equal(await founds(emptyPod('q-1')), true);
  assert.equal(await founds(emptyPod('q-0')), false);
  assert.equal(await founds(first), true, 'a restart does not end the founding');
});

test('of two volumes that claim the founding at once, one gets it', async () => {
  const { emptyPod } = installed();
  assert.deepEqual((await Promise.all(['q-0', 'q-0'].map(emptyPod).map(claimFounding))).sort(), [false, true]);
});

test('one volume from before the installation keeps all others from founding', async () => {
  const { emptyPod } = installed();
  assert.equal(await founds(withData(emptyPod('q-2'))), false);
  for (const name of ['q-0', 'q-1', 'q-2']) assert.equal(await founds(emptyPod(name)), false);
});

test('without its state in Kubernetes, a member starts and an empty pod does not', async () => {
  const { api, emptyPod } = installed();
  const [member, empty] = [withData(emptyPod('q-1')), emptyPod('q-0')];
  await Promise.all([member, empty].map((pod) => start(pod)));
  for (api.status of [403, 404, 503]) {
    assert.equal(await founds(member), false);
    await assert.rejects(founds(empty), new RegExp(`returned ${api.status}`));
  }
});

test('a starting pod withdraws what its last volume has asked for', async () => {
  const { kubernetes, emptyPod } = installed();
  await kubernetes.state.update(() => ({ 'waiting.q-1': '1', 'waiting.q-2': '2' }));
  await start(emptyPod('q-1'));
  assert.deepEqual(await kubernetes.state.read(), { 'waiting.q-2': '2' });
});

test('pods that start at once get one key, which also survives an emptied Secret', async () => {
  const { api, kubernetes, emptyPod } = installed();
  const [one, other] = [emptyPod('q-0'), emptyPod('q-1')];
  await Promise.all([one, other].map((pod) => start(pod)));
  assert.equal(keyOf(one), keyOf(other));
  api.objects.clear();
  await start(one);
  assert.deepEqual(await kubernetes.peerKey.read(), { 'peer.key': keyOf(other) });
});

test("a removed member's data are set aside, and its pod starts only when the set has grown again", async () => {
  const { api, emptyPod } = installed();
  const pod = withData(emptyPod('q-3'));
  await setRemovedAside(pod);
  writeFileSync(join(pod.directory, 'REMOVED'), '');
  await setRemovedAside(pod);
  assert.deepEqual([pod.directory, `${pod.directory}.removed/identity.json`].map(existsSync), [false, true]);
  await assert.rejects(start(pod), /has 3 replicas/);
  api.replicas = 4;
  assert.equal((await start(pod)).names.length, 4);
});

const TLS_PORT = { 'listen-nats-urls': 'tls://0.0.0.0:4222' };
const credentials = (pod: Pod, flags: object = TLS_PORT) => credentialsOf(pod, valuesOf(flags), `${pod.directory}.key`);

test("each pod's certificate has the names of its Services, and the authority that clients are given", async () => {
  const { kubernetes, emptyPod } = installed();
  for (const pod of ['q-0', 'q-1'].map(emptyPod)) {
    await start(pod, TLS_PORT);
    const own = await credentials(pod);
    const files = certificateFlags(pod, valuesOf(TLS_PORT), own);
    const certificate = new X509Certificate(readFileSync(files['cert-file'] ?? ''));
    const { 'ca.crt': authority = '', 'nats-password': password } = await kubernetes.client.read();
    assert.ok(certificate.verify(new X509Certificate(authority).publicKey));
    assert.ok(certificate.checkPrivateKey(createPrivateKey(readFileSync(files['key-file'] ?? ''))));
    assert.deepEqual([password, own.key], [own.natsPassword, keyOf(pod)]);
    const hosts = ['q-client', 'q-client.prod', 'q.prod.svc', `${pod.name}.q.prod.svc.cluster.local`, 'localhost'];
    for (const host of hosts) assert.ok(certificate.checkHost(host), host);
    assert.ok(certificate.checkIP('127.0.0.1'));

    assert.deepEqual(certificateFlags(pod, valuesOf({ 'listen-nats-urls': 'nats://0.0.0.0:4222' }), own), {});
    for (const given of [{ 'cert-file': 'own.crt' }, { 'auto-tls': 'true' }])
      assert.equal((await credentials(pod, { ...TLS_PORT, ...given })).certificates, undefined);
    assert.equal((await credentials(pod, { 'peer-key-file': 'own.key' })).key, undefined);
  }
});

test("only the leader, or a pod with the shared key, replaces the clients' password and authority", async () => {
  const { kubernetes, emptyPod } = installed();
  const [first, stray] = [emptyPod('q-0'), withData(emptyPod('q-1'))];
  await start(first, TLS_PORT);
  const shared = await kubernetes.client.read();
  await recordCredentials(first, await credentials(first), true);
  writeFileSync(`${stray.directory}.key`, 'ab'.repeat(32));
  await start(stray, TLS_PORT);
  const other = { key: undefined, natsPassword: 'other' };
  await recordCredentials(stray, other, false);
  assert.deepEqual(await kubernetes.client.read(), shared);
  await recordCredentials(stray, other, true);
  assert.deepEqual(await kubernetes.client.read(), { 'nats-password': 'other' });

  const restart = async () => (await start(first, TLS_PORT), kubernetes.client.read());
  assert.equal((await restart())['nats-password'], shared['nats-password']);
  await kubernetes.client.update(() => ({ 'ca.crt': null }));
  assert.ok((await restart())['ca.crt']);
});

/** A pod founds a cluster at most once, whichever volumes are lost, and all pods get the same key. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkIn } from '../../../cli/pod/check-in.js';
import { claimFounding } from '../../../cli/pod/founding.js';
import { podOptions } from '../../../cli/pod/options.js';
import type { Pod } from '../../../cli/pod/stateful-set.js';
import { setRemovedAside } from '../../../cli/pod/volume.js';
import { resolveOptions } from '../../../server/config/config.js';
import { installed } from './api-server.js';

const values = resolveOptions(podOptions, { flags: {}, environment: {} });
const start = (pod: Pod) => checkIn(pod, values, `${pod.directory}.key`);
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
  await Promise.all([member, empty].map(start));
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
  await Promise.all([one, other].map(start));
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

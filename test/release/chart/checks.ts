/** The life of one installation of the chart, in the commands of its README. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { report, until } from '../../kubernetes/processes.js';
import { root } from '../../kubernetes/programs.js';
import { ctr, kubectl, run } from './commands.js';
import { Writer } from './writer.js';

const chart = join(root, 'deploy', 'helm', 'quorate');
const timeout = '--timeout=5m';
const outdatedMark = '/data/quorate-0/OUTDATED';
const names = (count: number) => Array.from({ length: count }, (_, ordinal) => `quorate-${ordinal}`);
const helm = (command: string, ...args: string[]) => run('helm', command, 'quorate', ...args, timeout);
const install = (...flags: string[]) => helm('install', chart, '--wait', ...flags);
const upgrade = (values: string) => helm('upgrade', chart, '--wait', '--reuse-values', `--set=${values}`);
const field = (path: string, ...objects: string[]) => kubectl('get', ...objects, `--output=jsonpath={..${path}}`);
const secrets = () => field('data', 'secrets', 'quorate-peer-key', 'quorate-client');
const members = async () => (await writer.client.cluster.memberList()).members;
const status = () => writer.client.maintenance.status();
const logged = (pod: string, words: string) =>
  until(`${pod} says why it waits`, async () => (await kubectl('logs', pod)).includes(words));

/** Waits until exactly these pods exist, are ready, and vote. */
async function settled(count: number): Promise<void> {
  await until(`${count} pods are the voters`, async () => {
    const found = (await members()).map(({ name, isLearner }) => (isLearner ? `learner ${name}` : name));
    assert.deepEqual(found.sort(), names(count));
  });
  await until(`${count} pods are ready`, async () => {
    const ready = await field('ready', 'pods', '--selector=statefulset.kubernetes.io/pod-name');
    assert.deepEqual(ready.split(' '), Array(count).fill('true'));
  });
}

async function rollOut(): Promise<void> {
  const before = await secrets();
  await ctr('images', 'tag', '--force', await field('image', 'statefulset/quorate'), 'localhost/quorate:next');
  await upgrade('image.tag=next,backups.enabled=true');
  await kubectl('rollout', 'status', 'statefulset/quorate', timeout);
  await settled(3);
  assert.match(await field('spec.containers[0].image', 'pods', ...names(3)), /^(\S+:next ?){3}$/);
  assert.equal(await field('restartCount', 'pods', ...names(3)), '0 0 0');
  assert.equal(await secrets(), before, 'the key and the password survive an upgrade');
}

async function scale(count: number): Promise<void> {
  await upgrade(`replicas=${count}`);
  await settled(count);
}

async function loseVolumes(pods: readonly string[]): Promise<void> {
  await kubectl('delete', 'pvc', '--wait=false', ...pods.map((pod) => `data-${pod}`));
  await kubectl('delete', 'pods', ...pods);
}

/** Of all pods, the first is the likeliest to found another cluster. */
async function loseFirstVolume(): Promise<void> {
  const idOfFirst = async () => (await members()).find(({ name }) => name === 'quorate-0')?.id;
  const oldId = await idOfFirst();
  await loseVolumes(['quorate-0']);
  await until('the old member is gone', async () => (await idOfFirst()) !== oldId);
  await settled(3);
}

async function loseAllVolumes(): Promise<void> {
  await loseVolumes(names(3));
  for (const pod of names(3)) await logged(pod, 'create a second');
  await assert.rejects(kubectl('wait', '--for=condition=Ready', 'pod/quorate-0', '--timeout=30s'), /timed out/);
  assert.equal(await field('ready', 'pods', ...names(3)), 'false false false');
  await assert.rejects(helm('test'), /failed/i);
}

/** Its pod then waits, as if its volume did not mount. */
async function takeFirstPodDown(): Promise<void> {
  await kubectl('exec', 'quorate-0', '--', 'touch', outdatedMark);
  await kubectl('delete', 'pod', 'quorate-0');
  await logged('quorate-0', 'marked as outdated');
}

/** The policy must go on seeing which pods are ready. */
async function overrideOnce(): Promise<void> {
  const controller = 'system:serviceaccount:kube-system:statefulset-controller';
  const deleteAsController = () => kubectl('delete', 'pod', 'quorate-2', '--dry-run=server', `--as=${controller}`);
  await takeFirstPodDown();
  await until('the policy refuses', () => assert.rejects(deleteAsController(), /the rollout waits/));
  await helm('upgrade', chart, '--reuse-values', '--set=upgrade.whileMemberIsDown=true');
  await until('the policy is overridden', deleteAsController);
  await kubectl('exec', 'quorate-0', '--', 'rm', outdatedMark);
  await settled(3);
  await upgrade('upgrade.whileMemberIsDown=false');
}

async function upgradeWhileDown(): Promise<void> {
  await upgrade('upgrade.admissionPolicy=true');
  await overrideOnce();
  const others = () => field('metadata.uid', 'pods', 'quorate-1', 'quorate-2');
  const before = await others();
  await takeFirstPodDown();
  await assert.rejects(upgrade('image.tag=mistyped'), /not ready: quorate-0\./);
  await kubectl('rollout', 'restart', 'statefulset/quorate');
  await until('the rollout waits', async () => (await kubectl('get', 'events')).includes('the rollout waits'));
  assert.equal(await others(), before);
  await kubectl('exec', 'quorate-0', '--', 'rm', outdatedMark);
  await kubectl('rollout', 'status', 'statefulset/quorate', timeout);
  await settled(3);
}

/** Binds each pod's claim to the disk that is listed for it. */
async function rebind(disks: readonly string[]): Promise<void> {
  await kubectl('scale', 'statefulset/quorate', '--replicas=0');
  await kubectl('delete', 'pvc', '--selector=app.kubernetes.io/name=quorate');
  for (const [ordinal, disk] of disks.entries()) {
    const claimRef = { name: `data-quorate-${ordinal}`, uid: null, resourceVersion: null };
    await kubectl('patch', 'pv', disk, `--patch=${JSON.stringify({ spec: { claimRef } })}`);
  }
  await kubectl('scale', 'statefulset/quorate', '--replicas=3');
}

async function mixUpDisks(): Promise<void> {
  const disks = (await field('volumeName', 'pvc', ...names(3).map((pod) => `data-${pod}`))).split(' ');
  await rebind([...disks.slice(1), ...disks.slice(0, 1)]);
  for (const pod of names(3)) await logged(pod, 'its volume has the data of');
  await rebind(disks);
  await writer.reconnect();
  await settled(3);
  await writer.verify();
}

async function restore(file: string): Promise<void> {
  const replaces = atob(await field('data.cluster', 'secret/quorate-cluster'));
  await helm('uninstall', '--wait');
  await install('--set=backups.enabled=true', `--set-json=restore=${JSON.stringify({ file, replaces })}`);
  await writer.reconnect();
  await settled(3);
  await writer.verify();
}

async function beginEmpty(): Promise<void> {
  await helm('uninstall', '--wait');
  await kubectl('delete', 'pvc', '--selector=app.kubernetes.io/name=quorate');
  await assert.rejects(install(), /its volume claims are gone/);
  const replaces = atob(await field('data.cluster', 'secret/quorate-cluster'));
  await install('--set=replicas=1', `--set-string=restore.replaces=${replaces}`);
  assert.equal(await kubectl('exec', 'quorate-0', '--', 'quoratectl', 'get', '--prefix', 'written/'), '');
}

await install();
await helm('test');
const writer = await Writer.connect();
await settled(3);
report('installed with no values, and helm test passes');

await writer.during('a rolling upgrade', rollOut);
await writer.during('from 3 members to 5', () => scale(5));
await writer.during('from 5 members to 3', () => scale(3));
await writer.during('to 5 on the volumes of removed members, and back', () => scale(5).then(() => scale(3)));
await writer.during('a lost volume', loseFirstVolume);
await writer.during('an upgrade while the first pod is down', upgradeWhileDown);
await mixUpDisks();
report('disks on the wrong claims: the pods wait, and have every key once they are bound rightly');

const backup = '/backups/last.db';
await kubectl('exec', 'quorate-0', '--', 'quoratectl', 'snapshot', 'save', backup);
await writer.client.text.put('after-backup', 'lost');
const { revision } = (await status()).header;
await loseAllVolumes();
report('all volumes lost: the pods found no empty cluster, and helm test fails');

await restore(backup);
assert.equal(await writer.client.text.get('after-backup'), undefined);
assert.ok((await status()).header.revision > revision, 'revisions do not go back');
await helm('test');
report('restored: each member has every key of the backup');
await writer.during('a lost volume while restore.file is still set', loseFirstVolume);
await writer.client.close();
await beginEmpty();
report('installed without any claim: an empty cluster begins only on request');

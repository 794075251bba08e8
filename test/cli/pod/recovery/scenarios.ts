/** What operators do after a disaster, or to rehearse one. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { hasEnded } from '../../../../server/process/process-control.js';
import { until } from '../../../kubernetes/processes.js';
import { outputOf, quoratectl } from '../../../support/programs.js';
import { ALL, HOSTS, installed, Release, SCRATCH } from './release.js';
import { copyDirectory } from '../../../support/directories.js';

const BACKUPS = `${SCRATCH}/backups`;
const archiving = [`--backup-dir=${BACKUPS}`, '--archive=7d'];

const dialled = (release: Release): string =>
  ALL.map((ordinal) => readFileSync(`${release.directory(ordinal)}/nats/server.conf`, 'utf8')).join();

/** The last pod joins as a new member, so the configuration has its peer URL. */
async function withJoinedMember(): Promise<Release> {
  const prod = await installed('prod');
  await prod.stop([2]);
  prod.loseVolume(2);
  prod.start([2]);
  await prod.ready([2]);
  return prod;
}

async function copyNamespace(): Promise<void> {
  const prod = await withJoinedMember();
  const copy = new Release('copy');
  await prod.stop([0]);
  await prod.put('not on the first volume');
  await prod.stop(ALL);
  prod.copyTo(copy);
  prod.start(ALL);
  copy.start(ALL);
  await copy.logged(ALL, /its volume belongs to the namespace prod/);
  await copy.stop(ALL);
  copy.start(ALL, '--copied-from=prod');
  await copy.ready(ALL);
  await prod.ready(ALL);
  assert.equal(await copy.get(), 'not on the first volume');
  await copy.put('in the copy');
  assert.equal(await prod.get(), 'not on the first volume');
  await until('the copy is recorded as another cluster', async () => (await copy.cluster()) !== (await prod.cluster()));
  const [ownKey, originalKey] = await Promise.all([copy, prod].map(({ objects }) => objects.kubernetes.peerKey.read()));
  assert.notEqual(ownKey?.['peer.key'], originalKey?.['peer.key']);
  assert.doesNotMatch(dialled(copy), /prod\.svc/);

  await copy.stop(ALL);
  copy.start(ALL, '--copied-from=prod');
  await copy.ready(ALL);
  assert.equal(await copy.get(), 'in the copy');
}

async function moveNamespace(): Promise<void> {
  const prod = await withJoinedMember();
  const moved = new Release('moved');
  await prod.stop(ALL);
  prod.copyTo(moved);
  moved.start(ALL, '--moved-from=prod');
  await moved.ready(ALL);
  assert.equal(await moved.get(), 'first');
  assert.equal(await moved.cluster(), await prod.cluster());
  assert.doesNotMatch(dialled(moved), /prod\.svc/);
}

async function emptyObjects(): Promise<void> {
  const users = `${SCRATCH}/users.json`;
  writeFileSync(users, JSON.stringify({ users: {}, roles: {} }));
  const prod = new Release('prod');
  prod.start(ALL, `--users-file=${users}`);
  await prod.ready(ALL);
  const { api, kubernetes } = prod.objects;
  const cluster = await prod.cluster();
  await until('the cluster is recorded', async () => 'cluster' in (await kubernetes.kept.read()));
  // Each pod has another text of the same authority.
  const secrets = () =>
    Promise.all([
      ...[kubernetes.peerKey, kubernetes.users, kubernetes.kept].map((each) => each.read()),
      kubernetes.client.read().then((found) => ({ ...found, 'ca.crt': 'ca.crt' in found })),
    ]);
  const before = await secrets();
  api.objects.clear();
  await until('the Secrets are refilled', async () => isDeepStrictEqual(await secrets(), before));
  assert.equal(await prod.cluster(), cluster);
}

async function reinstall(): Promise<void> {
  const prod = await installed('prod');
  const backup = `${SCRATCH}/old.db`;
  await outputOf(quoratectl([`--data-dir=${prod.directory(1)}`, 'snapshot', 'save', backup]));
  await prod.put('after the backup');
  await prod.uninstall();
  prod.loseVolume(0);
  prod.objects.api.replicas = 1;
  prod.start([0], `--restore-file=${backup}`);
  await prod.logged([0], /create a second/);

  // Without any record, the empty pod draws a key and restores. It must join all the same.
  await prod.stop([0]);
  prod.loseVolume(0);
  prod.objects.api.objects.clear();
  prod.objects.api.replicas = 3;
  prod.start([0], `--restore-file=${backup}`);
  await prod.logged([0], 'waiting-for-members');
  prod.start([1, 2], `--restore-file=${backup}`);
  await prod.ready(ALL);
  assert.equal(await prod.get(0), 'after the backup');
}

async function restoreTwice(): Promise<void> {
  mkdirSync(BACKUPS);
  const prod = await installed('prod', ...archiving);
  const archive = async (value: string): Promise<string> => {
    await prod.put(value);
    const cluster = await prod.cluster();
    const trial = ['deploy/bin/quorate', 'restore', BACKUPS, '--name=n', `--cluster-id=${cluster}`];
    const { revision } = (await prod.at(1, (client) => client.kv.get('key'))).header;
    await until('the change is archived', () =>
      execFileSync(process.execPath, [...trial, `--to-revision=${revision}`, `--data-dir=${SCRATCH}/${cluster}`], {
        stdio: 'pipe',
      }),
    );
    return cluster;
  };
  const install = async (...flags: string[]): Promise<void> => {
    await prod.uninstall();
    prod.start(ALL, ...archiving, ...flags);
  };
  const first = await archive('before the first restore');
  const saved = [`--restore-file=${BACKUPS}`, `--cluster-id=${first}`];
  await install(...saved, `--replace-cluster=${first}`);
  await prod.ready(ALL);
  assert.equal(await prod.get(), 'before the first restore');
  const second = await archive('after the first restore');
  assert.notEqual(second, first);

  await install(...saved, `--replace-cluster=${second}`);
  await prod.logged(ALL, new RegExp(`has newer files of cluster ${second}`));
  await install(`--restore-file=${BACKUPS}`, '--to-revision=2', `--replace-cluster=${second}`);
  await prod.logged(ALL, /Nothing was restored/);
  await install();
  await prod.ready(ALL);
  assert.equal(await prod.cluster(), second, 'the withdrawn restore has left the cluster as it was');

  // As with Argo CD, the objects stay, and only the pods are replaced.
  await prod.stop(ALL);
  prod.start(ALL, ...archiving, `--restore-file=${BACKUPS}`, `--replace-cluster=${second}`);
  await prod.ready(ALL);
  await until('a third cluster is recorded', async () => (await prod.cluster()) !== second);
  assert.equal(await prod.get(), 'after the first restore');
  await until('the old data are gone', () => !readdirSync(prod.volume(0)).join().includes('replaced'));
}

async function reviveOutdated(): Promise<void> {
  const prod = await installed('prod');
  await prod.stop([2]);
  const clone = new Release('clone');
  copyDirectory(prod.directory(2), clone.directory(2));
  cpSync(`${prod.directory(2)}.key`, `${clone.directory(2)}.key`);
  prod.start([2]);
  await prod.ready([2]);
  // A clone outside Kubernetes has no guard. This one has started more often than its original.
  const identityFile = `${clone.directory(2)}/identity.json`;
  writeFileSync(
    identityFile,
    JSON.stringify({ ...(JSON.parse(readFileSync(identityFile, 'utf8')) as object), epoch: 9 }),
  );
  const own = ['--name=q-2', `--data-dir=${clone.directory(2)}`, `--peer-key-file=${clone.directory(2)}.key`];
  const cloned = spawn(
    process.execPath,
    ['deploy/bin/quorate', 'serve', ...own, `--listen-peer-urls=https://${clone.address(2)}:2380`],
    { detached: true, stdio: 'ignore' },
  );
  await until('the original is marked', () => existsSync(`${prod.directory(2)}/OUTDATED`));
  await prod.logged([2], /its data is marked as outdated/);

  cloned.kill('SIGTERM');
  await until('the clone has ended', () => hasEnded(cloned));
  await prod.stop([0, 1]);
  prod.start([0, 1]);
  await prod.ready([0, 1]);
  rmSync(`${prod.directory(2)}/OUTDATED`);
  await prod.ready([2]);
  assert.equal(await prod.get(2), 'first');
}

async function staleNames(): Promise<void> {
  const prod = await installed('prod');
  const hosts = readFileSync(HOSTS, 'utf8');
  await prod.stop([1, 2]);
  writeFileSync(HOSTS, hosts.replace(/^\S+(?= q-[12])/gm, '127.0.9.9'));
  prod.start([1]);
  await prod.ready([0, 1]);
  await prod.at(0, async ({ cluster, maintenance }) => {
    const { members } = await cluster.memberList();
    await maintenance.moveLeader(members.find(({ name }) => name === 'q-0')?.id ?? assert.fail('no q-0'));
  });
  prod.start([2]);
  await prod.logged([2], /ready to serve client requests/);
  await prod.logged([2], /not connected to q-1/);
  assert.match(await (await prod.readyz(2)).text(), /\[-\]members failed/);
  writeFileSync(HOSTS, hosts);
  await prod.ready([2]);
}

export const scenarios: Readonly<Record<string, () => Promise<void>>> = {
  'a copied namespace waits, and on request becomes an independent cluster with the newest writes': copyNamespace,
  'a moved cluster goes on, and dials nothing in its old namespace': moveNamespace,
  'running members refill the emptied objects': emptyObjects,
  'after a new installation, an empty pod founds nothing, and joins although restore.file is set': reinstall,
  "a second restore takes nothing from the first one's target, and a refused one loses nothing": restoreTwice,
  'a member that a clone has made outdated comes back': reviveOutdated,
  'a pod that hears only its leader is not ready': staleNames,
};

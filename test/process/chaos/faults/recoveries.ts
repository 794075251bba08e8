/** What happens between two rounds, while no caller writes. Each recovery records the keys that it ends with. */
import { execFile } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { program } from '../../../../cli/up/node-process.js';
import { type Client, connect } from '../../../../client/index.js';
import { hex16 } from '../../../../common/base/bytes.js';
import type { ClusterId } from '../../../../common/raft-types.js';
import { pause } from '../../../../server/system/clock.js';
import { Archive } from '../../../../store/archive/archive.js';
import { FileDisk } from '../../../../store/engine/file-disk.js';
import { decodeRecord } from '../../../../store/state/revision-record.js';
import { kvOfGrpc } from '../callers/grpc.js';
import { readAtReplicas } from '../callers/operator.js';
import { type Deployment, emptyDirectory, FOUNDERS, PASSWORD } from '../deployment.js';
import { changeOf, readAll } from '../ledger.js';
import { insist } from '../patience.js';
import { DOCUMENTS, now_ms, type Recovered } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import type { Fault } from './all.js';
import { copyDirectory } from '../../../support/directories.js';

const REHEARSAL = 'rehearsal';
/** Both replicas have this key. */
const PROBE = `${DOCUMENTS}0/0`;
/** A restored cluster begins at a multiple of this revision. */
const BUMP = 1_000;
/** Targets are well within the time for which the archive is kept. */
const TARGET_AGE_MS_MAX = 45_000;
const COMPARED_AGE_MS_MAX = 90_000;
/** A time this long after the first revision of a round is after it at every member. */
const TARGET_MARGIN_MS = 1_000;

type Target = Recovered['target'];

interface Recovery {
  readonly run: (round: Round) => Promise<void>;
  /** The parts that a fault may strike meanwhile. */
  readonly beside: readonly Fault['strikes'][];
}

export const recoveries = {
  'restore the cluster': { run: restoreCluster, beside: ['replicas', 'site links', 'member links', 'NATS'] },
  'put the directories back': { run: putDirectoriesBack, beside: ['member links', 'NATS'] },
} satisfies Record<string, Recovery>;

export type RecoveryName = keyof typeof recoveries;

/** All members are lost. The replicas and the views follow the new cluster by themselves, and local reads go on. */
async function restoreCluster(round: Round): Promise<void> {
  const restored = new AbortController();
  const reading = readAtReplicas({ ...round, signal: restored.signal });
  try {
    await restoreMembers(round);
    await untilFollowed(round);
  } finally {
    restored.abort();
    await reading;
  }
}

async function untilFollowed({ deployment, witnesses }: Round): Promise<void> {
  const value = `history ${deployment.history}`;
  await insist(() => deployment.operator.kv.put(PROBE, value));
  for (const { replica } of deployment.sites) await replica.follows(PROBE, value);
  await witnesses.read();
}

async function restoreMembers(round: Round): Promise<void> {
  const { deployment, record, chance } = round;
  const { clusterId, candidates } = await surveyArchive(round);
  const { revision, seen_ms } = chance.pick(candidates);
  await deployment.killMembers();
  // A replica reports a restore to its watchers as a compaction.
  record.loss = { at_ms: now_ms(), witnesses: ['the center'] };
  deployment.members = [...FOUNDERS];
  const flags = [
    `--cluster-id=${clusterId}`,
    `--cluster-name=${deployment.cluster.clusterName}`,
    `--initial-members=${FOUNDERS.join()}`,
  ];
  const [first = '', ...others] = FOUNDERS;
  const time = { time_ms: Math.floor(seen_ms) };
  const isAtTime = chance.happens(0.5) && (await restoreUnlessInDoubt(round, first, time, flags));
  const target = isAtTime ? time : { revision };
  await Promise.all((isAtTime ? others : FOUNDERS).map((name) => restore(round, name, target, flags)));
  await deployment.startMembers();
  record.recovered.push({ how: 'the restored cluster', target, kvs: await readRestored(deployment.operator) });
  beginHistory(deployment, clusterId);
}

/** Restores to a revision and to a time, each into one node of another cluster name, while the cluster runs. */
export async function rehearseRestores(round: Round): Promise<void> {
  const { record, chance } = round;
  const { id, clusterId, candidates } = await surveyArchive(round);
  await readArchive(round, id);
  const flags = [`--cluster-id=${clusterId}`, `--cluster-name=${REHEARSAL}`];
  const revision = { revision: chance.pick(candidates).revision };
  await restore(round, REHEARSAL, revision, flags);
  await readRehearsal(round, revision);

  // The check is exact only for a time after the last fault.
  const calm = candidates.filter(({ seen_ms }) => record.faults.every(({ ended_ms }) => ended_ms < seen_ms));
  await until('a restore to a time is accepted', async () => {
    const time = { time_ms: Math.floor(chance.pick(calm).seen_ms) };
    const isAccepted = await restoreUnlessInDoubt(round, REHEARSAL, time, flags);
    if (isAccepted) await readRehearsal(round, time);
    return isAccepted;
  });
}

/** A restore replays only the few revisions after a backup. So the archive itself is compared too. */
async function readArchive({ deployment, record }: Round, id: ClusterId): Promise<void> {
  const oldest_ms = now_ms() - COMPARED_AGE_MS_MAX;
  const after = record.changes.findLast(({ seen_ms }) => seen_ms < oldest_ms)?.revision ?? record.first.revision;
  record.archived = { after, upTo: record.last.revision, changes: [] };
  const walk = { first: after + 1, last: record.last.revision, onGap: () => undefined };
  for await (const { revision, records } of archiveOf(deployment).revisions(id, walk)) {
    const kvs = records.map((each) => kvOfGrpc(decodeRecord(each, revision)));
    record.archived.changes.push(...kvs.map((kv) => changeOf(kv.version === 0 ? 'delete' : 'put', kv)));
  }
}

const archiveOf = ({ backups }: Deployment): Archive => new Archive(new FileDisk('.'), [backups]);

async function readRehearsal({ deployment, record }: Round, target: Target): Promise<void> {
  const { cluster } = deployment;
  await cluster.start(REHEARSAL);
  const options = { servers: cluster.servers, clusterName: REHEARSAL, username: 'root', userPassword: PASSWORD };
  await using client = await insist(() => connect(options));
  record.recovered.push({ how: 'the rehearsed restore', target, kvs: await readRestored(client) });
  await deployment.kill(REHEARSAL);
}

/**
 * The members go back to copies of their directories, as after a snapshot of their volumes. The replicas and the
 * witnesses have seen later writes, so they must notice it. The halted replicas are reset, as the manual advises.
 * The clients that have noticed it follow only a restore, so one ends this.
 */
async function putDirectoriesBack(round: Round): Promise<void> {
  const { deployment, record, chance, witnesses } = round;
  const { cluster, members, sites } = deployment;
  const directories = members.map((name) => cluster.dataDirectory(name));
  const writeOften = async (value: string): Promise<void> => {
    for (let turn = 0; turn < 10; turn++) await insist(() => deployment.operator.kv.put(PROBE, value));
  };
  await deployment.killMembers(chance.happens(0.5) ? 'SIGTERM' : undefined);
  for (const directory of directories) copyDirectory(directory, `${directory}.copy`);
  await deployment.startMembers();
  const abandoned = `abandoned after ${record.last.revision}`;
  await writeOften(abandoned);
  await witnesses.showWrite();
  for (const { replica } of sites) await replica.follows(PROBE, abandoned);

  await deployment.killMembers();
  record.loss = { at_ms: now_ms(), witnesses: witnesses.names };
  witnesses.link.cut();
  for (const { link } of sites) await link.change({ type: 'cut' });
  for (const directory of directories) {
    emptyDirectory(directory);
    copyDirectory(`${directory}.copy`, directory);
    rmSync(`${directory}.copy`, { recursive: true });
  }
  await deployment.startMembers();
  await deployment.reconnectOperator();
  const { kvs } = await readAll(deployment.operator, record.last.revision);
  record.recovered.push({ how: 'the directories that were put back', target: { revision: record.last.revision }, kvs });
  // With timelines, the revision need not show that the cluster went back, nor the keys after a compaction.
  if (chance.happens(2 / 3)) {
    for (let turn = 0; turn < 4; turn++) await writeOften('written anew');
    if (chance.happens(0.5)) await compactAll(deployment);
  }

  witnesses.link.mend();
  for (const site of sites) {
    await site.link.change({ type: 'mend' });
    await until(`the replica ${site.name} halts`, () => site.replica.output.includes('replica-halted'));
    await deployment.killReplica(site);
    emptyDirectory(site.replica.directory);
    await site.replica.start();
  }
  await witnesses.untilAlarmed();
  await restoreSnapshot(deployment);
  await untilFollowed(round);
}

async function restoreSnapshot(deployment: Deployment): Promise<void> {
  const { cluster, operator, backups } = deployment;
  const file = join(cluster.directory, 'snapshot.db');
  await insist(async () => writeFile(file, await operator.maintenance.snapshot()));
  await deployment.killMembers();
  deployment.members = [...FOUNDERS];
  const flags = [`--cluster-name=${cluster.clusterName}`, `--initial-members=${FOUNDERS.join()}`];
  await Promise.all(FOUNDERS.map((name) => runRestore(deployment, name, [file, ...flags])));
  for (const name of readdirSync(backups)) rmSync(join(backups, name), { recursive: true });
  await deployment.startMembers();
  deployment.history++;
}

/** The archive compares keys, so it must have noticed the loss before they are compacted. */
async function compactAll({ operator: { kv }, backups }: Deployment): Promise<void> {
  await until('the archive has begun anew', () => readdirSync(backups).some((name) => name.startsWith('abandoned-')));
  await insist(async () => kv.compact((await kv.put(PROBE, 'compacted')).header.revision));
}

/** Waits until the archive has the whole round. The candidates are the changes that a restore must reach. */
async function surveyArchive({ deployment, record, log }: Round) {
  const { header } = await insist(() => deployment.operator.kv.get('x'));
  const archive = archiveOf(deployment);
  const id = header.clusterId as ClusterId;
  const end = record.last.revision;
  await until(`revision ${end} can be restored, and each member has archived it`, async () => {
    await pause(200);
    const { restorable } = await archive.survey(id);
    const { members } = await archive.ends(id);
    const hasEnd = (name: string): boolean => (members.get(name)?.revision ?? 0) >= end;
    return restorable.some(({ last }) => last >= end) && deployment.members.every(hasEnd);
  });
  const { restorable } = await archive.survey(id);
  log(`restorable: ${restorable.map(({ first, last }) => `${first} to ${last}`).join(', ')}`);

  const began_ms = (record.changes[0]?.seen_ms ?? 0) + TARGET_MARGIN_MS;
  const oldest_ms = Math.max(began_ms, now_ms() - TARGET_AGE_MS_MAX);
  const candidates = record.changes.filter(({ revision, seen_ms }) => {
    const isRestorable = restorable.some(({ first, last }) => first <= revision && revision <= last);
    return revision === end || (isRestorable && revision < end && seen_ms >= oldest_ms);
  });
  return { id, clusterId: hex16(id), candidates };
}

/** The command may refuse a time that a fault has left in doubt. False if it does. */
async function restoreUnlessInDoubt(round: Round, name: string, time: Target, flags: string[]): Promise<boolean> {
  try {
    await restore(round, name, time, flags);
    return true;
  } catch (error) {
    const { code, stderr } = error as { code?: number; stderr?: string };
    if (code !== 4) throw error;
    round.log(`refused: ${stderr?.trim()}`);
    return false;
  }
}

function flagOf(target: Target): string {
  if ('revision' in target) return `--to-revision=${target.revision}`;
  // The members go by the system's clock, which may have been corrected since the run began.
  const correction_ms = Math.round((Date.now() - now_ms()) / 10) * 10;
  return `--to-time=${new Date(target.time_ms + correction_ms).toISOString()}`;
}

async function restore({ deployment, log }: Round, name: string, target: Target, flags: string[]): Promise<void> {
  log(`restoring ${name} with ${flagOf(target)}`);
  await runRestore(deployment, name, [deployment.backups, flagOf(target), ...flags]);
}

async function runRestore({ cluster }: Deployment, name: string, words: string[]): Promise<void> {
  const directory = cluster.dataDirectory(name);
  emptyDirectory(directory);
  const node = [`--name=${name}`, `--data-dir=${directory}`, `--peer-key-file=${join(cluster.directory, 'peer.key')}`];
  await promisify(execFile)(process.execPath, [program, 'restore', ...words, ...node]);
}

/** Reads the first revision of a restored cluster, because the keys of restored leases soon expire. */
async function readRestored(client: Client): Promise<Recovered['kvs']> {
  const { header, enabled } = await insist(() => client.auth.status());
  if (!enabled) throw new Error('the restored cluster has authentication disabled');
  const first = header.revision - (header.revision % BUMP);
  const { kvs } = await readAll(client, first).catch((cause: unknown) => {
    throw new Error(`the restored cluster is at revision ${header.revision}, and cannot read ${first}`, { cause });
  });
  return kvs;
}

/** The members leave the files of an earlier history for the operator to delete. */
function beginHistory(deployment: Deployment, namePart: string): void {
  const { backups } = deployment;
  deployment.history++;
  for (const name of readdirSync(backups).filter((each) => each.includes(namePart))) {
    rmSync(join(backups, name), { recursive: true, force: true });
  }
}

/** Members archive random writes while they crash in turn. A restore to a random revision equals a read at it. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import type { KeyValue } from '../../common/api/store-types.js';
import type { ClusterId } from '../../common/raft-types.js';
import { Archive } from '../../store/archive/archive.js';
import type { ArchivedRevision, RevisionRange } from '../../store/archive/types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import type { Disk } from '../../store/engine/ports.js';
import type { BackupDirectory, KvStore } from '../../store/ports.js';
import { importPast, type PastSource, pastState } from '../../store/restore/past-state.js';
import { replace } from '../model/replace.js';
import { exportBytes, readContents } from '../store/etcd-file/files.js';
import { ALL, plain, rangeRequest } from '../store/kv-steps.js';
import { makeRandom } from '../store/random-operations.js';
import { memoryStore } from '../support/memory-store.js';
import type { ClusterTwist } from './engine/cluster.js';
import { type Scene, succession } from './variants/succession-variants.js';

const archive = { keep_ms: 1e9, bytes_max: 1e9 };
const never = () => new Promise<never>(() => undefined);
/** The simulation writes no real files, so the test takes its backups itself. */
const backupDirectory: BackupDirectory = {
  prepare: never,
  publish: never,
  list: never,
  authStepOf: never,
  remove: never,
};

/** Each member archives on its own disk, in a directory with its name. */
function archiveDisks() {
  const disks = new Map<string, Disk>();
  const diskOf = (path: string) => disks.get(path.split('/')[0] ?? '') as Disk;
  const twist: ClusterTwist = (name) => ({
    disk: (disk) => disks.set(name, disk).get(name) as Disk,
    ports: (ports) => {
      const archiveDisk = Object.assign(replace(diskOf(name), {}), { free_bytes: () => Promise.resolve(1e12) });
      return { ...ports, backupDirectory, archiveDisk };
    },
  });
  const readAll = async (): Promise<ArchivedRevision[]> => {
    const reader = new Archive(
      {
        list: (path) => diskOf(path).list(path),
        size: (path) => diskOf(path).size(path),
        readPart: (path, at, length) => diskOf(path).readPart(path, at, length),
      },
      [...disks.keys()],
    );
    const revisions = [];
    for await (const each of reader.revisions((await reader.choose()).cluster, { first: 3 })) revisions.push(each);
    return revisions;
  };
  return { twist, readAll };
}

async function writeSome({ client: { kv, lease } }: Scene, random: (below: number) => number): Promise<void> {
  const { id } = await lease.grant(600 + random(100));
  for (let count = 0; count < 12; count++) {
    if (random(4) === 0) await kv.delete(`${random(3)}/`, { prefix: true });
    else await kv.put(`${random(3)}/${random(3)}`, `${random(1e6)}`, random(2) === 0 ? { lease: id } : {});
  }
  if (random(2) === 0) await lease.revoke(id);
}

/** Leases get new ids, so a lease is shown as the first key that has it. */
async function readAt(store: KvStore, revision: number): Promise<unknown> {
  const { kvs } = await store.range(rangeRequest(ALL, { range_end: ALL, revision }));
  const leaseOf = ({ lease }: KeyValue) => (lease === 0n ? -1 : kvs.findIndex((kv) => kv.lease === lease));
  return plain(kvs.map((kv) => ({ ...kv, lease: leaseOf(kv) })));
}

async function restoreTo(source: PastSource, revision: number) {
  const engines = new MemoryEngineFactory();
  const engine = await engines.open('store/0');
  const how = { cluster: 1n as ClusterId, auth: null, jump: 1e9 };
  const { digest } = await importPast(await pastState(source, { revision }), how, engine, () => undefined);
  await engine.close();
  const store = await memoryStore(engines);
  await store.verify();
  return { digest, keys: await readAt(store, 0), hash: await store.hashKv(0) };
}

test('a restore to a random revision equals a read at it, from every earlier backup', async () => {
  const random = makeRandom(1);
  const { twist, readAll } = archiveDisks();
  const backups: PastSource['backup'][] = [];
  const reads = new Map<number, unknown>();
  let revisions: ArchivedRevision[] = [];
  const play = succession(async (s) => {
    const { members } = s.cluster;
    s.stopAll();
    for (const member of members) {
      s.start(member, { backup_schedule: { directory: member.name, interval_ms: 1e9, keep: 1, archive } });
    }
    await s.leader(members);
    for (const member of members) {
      await s.pass(300);
      backups.push(readContents((await s.done(exportBytes(member.kv as KvStore))).subarray(0, -32)));
      s.cluster.stop(member, true);
      await s.done(writeSome(s, random));
      s.cluster.start(member);
      await s.pass(500 + random(1_000));
      await s.done(writeSome(s, random));
    }
    await s.pass(2_000);
    const store = (await s.leader(members)).kv as KvStore;
    for (let at: number = store.status.revision; at > 1; at -= 1 + random(12))
      reads.set(at, await s.done(readAt(store, at)));
    revisions = await s.done(readAll());
  });
  assert.ifError(await play(1, twist));
  const archived = ({ first, last }: RevisionRange) =>
    Readable.from(revisions.filter(({ revision }) => revision >= first && revision <= last));
  for (const [revision, keys] of reads) {
    const earlier = backups.filter((backup) => backup.revision <= revision);
    const results = [];
    for (const backup of earlier) results.push(await restoreTo({ backup, archived }, revision));
    assert.deepEqual(results[0]?.keys, keys, `revision ${revision}`);
    for (const result of results) assert.deepEqual(result, results[0], `revision ${revision}`);
  }
});

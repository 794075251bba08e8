/**
 * A member makes random changes of all its tables, while it takes backups and archives with interruptions. Whatever is
 * rebuilt from it must have the content that it had.
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { CommandType } from '../../../common/operations/commands.js';
import { index, term } from '../../../common/raft-types.js';
import { openEtcdFile } from '../../../store/etcd-file/etcd-file.js';
import type { MvccStore } from '../../../store/mvcc.js';
import { importState } from '../../../store/restore/import-state.js';
import { StateDirectories } from '../../../store/snapshot/state-directories.js';
import { type Content, contentOf, PagedEngines, wholeHistory } from '../../model/store-content.js';
import { memoryStore } from '../../support/memory-store.js';
import { archivingMembers, atTime } from '../archive/archiving-members.js';
import { memoryDisk } from '../engine/memory-disk.js';
import { ALL, clusterOf, eagerClock, memberOf, plain, put } from '../kv-steps.js';
import { ADD_ROOT, anyCommand, makeRandom, oneOf, type Random, randomAuthCommand } from '../random-operations.js';
import { keptByArchive, keptByBackup, keptByJump, withoutIdleLeases } from './kept-content.js';

const CLUSTER = clusterOf(1n);
const JUMP = 1_000;
const ignore = (): void => undefined;

type Members = ReturnType<typeof archivingMembers>;

/** The state after a command that has succeeded. */
interface Moment {
  readonly type: CommandType;
  readonly time_ms: number;
  readonly content: Content;
  /** No archiver ran when its command was applied. */
  readonly isMissed: boolean;
  /** No command was missed since the last backup. */
  readonly hasTtls: boolean;
}

async function opened(engines: PagedEngines, directory: string) {
  const store = await memoryStore(engines, directory);
  await store.verify();
  return { store, content: await contentOf(store, engines) };
}

async function restoreBackup(path: string, jump: number) {
  const engines = new PagedEngines();
  const engine = await engines.open('state');
  const file = await openEtcdFile(path);
  await importState({ ...file, auth: file.accounts() }, engine, jump, ignore);
  await file.close();
  await engine.close();
  return opened(engines, 'state');
}

/** With a jump, the snapshot founds a new cluster. */
async function receiveSnapshot(store: MvccStore, revision_jump: number) {
  const engines = new PagedEngines();
  const directories = new StateDirectories(memoryDisk(), engines);
  const source = await store.snapshot(CLUSTER, 'test');
  const sink = await directories.receive();
  for (let piece = await source.next(); piece !== null; piece = await source.next()) await sink.add(piece);
  await source.close();
  const { stateDirectory } = await sink.finish();
  const configuration = { voters: [memberOf(1n, 'n1')], learners: [] };
  const mark = { index: index(source.mark.index + 1), term: term(2), configuration };
  await directories.rebase(stateDirectory, { cluster: CLUSTER, mark, revision_jump }, eagerClock);
  return opened(engines, stateDirectory);
}

/** The history since the last compaction. etcd's format does not say why a key was deleted. */
async function changesOf(store: MvccStore): Promise<unknown> {
  const revisions = await wholeHistory(store, Math.max(1, store.status.compact_revision + 1), {
    key: ALL,
    range_end: ALL,
  });
  const events = revisions.flatMap((each) => each.events);
  return plain(events.map(({ event, prev_kv }) => ({ type: event.type, kv: event.kv, prev_kv })));
}

async function compareCopies(store: MvccStore, content: Content, backup: string): Promise<void> {
  const restored = await restoreBackup(backup, 0);
  assert.deepEqual(keptByBackup(restored.content), keptByBackup(content));
  assert.deepEqual(await changesOf(restored.store), await changesOf(store));
  const jumped = await restoreBackup(backup, JUMP);
  assert.deepEqual(keptByJump(keptByBackup(jumped.content)), keptByJump(keptByBackup(content)));

  const received = await receiveSnapshot(store, 0);
  assert.deepEqual(received.content, content);
  assert.deepEqual(await received.store.hashKv(0), await store.hashKv(0), 'a snapshot keeps the history');
  const forced = await receiveSnapshot(store, JUMP);
  assert.deepEqual(keptByJump(forced.content), keptByJump(content));
}

/** Revisions that were read back from the store have the TTLs of that later time, or none. */
const withoutTtls = (content: Content): Content => ({
  ...content,
  leases: content.leases.map((lease) => ({ ...lease, ttl_ms: 0 })),
});

/** The moments that the archive claims to reach. No time selects a missed revision, or the one before it. */
async function reachedOf({ reach }: Members, moments: readonly Moment[]): Promise<readonly Moment[]> {
  const { restorable } = await reach();
  const missed = new Set(moments.filter(({ isMissed }) => isMissed).map(({ content }) => content.revision));
  return moments.filter(({ content: { revision } }) => {
    if (missed.has(revision) || missed.has(revision + 1)) return false;
    return restorable.some(({ first, last }) => first <= revision && revision <= last);
  });
}

/** Restores a moment after each type of command, and the first after each interruption. Resolves with those types. */
async function compareRestores(members: Members, moments: readonly Moment[], random: Random) {
  const reached = await reachedOf(members, moments);
  const byType = Map.groupBy(reached, ({ type }) => type);
  const interruptions = moments.filter((moment, at) => moment.isMissed && !moments[at + 1]?.isMissed);
  const resumed = interruptions.flatMap((last) => reached.find(({ time_ms }) => time_ms > last.time_ms) ?? []);
  const drawn = [...byType.values()].map((ofType) => oneOf(random, ofType));
  for (const moment of new Set([...drawn, ...resumed])) {
    const { time_ms, content, hasTtls } = moment;
    const isLastOfRevision = moment === moments.findLast((each) => each.content.revision === content.revision);
    const target = isLastOfRevision ? { 'to-revision': `${content.revision}` } : atTime(time_ms + random(700));
    const restored = await members.restore(target);
    const kept = (each: Content): Content => keptByArchive(hasTtls ? each : withoutTtls(each));
    assert.deepEqual(kept(restored.content), kept(withoutIdleLeases(content)));
  }
  return new Set(byType.keys());
}

/** Resolves with the types of the commands whose effect a restore from the archive has shown. */
export async function runRebuilds(t: TestContext, seed: number): Promise<ReadonlySet<CommandType>> {
  const random = makeRandom(seed);
  const members = archivingMembers(t);
  const { kv, run, start, archived, backUp, content } = await members.member();
  const moments: Moment[] = [];
  let hasTtls = true;
  const work = async (commands: number, isMissed: boolean): Promise<void> => {
    for (let count = 0; count < commands; count++) {
      const command = random(2) === 0 ? randomAuthCommand(random) : anyCommand(random, kv.status.revision);
      // It would leave a gap in the archive.
      if (isMissed && command.type === 'compact') continue;
      // So would a compaction of changes that did not fit into the archiver's memory.
      if (command.type === 'compact') await archived();
      const result = await run(command);
      if (result?.type === 'error') continue;
      hasTtls &&= !isMissed;
      moments.push({ type: command.type, time_ms: members.world.wall_ms, content: await content(), isMissed, hasTtls });
    }
  };
  await start();
  await backUp();
  await run(put('first'), ...ADD_ROOT);
  for (const missed_commands of [0, 0, 30, 30, 30]) {
    await work(30, false);
    await compareCopies(kv, await content(), await backUp());
    hasTtls = true;
    await work(20, false);
    await members.stop();
    await work(missed_commands, true);
    await start();
  }
  await work(20, false);
  await members.stop();
  return compareRestores(members, moments, random);
}

/** Which backup a restore from the archive begins with, and the keys and leases that it arrives at. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { CommandBody } from '../../../common/operations/commands.js';
import { Archive } from '../../../store/archive/archive.js';
import { BlockEncoder } from '../../../store/archive/blocks.js';
import { archiveName } from '../../../store/archive/names.js';
import type { ArchivedLease } from '../../../store/archive/types.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { openPast } from '../../../store/restore/open-past.js';
import { importPast, type PastState, UNKNOWN_TTL_MS } from '../../../store/restore/past-state.js';
import { encodeRecord } from '../../../store/state/revision-record.js';
import { temporaryDirectory } from '../../support/directories.js';
import { memoryStore } from '../../support/memory-store.js';
import { exportBytes } from '../etcd-file/files.js';
import { clusterOf, compact, Driver, plain, put, remove, txn } from '../kv-steps.js';

const CLUSTER = clusterOf(1n);
const grant = (id: bigint, ttl_ms = 9_000): CommandBody => ({ type: 'lease.grant', id, ttl_ms });

/** Each file has a store of its own, so the files of a directory may be of different histories. */
function directory() {
  const path = temporaryDirectory();
  const warnings: string[] = [];
  const backUp = async (commands: readonly CommandBody[], named?: number): Promise<string> => {
    const store = await memoryStore();
    await new Driver(store).run(...commands);
    const file = join(path, `1970-01-01T000000Z-0000000000000001-n1-r${named ?? store.status.revision}.db`);
    writeFileSync(file, await exportBytes(store));
    return file;
  };
  const archive = async (commands: readonly CommandBody[], from = 2, leases: Record<number, ArchivedLease[]> = {}) => {
    const { events } = await new Driver(await memoryStore()).runForWritten(...commands);
    const revisions = events.slice(from - 2).map(({ revision, events: changes }) => {
      const records = changes.map(({ type, kv }) => encodeRecord({ tombstone: type === 'delete', kv }));
      return { revision, time_ms: 0, late: false, records, leases: leases[revision] ?? [] };
    });
    const blocks = [...new BlockEncoder(CLUSTER).encode(revisions)];
    writeFileSync(join(path, archiveName(CLUSTER, 'n2', 0, from)), Buffer.concat(blocks));
  };
  const open = async (revision: number, includes: (key: Uint8Array) => boolean = () => true) => {
    const reader = new Archive(new FileDisk('.'), [path]);
    const warn = (text: string): void => void warnings.push(text);
    const past = await openPast(reader, await reader.choose(), { revision, includes, warn });
    const kvs = (await Array.fromAsync(past.keys()).finally(() => past.file.close())).flat();
    assert.equal(past.count, kvs.length);
    return { ...past, pairs: kvs.map(({ key, value }) => plain([key, value])).join(' ') };
  };
  return { backUp, archive, open, warnings };
}

test('[safety] a backup is continued only by an archive that has the same last change', async () => {
  const base = [put('a', '0'), put('b', '0')];
  const both = txn([], [put('c', '1'), put('a', '1')]);
  const lasts = [put('a', '1'), put('a', '2'), put('b', '1'), put('c', '1'), remove('a'), remove('b')];
  for (const backedUp of [...lasts, both]) {
    for (const archived of backedUp === both ? [both] : lasts) {
      const { backUp, archive, open } = directory();
      await backUp([...base, backedUp]);
      await archive([...base, archived, put('z')]);
      if (archived === backedUp) await open(5);
      else await assert.rejects(open(5), { reason: 'conflict', reachable: 4 });
      // Its own revision needs no archive.
      await open(4);
    }
  }
});

test('a backup is continued after a compaction, and by an archive that begins just after it', async () => {
  const commands = [put('a', '1'), put('b'), remove('b'), put('c', '2')];
  for (const from of [2, 5]) {
    const { backUp, archive, open } = directory();
    await backUp([...commands.slice(0, 3), compact(4)]);
    await archive(commands, from);
    assert.equal((await open(5)).pairs, 'a,1 c,2');
  }
});

test('a restore takes the newest intact backup that is not after its target, and crosses no gap', async () => {
  const { backUp, archive, open, warnings } = directory();
  const commands = ['2', '3', '4', '5', '6', '7', '8'].map((value) => put('k', value));
  await archive(commands, 5);
  for (const revision of [3, 4, 8]) await backUp(commands.slice(0, revision - 1));
  await backUp(commands.slice(0, 1), 5);
  const damaged = await backUp(commands.slice(0, 5));
  writeFileSync(damaged, readFileSync(damaged).fill(1, 9_000, 9_001));
  const chosen = [];
  for (const revision of [3, 4, 5, 6, 7, 8]) {
    const { backup, pairs } = await open(revision);
    assert.equal(pairs, `k,${revision}`);
    chosen.push(backup.revision);
  }
  assert.deepEqual([chosen, warnings.length], [[3, 4, 4, 4, 4, 8], 5]);
  await assert.rejects(open(2), { reason: 'gap', message: /first restorable revision is 3/ });
  await assert.rejects(open(9), { reason: 'gap', reachable: 8 });
});

test('[safety] a lease with keys gets its longest archived TTL, else the backup’s, else a guess', async () => {
  const { backUp, archive, open } = directory();
  const attach = (key: string, lease: bigint) => put(key, '', { lease });
  const early = [grant(1n), grant(2n), grant(5n), grant(6n), attach('a', 1n), attach('x', 5n), attach('y', 6n)];
  const late = [grant(3n), grant(4n), attach('d', 4n), attach('b', 2n), attach('c', 2n), attach('e', 3n)];
  await backUp(early);
  await archive([...early, ...late, put('x'), remove('y')], 2, { 6: [{ id: 2n, ttl: 30 }], 8: [{ id: 3n, ttl: 7 }] });
  const { leases, unknown_ttls } = await open(10);
  const ttls = [9_000, 30_000, 7_000, UNKNOWN_TTL_MS];
  assert.deepEqual(
    leases,
    ttls.map((ttl_ms, at) => ({ id: BigInt(at + 1), ttl_ms, remaining_ms: 0 })),
  );
  assert.equal(unknown_ttls, 1);
  const some = await open(10, (key) => ['a', 'e', 'y'].includes(String(plain(key))));
  assert.deepEqual([some.pairs, some.leases.map(({ id }) => id)], ['a, e,', [1n, 3n]]);
});

test('[safety] members that have restored different states get different digests', async () => {
  const lease = { id: 1n, ttl_ms: 1_000, remaining_ms: 0 };
  const auth = { enabled: false, revision: 2, users: [], roles: [{ name: 'r', permissions: [] }] };
  const past = { revision: 5, count: 0, leases: [lease], unknown_ttls: 0, async *keys() {} };
  const how = { cluster: CLUSTER, auth, jump: 10 };
  const variants: (readonly [PastState, typeof how])[] = [
    [past, how],
    [{ ...past, revision: 6 }, how],
    [{ ...past, count: 1 }, how],
    [{ ...past, leases: [{ ...lease, id: 2n }] }, how],
    [{ ...past, leases: [{ ...lease, ttl_ms: 2_000 }] }, how],
    [past, { ...how, cluster: clusterOf(2n) }],
    [past, { ...how, auth: { ...auth, enabled: true } }],
    [past, { ...how, jump: 11 }],
  ];
  const digests = new Set<string>();
  for (const [state, options] of variants) {
    const engine = await new MemoryEngineFactory().open('state');
    digests.add((await importPast(state, options, engine, () => undefined)).digest);
  }
  assert.equal(digests.size, variants.length);
});

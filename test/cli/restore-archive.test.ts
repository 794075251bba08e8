/** `quorate restore DIR`: its targets, and damaged or missing files. Revision R puts a new key at second R. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { BlockEncoder } from '../../store/archive/blocks.js';
import { archiveName } from '../../store/archive/names.js';
import { encodeRecord, tombstoneOf } from '../../store/state/revision-record.js';
import { writeSeedFile } from '../bench/backup/seed-file.js';
import { quorate } from '../interop/backup/tools.js';
import { directoryOnDisk } from '../support/directories.js';

const CLUSTER = 1n as ClusterId;
const START_MS = Date.parse('2020-01-01T00:00:00Z');

async function backUp(directory: string, revision: number, cluster = CLUSTER): Promise<string> {
  const path = join(directory, `2020-01-01T00000${revision}Z-${hex16(cluster)}-n1-r${revision}.db`);
  await writeSeedFile(path, revision - 1, 1);
  return path;
}

function archive(directory: string, first: number, last: number, member = 'n1', late = false): string {
  const path = join(directory, archiveName(CLUSTER, member, START_MS + first * 1000, first));
  const encoder = new BlockEncoder(CLUSTER);
  for (let revision = first; revision <= last; revision++) {
    const kv = { ...tombstoneOf(Buffer.from(`k${revision}`), revision), create_revision: revision, version: 1 };
    const stamp = { revision, time_ms: START_MS + revision * 1000, late };
    const records = [encodeRecord({ tombstone: false, kv })];
    for (const block of encoder.encode([{ ...stamp, records, leases: [] }])) appendFileSync(path, block);
  }
  return path;
}

const restore = (...words: string[]) => quorate('restore', ...words, '--name=n1', `--data-dir=${directoryOnDisk()}`);

async function assertRefused(code: number, stderr: RegExp, ...words: string[]): Promise<void> {
  const data = join(directoryOnDisk(), 'data');
  await assert.rejects(quorate('restore', ...words, '--name=n1', `--data-dir=${data}`), { code, stderr });
  assert.equal(existsSync(data), false);
}

test('members with different files agree on one target, beyond the end of the archive', async () => {
  const [one, other] = [directoryOnDisk(), directoryOnDisk()];
  await Promise.all([backUp(one, 2), backUp(other, 4)]);
  archive(one, 3, 9);
  archive(other, 5, 8, 'n2');
  const state = (output: string) =>
    /revision +2000000000 \(6 [^]*keys +5\n[^]*state +(\w+)/.exec(output)?.[1] ?? output;
  const byTime = await restore(other, '--to-time=2020-01-01T00:00:06.500Z');
  assert.equal(state(await restore(one, '--to-revision=6')), state(byTime));
  assert.match(await restore(one, other, '--to-revision=3', '--bump-revision=1'), /revision +10 \(3 /);
});

test('an older backup replaces a damaged one, unless a gap follows it', async () => {
  const directory = directoryOnDisk();
  await backUp(directory, 2);
  truncateSync(await backUp(directory, 7), 5_000);
  archive(directory, 3, 4);
  archive(directory, 7, 9);
  await assertRefused(4, /a backup was skipped[^]*--to-revision 4\./, directory);
  archive(directory, 4, 7, 'n2');
  assert.match(await restore(directory), /as of +revision 9 [^]*-r2\.db[^]*keys +8\n/);
});

test("a damaged last block is not taken for the archive's end", async () => {
  const directory = directoryOnDisk();
  await backUp(directory, 2);
  const path = archive(directory, 3, 5);
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0x55, bytes.length - 8, bytes.length - 4));
  await assertRefused(4, /--to-revision 4\./, directory);
});

test('a target is reached or refused, and never ignored', async () => {
  const directory = directoryOnDisk();
  const file = await backUp(directory, 3);
  await assertRefused(4, /--to-revision 3\./, directory, '--to-revision=4');
  await assertRefused(4, /the first restorable revision is 3/, directory, '--to-revision=2');
  await assertRefused(2, /--to-revision needs a backup directory/, file, '--to-revision=2');
  await backUp(directory, 5, 2n as ClusterId);
  await assertRefused(2, /--cluster-id/, directory);
  assert.match(await restore(directory, '--cluster-id=1', '--bump-revision=1'), /revision +6 \(3 /);
});

test('a time is refused if later revisions may precede it', async () => {
  const directory = directoryOnDisk();
  await backUp(directory, 2);
  archive(directory, 3, 4);
  const at = (seconds: string) => `--to-time=2020-01-01T00:00:${seconds}Z`;
  await assertRefused(4, /the archive ends before that time[^]*--to-revision 4\./, directory, at('30'));
  archive(directory, 5, 9, 'n1', true);
  await assertRefused(4, /revision 5 was archived late[^]*--to-revision 4\./, directory, at('04.500'));
  assert.match(await restore(directory, at('04')), /as of +revision 4 /);
});

test('a backup is not continued with the files of another history', async () => {
  const directory = directoryOnDisk();
  await backUp(directory, 4);
  archive(directory, 3, 6, 'n3');
  await assertRefused(4, /hold different changes for revision 4/, directory);
});

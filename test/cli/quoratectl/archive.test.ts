/** `archive list` and `archive status`, on the sample of archive format 1. */
import assert from 'node:assert/strict';
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { requireIntact } from '../../../cli/quoratectl/commands/archive/open.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { accountsAt } from '../../../store/archive/accounts.js';
import { Archive } from '../../../store/archive/archive.js';
import { BlockEncoder } from '../../../store/archive/blocks.js';
import { archiveName } from '../../../store/archive/names.js';
import type { ArchiveSurvey } from '../../../store/archive/types.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { encodeRecord, tombstoneOf } from '../../../store/state/revision-record.js';
import { writeSeedFile } from '../../bench/backup/seed-file.js';
import { temporaryDirectory } from '../../support/directories.js';
import { wordsOf } from '../../support/words.js';
import { runCtl } from './fake-cluster.js';

const sample = fileURLToPath(new URL('../../../../test/formats/archive-1', import.meta.url));
const LINES = [
  '2  2026-12-25 14:02:00Z  root  put 2 keys, /app/a …\n',
  '3  2026-12-25 14:03:00Z  root  put "line\\nbreak"\n',
  '3  2026-12-25 14:03:30Z  root  user add deploy\n',
  '4  2026-12-25 14:04:00Z  deploy  deleted 2 keys, /app/a …\n',
  '5  2026-12-25 14:05:00Z at the latest  -  deleted "line\\nbreak" (lease expired)\n',
];

const archive = (line: string, directory = sample) =>
  runCtl(['archive', ...wordsOf(line), directory], {
    environment: { QUORATECTL_USER: 'login:secret', QUORATE_CONTEXT: 'missing' },
    connect: () => assert.fail('it needs no cluster'),
  });

test('the sample keeps its changes, values and leases', async () => {
  assert.equal((await archive('list')).stdout, LINES.join(''));
  assert.match((await archive('list -w json')).stdout, /{"type":"put","key":"L2FwcC9i","value":"Yg=="}/);
  const revisions = new Archive(new FileDisk(sample), ['.']).revisions(0xc0ffeen as ClusterId, { first: 3, last: 3 });
  for await (const { leases } of revisions) assert.deepEqual(leases, [{ id: 7n, ttl: 60 }]);
});

test('the sample of users keeps their content, and a list shows no hash', async () => {
  const directory = `${sample}-users`;
  const reader = new Archive(new FileDisk(directory), ['.']);
  const cluster = 0xc0ffeen as ClusterId;
  const changes = await reader.authHistory(cluster);
  const backup = { enabled: false, revision: 1, users: [], roles: [] };
  const history = { backup_revision: 1, backup_ms: 0, backup, changes, damaged_after: [] };
  const before = accountsAt(history, { revision: 1, time_ms: Date.parse('2026-12-28T14:00:30Z') });
  assert.deepEqual([before?.users[0]?.hash, before?.roles[0]?.permissions[0]?.type], ['hash of alice', 'read']);
  assert.deepEqual(accountsAt(history, { revision: 1 })?.users, []);
  const { stdout } = await archive('list -w json', directory);
  assert.match(stdout, /user delete alice/);
  assert.doesNotMatch(stdout, /hash|rows/);
});

test('list filters by prefix, user, time and revision', async () => {
  const cases = {
    '--prefix /app/': [0, 3],
    '--user deploy': [3],
    '--since 2020-01-01 --until 2026-12-25T15:03+01:00': [0, 1],
    '--since 3 --until 2026-12-25T14:04Z': [1, 2, 3],
    '--since 4 --limit 1': [3],
    '--until 2020-01-01': [],
  };
  for (const [flags, lines] of Object.entries(cases)) {
    const { stdout, code } = await archive(`list ${flags}`);
    assert.deepEqual([stdout, code], [lines.map((n) => LINES[n]).join(''), 0], flags);
  }
});

test('status counts revisions as restorable only from a backup on', async () => {
  assert.match((await archive('status')).stdout, /^restorable: nothing/m);
  const directory = temporaryDirectory();
  await cp(sample, directory, { recursive: true });
  const backup = join(directory, '2026-12-25T140310Z-0000000000c0ffee-n1-r3.db');
  await writeSeedFile(backup, 2, 1);
  const { stdout } = await archive('status --verify', directory);
  assert.match(stdout, /^restorable: revisions 3 to 5, 2026-12-25 14:03:11Z to 2026-12-25 14:05:00Z$/m);
  assert.match((await archive('status -w json', directory)).stdout, /"restorable":\[{"first":3,"last":5,/);
  const bytes = await readFile(backup);
  await writeFile(backup, bytes.fill(1, 5_000, 5_001));
  const damaged = await archive('status --verify', directory);
  assert.equal(damaged.code, 1);
  assert.match(damaged.stdout, /^restorable: nothing, because there is no intact backup.*\ndamaged: .*-r3\.db$/m);
});

test('a damaged archive file fails both commands, after their output', async () => {
  const directory = temporaryDirectory();
  await cp(sample, directory, { recursive: true });
  assert.equal((await archive('status', directory)).code, 0);
  const [name = ''] = await readdir(directory);
  const bytes = await readFile(join(directory, name));
  await writeFile(join(directory, name), bytes.fill(1, bytes.length - 8));
  for (const command of ['list', 'list --limit 1', 'status', 'status -w json']) {
    const { code, stdout, stderr } = await archive(command, directory);
    assert.deepEqual([code, stdout === ''], [1, false], command);
    assert.match(stderr, /\.archive is damaged/);
  }
  // As after a power cut, the member writes these revisions again.
  await cp(join(sample, name), join(directory, name.replace(/^2026/, '2027')));
  const { code, stdout } = await archive('status', directory);
  assert.deepEqual([code, stdout.includes('damaged: ')], [0, true]);
});

test('wrong directories, times and cluster ids are refused', async () => {
  assert.match((await archive('list', join(sample, 'missing'))).stderr, /cannot find the directory/);
  assert.match((await archive('list --since soon')).stderr, /^Error: --since "soon"/);
  assert.match((await archive('list --since 4 --until 3')).stderr, /is later than/);
  assert.match((await archive('status --cluster-id 1')).stderr, /give --cluster-id with 0000000000c0ffee/);
});

test('a gap fails each command whose output it is in', async () => {
  const directory = temporaryDirectory();
  const cluster = 0xc0ffeen as ClusterId;
  await writeSeedFile(join(directory, '1970-01-01T000002Z-0000000000c0ffee-n1-r2.db'), 1, 1);
  for (const first of [2, 6]) {
    const revisions = [first, first + 1].map((revision) => {
      const records = [encodeRecord({ tombstone: true, kv: tombstoneOf(Buffer.from('k'), revision) })];
      return { revision, time_ms: revision * 1_000, late: false, records, leases: [] };
    });
    const blocks = Buffer.concat([...new BlockEncoder(cluster).encode(revisions)]);
    await writeFile(join(directory, archiveName(cluster, 'n1', first * 1_000, first)), blocks);
  }
  const codes = {
    status: 1,
    list: 1,
    'list --limit 3': 1,
    'list --limit 1': 0,
    'list --since 6': 0,
    'list --until 3': 0,
  };
  for (const [line, code] of Object.entries(codes)) assert.equal((await archive(line, directory)).code, code, line);
  assert.match((await archive('list --limit 3', directory)).stderr, /lacks revisions 4 to 5\n.*--since 7\n/);
});

test('damage is harmless only if its member has begun a later file, and no revision before that is missing', () => {
  const cases = [
    [{ revision: 6 }, 2, 5, true],
    [{ revision: 7 }, 2, 5, false],
    [{ revision: 9 }, 6, 8, true],
    [{ revision: 9 }, 7, 8, false],
    [{ revision: 9 }, 6, 7, false],
    [{ revision: 6, member: 'n2' }, 2, 9, false],
    [{ revision: 6, stamp_ms: 0 }, 2, 9, false],
  ] as const;
  for (const [next, first, last, isHarmless] of cases) {
    const file = { path: 'a', member: 'n1', stamp_ms: 1, revision: 2 };
    const files = [file, { ...file, path: 'b', stamp_ms: 2, ...next }];
    const survey = { files, damaged: [file], damaged_after: [5], archived: [{ first, last }] };
    const check = () => requireIntact([survey as unknown as ArchiveSurvey], false);
    if (isHarmless) check();
    else assert.throws(check, /a is damaged/, JSON.stringify([next, first, last]));
  }
});

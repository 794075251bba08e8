/** Which entries of etcd's log count as missing from its database. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { countUnapplied } from '../../../store/restore/etcd-wal.js';
import { directoryOnDisk } from '../../support/directories.js';
import { PUT, walBytes, walName } from './wal-bytes.js';

const directory = directoryOnDisk();
writeFileSync(join(directory, walName(0)), 'older than the database, so never read');

const [GRANT, REVOKE, V2_REQUEST] = ['4202 1007 a20600', '4a02 0807 a20600', '0801 2201 61'];

function count(bytes: Buffer, leases: readonly bigint[] = []): Promise<number | null> {
  writeFileSync(join(directory, walName(4)), bytes);
  return countUnapplied(directory, 5, new Set(leases));
}
const from = (first: number, ...requests: string[]) => requests.map((each, n) => [first + n, each] as const);

test('writes after the applied index count, unless they were overwritten', async () => {
  assert.equal(await count(walBytes(from(4, PUT, PUT, '', V2_REQUEST))), 0);
  assert.equal(await count(walBytes(from(5, PUT, PUT, '', PUT))), 2);
  assert.equal(await count(walBytes([...from(6, PUT, PUT, PUT), ...from(7, '')])), 1);
});

test('a lease counts if the database disagrees with its last entry', async () => {
  const [granted, revoked] = [walBytes(from(6, GRANT)), walBytes(from(6, GRANT, REVOKE))];
  assert.deepEqual([await count(granted), await count(granted, [7n])], [1, 0]);
  assert.deepEqual([await count(revoked), await count(revoked, [7n])], [0, 1]);
});

test('a torn log is refused, and a missing one is reported', async () => {
  await assert.rejects(count(walBytes(from(6, PUT)).subarray(0, 20)), /torn or damaged/);
  assert.equal(await countUnapplied(join(directory, 'none'), 5, new Set()), null);
});

test('each kind of write counts, in the file with the applied index and in all later ones', async (t) => {
  const later = join(directory, walName(8));
  t.after(() => rmSync(later));
  const [DELETE, TXN, ENABLE_AUTH] = ['2a03 0a0161 a20600', '3200 a20600', 'c23e00 a20600'];
  writeFileSync(later, walBytes(from(8, TXN, ENABLE_AUTH)));
  assert.equal(await count(walBytes(from(5, PUT, PUT, DELETE))), 4);
});

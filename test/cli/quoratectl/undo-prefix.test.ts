/** `undo --prefix` against a real store. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { TxnBuilder } from '../../../client/types.js';
import { detailedError, errorOf } from '../../../common/api/errors.js';
import { fromText, hex16, toText } from '../../../common/base/bytes.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { BlockEncoder } from '../../../store/archive/blocks.js';
import { archiveName } from '../../../store/archive/names.js';
import { encodeRecord, tombstoneOf } from '../../../store/state/revision-record.js';
import { writeSeedFile } from '../../bench/backup/seed-file.js';
import { openStoreNode } from '../../conformance/store-node.js';
import { temporaryDirectory } from '../../support/directories.js';
import { wordsOf } from '../../support/words.js';
import { fakeCluster, runCtl } from './fake-cluster.js';
import { scriptedTerminal } from './scripted-terminal.js';

/** Writes `count` keys below `a/`. Each function in `events` runs before one transaction of the command. */
async function withKeys(t: TestContext, count: number) {
  const { client, stop } = await openStoreNode();
  t.after(stop);
  const { kv, lease } = client;
  await Promise.all(Array.from({ length: count }, (_, n) => kv.put(`a/${n}`, `old ${n}`)));
  const events: (() => unknown)[] = [];
  const txn = (): TxnBuilder => {
    const builder = kv.txn();
    const commit = builder.commit.bind(builder);
    return Object.assign(builder, { commit: () => Promise.resolve(events.shift()?.()).then(() => commit()) });
  };
  const connect = async () => ({ ...fakeCluster(), kv: { ...kv, txn }, lease });
  const undo = async (line: string, expectedCode = 0, typed?: string): Promise<string> => {
    const terminal = { ...scriptedTerminal(typed), isInteractive: () => typed !== undefined };
    const { code, stdout, stderr } = await runCtl(wordsOf(`undo ${line}`), { terminal, connect });
    assert.equal(code, expectedCode, `${line}: ${stderr}`);
    return stdout + stderr;
  };
  const state = async () =>
    (await kv.get('a/', { prefix: true })).kvs.map((pair) => [toText(pair.key), toText(pair.value), pair.lease]);
  return { kv, lease, events, undo, state, before: await state() };
}

test('undo shows its plan, and writes only the keys of the prefix that differ', async (t) => {
  const { kv, undo, state, before } = await withKeys(t, 3);
  await kv.delete('a/0');
  for (const key of ['a/1', 'a/11', 'a/9', 'a0']) await kv.put(key, 'new');
  assert.match(
    await undo('--prefix a/ --to 4 --dry-run'),
    /would put back 1 key, change 1 and delete 2, as of revision 4\n.*--seen 9/s,
  );
  assert.match(await undo('a/1 --to 4 --dry-run -w json'), /"put_back":0,"change":1,"delete":0/);
  for (const rest of ['a/', ' --to 4', 'a/ --to 4 --to-time 14:00Z', 'a/ --to 4 --dry-run='])
    await undo(`--prefix ${rest}`, 128);
  await undo('--prefix a/ --to 4 -w table', 4);
  assert.match(await undo('--prefix a/ --to 4 --seen 8'), /^put back "a\/0"\n.*the undo is revision 10\n/s);
  assert.deepEqual(await state(), before);
  assert.match(await undo('--prefix a/ --to 4'), /^nothing to undo/);
});

test('[safety] undo overwrites no change that it has not shown', async (t) => {
  const { kv, events, undo, state, before } = await withKeys(t, 5);
  await kv.delete('a/', { prefix: true });
  assert.match(await undo('--prefix a/ --to 6 --seen 6', 1), /has changed since revision 6/);
  events.push(() => kv.put('a/0', 'theirs'));
  assert.match(await undo('--prefix a/ --to 6', 1), /changed meanwhile\) "a\/0"\nput back 4 keys/);
  assert.deepEqual(await state(), [['a/0', 'theirs', 0n], ...before.slice(1)]);
});

test('undo continues after a break, and outlasts limits and a compaction', async (t) => {
  const { kv, events, undo, state, before } = await withKeys(t, 300);
  await kv.delete('a/', { prefix: true });
  events.push(
    () => undefined,
    () => Promise.reject(errorOf('NoLeader')),
  );
  assert.match(await undo('--prefix a/ --to 301', 1), /stopped after 128 of 300 keys/);
  const refusals = [errorOf('TooManyOps'), errorOf('RequestTooLarge')];
  events.push(...refusals.map((error) => () => Promise.reject(error)), () => kv.compact(303));
  assert.match(await undo('--prefix a/ --to 301'), /\nput back 172 keys.*\nthe undo was not atomic/);
  assert.deepEqual(await state(), before);
  assert.match(await undo('--prefix a/ --to 301', 1), /compacted.*add --from/);
});

test('undo keeps live leases, and lists the keys whose lease ends before or during the writes', async (t) => {
  const { kv, lease, events, undo, state } = await withKeys(t, 0);
  for (const id of [1n, 2n, 3n]) await kv.put(`a/k${id}`, 'v', { lease: (await lease.grant(600_000, { id })).id });
  await kv.delete('a/', { prefix: true });
  await lease.revoke(1n);
  events.push(() => lease.revoke(2n));
  assert.match(await undo('--prefix a/ --to 4'), /ended\) "a\/k1".*ended\) "a\/k2"/s);
  assert.deepEqual(await state(), [['a/k3', 'v', 3n]]);
  assert.match(await undo('--prefix a/ --to 4 --lease 0'), /\nput back 2 keys, changed 0/);
  assert.match(await undo('--prefix a/ --to 4 --lease 0'), /^nothing to undo/);
});

test('at a terminal, undo of a prefix asks before it writes', async (t) => {
  const { kv, undo, state, before } = await withKeys(t, 2);
  await kv.delete('a/', { prefix: true });
  for (const typed of ['', '\n', 'no\n']) {
    assert.match(await undo('--prefix a/ --to 3', 1, typed), /Put back 2 keys, change 0 and delete 0, .*\[y\/N\]/);
  }
  assert.deepEqual(await state(), []);
  await undo('--prefix a/ --to 3', 0, 'y\n');
  assert.deepEqual(await state(), before);
  assert.doesNotMatch(await undo('--prefix a/ --to 1 --yes', 0, ''), /y\/N/);
  assert.deepEqual(await state(), []);
});

test('[safety] undo leaves a key that was registered again its live lease, also with --lease 0', async (t) => {
  const { kv, lease, undo, state } = await withKeys(t, 0);
  await lease.grant(600_000, { id: 1n });
  for (const key of ['a/again', 'a/gone']) await kv.put(key, 'old', { lease: 1n });
  await lease.revoke(1n);
  await kv.put('a/again', 'new', { lease: (await lease.grant(600_000, { id: 2n })).id });
  assert.match(await undo('--prefix a/ --to 3 --lease 0'), /^skip \(registered again\) "a\/again"/);
  assert.deepEqual(await state(), [
    ['a/again', 'new', 2n],
    ['a/gone', 'old', 0n],
  ]);
});

test('[safety] undo neither takes a lock from its holder nor gives it back to a former one', async (t) => {
  const { kv, lease, undo, state } = await withKeys(t, 1);
  const [former, holder, waiting] = [0x7abc_0000_0000_0001n, 0x7abc_0000_0000_0002n, 9n];
  for (const id of [former, holder, waiting]) await lease.grant(600_000, { id });
  const keysOf = (id: bigint): string[] => [
    `a/mutex/${id.toString(16)}`,
    `a/election/${id}`,
    `a/rw/write/180000000000000000${id % 10n}`,
    `a/pool/permits/2/1800000000000000000-${id.toString(16)}`,
    `a/barrier/waiters/180000000000000000${id % 10n}`,
    'a/jobs/claim/one',
  ];
  for (const key of keysOf(former)) await kv.put(key, '', { lease: former });
  const { revision } = (await kv.put('a/mutex/7abc000000000003', '', { lease: waiting })).header;
  await kv.delete('a/1', { rangeEnd: 'a0' });
  for (const key of keysOf(holder)) await kv.put(key, '', { lease: holder });
  const held = await state();
  await kv.put('a/0', 'wrong');
  assert.match(await undo(`--prefix a/ --to ${revision}`), /skip \(a lock\) "a\/mutex\/7abc0+2".*changed 1 and/s);
  await Promise.all([lease.revoke(former), lease.revoke(waiting)]);
  await undo(`--prefix a/ --to ${revision} --lease 0`);
  const one = `a/mutex/7abc000000000002 --to ${revision}`;
  assert.match(await undo(one, 1), /belongs to a lock.*--include-leased/);
  assert.match(await undo(`${one} --dry-run`), /^skip \(a lock\)/);
  assert.deepEqual(await state(), held);
  await undo(`--prefix a/ --to ${revision} --lease 0 --include-leased`);
  assert.equal((await kv.get('a/mutex/7abc000000000002')).count, 1);
  assert.match(await undo(`${one} --include-leased`), /^deleted/);
});

test('with --include-leased, the undo of a prefix puts back data that is named like a waiter or a claim', async (t) => {
  const { kv, lease, undo } = await withKeys(t, 1);
  const { id } = await lease.grant(600_000);
  await kv.put('a/claim/17', 'data', { lease: id });
  const { revision } = (await kv.put('a/sessions/7abc000000000003', 'data', { lease: id })).header;
  await kv.delete('a/', { prefix: true });
  assert.match(await undo(`--prefix a/ --to ${revision}`), /skipping 2 keys of locks.*--include-leased/);
  await undo(`--prefix a/ --to ${revision} --include-leased`);
  assert.equal((await kv.get('a/', { prefix: true })).count, 3);
});

test('[safety] the undo of a prefix leaves a key with the lease that has taken it since', async (t) => {
  const { kv, lease, undo, state } = await withKeys(t, 1);
  for (const id of [1n, 2n]) await lease.grant(600_000, { id });
  await kv.put('a/leader', 'first', { lease: 1n });
  for (const key of ['a/0', 'a/leader', 'a/registered']) await kv.put(key, 'second', { lease: 2n });
  assert.match(await undo('--prefix a/ --to 3'), /skipping 2 keys .*--include-leased/);
  assert.deepEqual((await state()).map(String), ['a/0,old 0,0', 'a/leader,second,2', 'a/registered,second,2']);
  await undo('--prefix a/ --to 3 --include-leased');
  assert.deepEqual((await state()).map(String), ['a/0,old 0,0', 'a/leader,first,1']);
});

test('a dry run of one key shows the write that the undo then makes', async (t) => {
  const { undo } = await withKeys(t, 1);
  assert.match(await undo('a/0 --to 2 --dry-run'), /^change +"a\/0"/);
  assert.match(await undo('a/0 --to 2'), /^restored revision 2 as revision 3/);
});

test('an undo that runs out of space does not advise a compaction', async (t) => {
  const { kv, events, undo } = await withKeys(t, 1);
  await kv.delete('a/0');
  const overRule = detailedError('NoSpace', 'the rule allows 1 B; old values count until they are compacted');
  for (const error of [errorOf('NoSpace'), overRule]) {
    events.push(() => Promise.reject(error));
    const text = await undo('--prefix a/ --to 2', 1);
    assert.match(text, /space exceeded; (the store has reached|the rule allows 1 B).*; raise that limit/);
    assert.doesNotMatch(text, /compact/);
  }
});

test('[safety] undo reads a compacted revision only from files of its cluster that cover it', async (t) => {
  const { kv, undo, state } = await withKeys(t, 6);
  const { header } = await kv.compact(7);
  const directory = temporaryDirectory();
  const start_ms = Date.parse('2020-01-01T00:00Z');
  const revisions = ['a/z', 'a/1', 'b'].map((key, n) => {
    const pair = { ...tombstoneOf(fromText(key), n + 3), value: fromText('kept'), create_revision: n + 3, version: 1 };
    const records = [encodeRecord({ tombstone: false, kv: pair })];
    return { revision: n + 3, time_ms: start_ms + n * 120_000, late: false, records, leases: [] };
  });
  const writeFiles = async (cluster: ClusterId): Promise<void> => {
    await writeSeedFile(join(directory, `2020-01-01T000000Z-${hex16(cluster)}-n1-r2.db`), 1, 1);
    const blocks = Buffer.concat([...new BlockEncoder(cluster).encode(revisions)]);
    writeFileSync(join(directory, archiveName(cluster, 'n1', start_ms, 3)), blocks);
  };
  const from = `--prefix a/ --from ${directory}`;
  await writeFiles((header.clusterId + 1n) as ClusterId);
  assert.match(await undo(`${from} --to 5`, 1), /has no backups of this cluster/);
  await writeFiles(header.clusterId as ClusterId);
  await undo(`${from} --to 6`, 1);
  assert.match(await undo(`${from} --to-time 2020-01-02T00:00Z`, 1), /does not cover/);
  assert.match(await undo(`${from} --to-time 2020-01-01T00:03Z`), /changed 1 and deleted 5, as of revision 4/);
  assert.deepEqual(
    await state(),
    ['a/1', 'a/z'].map((key) => [key, 'kept', 0n]),
  );
  assert.match(await undo(`${from} --to 5`), /^nothing to undo/);
});

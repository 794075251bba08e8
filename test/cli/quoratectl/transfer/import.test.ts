/** `import` of files against a real store. The samples were written by etcdctl and Consul. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { errorOf, errors, QuorateError } from '../../../../common/api/errors.js';
import { limits } from '../../../../common/limits.js';
import { fakeCluster, status } from '../fake-cluster.js';
import { numbered, pass, withStore } from './store.js';

const sample = (name: string): Buffer =>
  readFileSync(fileURLToPath(new URL(`../../../../../test/cli/quoratectl/transfer/samples/${name}`, import.meta.url)));
const fileWith = (entries: string): string => `{"format": "quorate-export-1", "keys": [\n${entries}\n]}`;
const fileOf = (keys: readonly string[], value = 'v'): string =>
  fileWith(keys.map((key) => JSON.stringify({ key, value })).join(',\n'));
const utf8 = (text: string): string => Buffer.from(text).toString('latin1');

test("etcdctl's output is imported without its leased keys, unless they are asked for", async (t) => {
  const { kv, ctl, state } = await withStore(t);
  assert.match(
    (await ctl('import -', sample('etcd-3.4.json'))).stdout,
    /^Created 4 keys.*\nSkipped 1 key with a lease/,
  );
  assert.deepEqual(await state(), {
    '/app/color': 'blue',
    '/app/empty': '',
    [utf8('/app/grüße')]: utf8('héllo ☃'),
    '/bin/\xff': '\x00\xff\xfe\n',
  });
  await ctl('import - --include-leased', sample('etcd-3.4.json'));
  assert.equal((await kv.get('/workers/1')).kvs[0]?.lease, 0n);
  assert.match((await ctl('import -', '{"header":{"revision":6}}')).stdout, /^Created 0 keys/);
});

test("Consul's export is imported with its folders and null values, and a warning about flags", async (t) => {
  const { ctl, state } = await withStore(t);
  assert.match((await ctl('import -', sample('consul-1.7.json'))).stderr, /flags of 1 key are not imported/);
  await ctl('import -', '[{"key": "null", "flags": 0, "value": null}]');
  await ctl('import -', '[]');
  assert.deepEqual(await state(), {
    'app/': '',
    'app/color': 'blue',
    'app/empty': '',
    [utf8('app/grüße')]: utf8('héllo ☃'),
    bin: '\x00\xff\xfe\n',
    null: '',
  });
});

test('a file that was written by hand for Consul needs only keys, and may spell its fields in any case', async (t) => {
  const { ctl, state } = await withStore(t);
  const entries = [
    { key: 'folder/' },
    { key: 'unpadded', value: 'cmVk' },
    { key: 'binary', value: 'AP8=' },
    { key: 'word', value: 'blue', flags: 0 },
    { Key: 'wrapped', Value: 'Ymx1\nZQ==\n', Flags: null },
  ];
  assert.equal((await ctl('import -', JSON.stringify(entries))).stderr, '');
  const { stderr } = await ctl('import -', '[{"key": "noted", "value": "YQ==", "comment": "why"}]');
  assert.match(stderr, /unknown fields such as "comment" are ignored/);
  const expected = { 'folder/': '', unpadded: 'red', binary: '\x00\xff', word: 'n[\x9e', wrapped: 'blue', noted: 'a' };
  assert.deepEqual(await state(), expected);
});

test('files in UTF-16, or with a byte order mark and CRLF, give the same keys', async (t) => {
  const { ctl, state } = await withStore(t);
  const text = fileOf(['é😀']).replaceAll('\n', '\r\n');
  const marked = `\ufeff${text}`;
  const littleEndian = (): Buffer => Buffer.from(marked, 'utf16le');
  for (const file of [text, marked, littleEndian(), littleEndian().swap16()]) await ctl('import -', Buffer.from(file));
  assert.deepEqual(await state(), { [utf8('é😀')]: 'v' });
});

test('[safety] a bad file changes nothing, and the error says where it is bad', async (t) => {
  const { ctl, state } = await withStore(t);
  const good = '{"key": "a", "value": "v"},\n';
  const files: readonly (readonly [string | Buffer, RegExp])[] = [
    ['', /ends too early, or is empty/],
    [Buffer.from(fileOf(['a']), 'utf16le'), /UTF-16 with a byte order mark/],
    [fileOf(['a', 'b']).slice(0, -1), /ends too early/],
    [fileOf(['a']).repeat(2), /line 3: invalid JSON/],
    [fileWith(`${good}{"key": "b" "value": "v"}`), /line 3: invalid JSON: expected ','/],
    [fileWith(`${good}{"key": "b"}`), /line 3: entry 2: "value" is missing/],
    [fileWith(`${good}{"key": "", "value": ""}`), /"key" is empty/],
    [fileWith(`${good}{"key": "b", "value": 5}`), /"value" must be text/],
    [fileWith(`${good}{"key": "b", "value": "\\ud800"}`), /surrogate/],
    [fileWith(`${good}{"key": "b", "value": {"base64": "a b!"}}`), /is not base64/],
    [fileWith(`${good}{"key": "b", "value": "", "value": "v"}`), /"value" appears twice/],
    [fileWith(`${good}{"key": "b", "value": "", "ttl": 5}`), /unknown field "ttl"/],
    ...['0', '-1', '"5"', 'null'].map(
      (ttl) => [fileWith(`{"key": "b", "value": "", "ttl_ms": ${ttl}}`), /"ttl_ms" is/] as const,
    ),
    [fileWith(`${good}{"key": "b", "value": "", "leased": "no"}`), /"leased" must be/],
    [fileOf(['a']).replace('-1', '-2'), /"format" is "quorate-export-2"/],
    [fileOf(['a', 'a']), /"a" appears more than once/],
    [fileOf([...numbered('k', 9000), 'k1001']), /"k1001" appears more than once/],
    [Buffer.from(fileOf(['é']), 'latin1'), /not text in UTF-8/],
    ['{"header":{},"kvs":[{"key":"YQ==","version":1}],"count":1}', /--keys-only/],
    ['{"header":{},"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true,"count":5}', /only some of the keys/],
    ['{"kvs":[{"key":"YQ==","value":"YQ=="},{"key":"Yg==","valeu":"YQ=="}]}', /unknown field "valeu"/],
    ['[{"key": "a", "flags": 0, "valeu": "YQ=="}]', /unknown field "valeu"/],
    ['[{"key": "a", "value": "YQ==", "Value": "Yg=="}]', /"value" appears twice/],
    ['[{"value": "YQ=="}]', /"key" is missing/],
    ['{"header":{},"deleted":1}', /not the output of/],
    ['[{"key": "color", "value": "blue"}]', /"value" of "color" looks like plain text/],
    ['{"color": "blue"}', /not the output of/],
    ['['.repeat(1001), /too many fields/],
  ];
  for (const [file, error] of files) assert.match((await ctl('import -', file, 3)).stderr, error);
  for (const line of [
    'import',
    'import a b',
    'import - --from-jetstream b',
    'import - --dry-run=',
    'import - --no-dest-prefix',
  ]) {
    await ctl(line, fileOf(['a']), 128);
  }
  await ctl('import - -w table', fileOf(['a']), 4);
  assert.match((await ctl('import /no/such/file', '', 1)).stderr, /cannot read \/no\/such\/file: ENOENT/);
  assert.deepEqual(await state(), {});
});

test('equal values are not written, different ones only with --overwrite, and a dry run writes none', async (t) => {
  const { kv, ctl, state, revision } = await withStore(t);
  await kv.put('same', '');
  await kv.put('other', 'old');
  const file = fileOf(['same', 'other', 'new'], '');
  assert.equal(
    (await ctl('import - --dry-run --overwrite', file)).stdout,
    'replace "other"\ncreate "new"\nWould create 1 key and replace 1; 1 already had the same value.\n',
  );
  assert.equal(await revision(), 3);
  assert.match((await ctl('import -', file, 1)).stdout, /^skip \(different value\) "other"\nCreated 1 key/);
  assert.deepEqual(await state(), { new: '', other: 'old', same: '' });
  assert.match((await ctl('import - --overwrite -w json', file)).stdout, /"created":0,"replaced":1,"unchanged":2/);
  assert.match((await ctl('import - --overwrite', file)).stdout, /3 already had the same value/);
  assert.deepEqual([await state(), await revision()], [{ new: '', other: '', same: '' }, 5]);
});

test('the comparison of a file with the cluster adds nothing to the log', async (t) => {
  const { kv, ctl, fill } = await withStore(t);
  const logIndex = async (): Promise<number> => (await kv.put('mark', '')).header.raftIndex;
  const keys = numbered('k', 300);
  await fill(keys);
  await fill(['k1007', 'k1299'], 'other');
  const before = await logIndex();
  const { stdout } = await ctl('import - --dry-run', fileOf(keys));
  assert.match(stdout, /"k1007"\n.*"k1299"\n.*298 already/);
  assert.equal(await logIndex(), before + 1);
});

test('[safety] a key that changes between the comparison and the write keeps its new value', async (t) => {
  const { kv, ctl, state, beforeTxn, fill } = await withStore(t);
  await kv.put('b', 'old');
  // The comparisons of the batch and of b.
  beforeTxn.push(pass, pass, () => fill(['a', 'b'], 'theirs'));
  const { stdout } = await ctl('import - --overwrite', fileOf(['a', 'b', 'c']), 1);
  assert.match(stdout, /meanwhile\) "a"\n.*meanwhile\) "b"\nCreated 1 key and replaced 0/);
  assert.deepEqual(await state(), { a: 'theirs', b: 'theirs', c: 'v' });
});

test('a timeout leaves a doubt only once the import is writing', async (t) => {
  const { ctl, beforeTxn } = await withStore(t);
  const timeOut = () => Promise.reject(new QuorateError(errors.Timeout.code, errors.Timeout.message, true));
  beforeTxn.push(timeOut);
  assert.match((await ctl('import -', fileOf(['a']), 1)).stderr, /nothing was written; no answer .* the cause\n$/);
  beforeTxn.push(pass, pass, timeOut);
  assert.match((await ctl('import -', fileOf(['a']), 1)).stderr, /run it again.*it may have been applied\n$/);
});

test('an import continues after a break, and outlasts the limits of requests', async (t) => {
  const { ctl, state, beforeTxn } = await withStore(t);
  const keys = numbered('k', 200);
  const refusing = (error: Error) => () => Promise.reject(error);
  // Two comparisons, the check of the size, and the first write.
  beforeTxn.push(pass, pass, pass, pass, refusing(errorOf('NoLeader')));
  assert.match((await ctl('import -', fileOf(keys), 1)).stderr, /no leader; the import stopped after 120 of 200 keys/);
  const refusals = [errorOf('TooManyOps'), errorOf('RequestTooLarge')];
  beforeTxn.push(...refusals.map(refusing));
  assert.match((await ctl('import -', fileOf(keys))).stdout, /^Created 80 keys.*120 already/);
  assert.deepEqual(Object.keys(await state()), keys);
});

test('a value above the request limit, or an import above the quota, is refused before the first write', async (t) => {
  const { maintenance } = fakeCluster({ status: async () => ({ ...status, dbSizeQuota: 3_000_000 }) });
  const members = [{ id: status.leader, name: 'n1', peerUrls: [], clientUrls: [], isLearner: false }];
  const { cluster } = fakeCluster({ memberList: async () => ({ header: status.header, members }) });
  const { ctl, state } = await withStore(t, { maintenance, cluster });
  const large = fileWith(`{"key": "a", "value": ""}, {"key": "z", "value": "${'x'.repeat(1_600_000)}"}`);
  assert.match((await ctl('import -', large, 1)).stderr, /too large \(key "z" with a value of 1.5 MiB\); nothing was/);
  const many = fileOf(numbered('k', 4), 'x'.repeat(800_000));
  assert.match((await ctl('import -', many, 1)).stderr, /space exceeded; the import adds 3,200,224 bytes.*nothing was/);
  assert.deepEqual(await state(), {});
});

test('a TTL is brought into the range of a lease, and only --overwrite renews that of an equal value', async (t) => {
  const { kv, lease, ctl, revision } = await withStore(t);
  const file = fileWith('{"key": "far", "value": "", "ttl_ms": 1e18}, {"key": "plain", "value": ""}');
  await ctl('import -', file);
  const { grantedTtlMs } = await lease.timeToLive((await kv.get('far')).kvs[0]?.lease ?? 0n);
  assert.equal(grantedTtlMs, limits.lease_ttl_ms_max);
  const before = await revision();
  assert.match((await ctl('import -', file)).stdout, /2 already had the same value/);
  assert.equal(await revision(), before);
  assert.match((await ctl('import - --overwrite', file)).stdout, /replaced 1; 1 already/);
  const expired = fileWith('{"key": "over", "value": "", "ttl_ms": 0.001}');
  const { kvs } = await ctl('import -', expired).then(() => kv.get('over', { revision: before + 2 }));
  assert.notEqual(kvs[0]?.lease ?? 0n, 0n);
});

/** What the commands ask of the cluster, and the flags that Debian's etcdctl does not have. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prefixEnd } from '../../../common/base/bytes.js';
import type { TxnRequest } from '../../../common/api/store-types.js';
import { header, runCtl } from './fake-cluster.js';

const answer = { header, kvs: [], more: false, count: 3 };

test('get hands over every option', async () => {
  const requests: unknown[] = [];
  const get = async (...all: unknown[]): Promise<typeof answer> => (requests.push(all), answer);
  const bounds = ['--min-create-rev=1', '--max-create-rev=2', '--min-mod-rev=3', '--max-mod-rev=4'];
  await runCtl(
    [
      'get',
      'k',
      'm',
      '--consistency=s',
      '--limit=5',
      '--rev=6',
      '--sort-by=MODIFY',
      '--order=DESCEND',
      '--keys-only',
      ...bounds,
    ],
    {
      cluster: { get },
    },
  );
  assert.deepEqual(requests, [
    [
      Buffer.from('k').subarray(),
      {
        rangeEnd: new Uint8Array(Buffer.from('m')),
        serializable: true,
        limit: 5,
        revision: 6,
        sortOrder: 'descend',
        sortTarget: 'mod',
        keysOnly: true,
        countOnly: false,
        minCreateRevision: 1,
        maxCreateRevision: 2,
        minModRevision: 3,
        maxModRevision: 4,
      },
    ].map((each) => (Buffer.isBuffer(each) ? new Uint8Array(each) : each)),
  ]);
});

test('--count-only shows in fields alone', async () => {
  const cluster = { get: async () => answer };
  assert.match(
    (await runCtl(['get', 'k', '--count-only', '-w', 'fields'], { cluster })).stdout,
    /"More" : false\n"Count" : 3\n$/,
  );
  const refused = await runCtl(['get', 'k', '--count-only'], { cluster });
  assert.equal(refused.stderr, 'Error: --count-only is only for `--write-out=fields`\n');
  assert.equal(refused.code, 128);
  const both = await runCtl(['get', 'k', '--count-only', '--keys-only'], { cluster });
  assert.equal(both.stderr, 'Error: `--keys-only` and `--count-only` cannot be set at the same time, choose one\n');
});

test('bounds that exclude each other are refused', async () => {
  const { stderr, code } = await runCtl(['get', 'k', '--min-mod-rev=5', '--max-mod-rev=4']);
  assert.equal(stderr, 'Error: getMinModRev(=5) > getMaxModRev(=4)\n');
  assert.equal(code, 4);
});

test('put takes a lease in hexadecimal, and the value from standard input byte for byte', async () => {
  const requests: unknown[] = [];
  const put = async (...all: readonly unknown[]) => (requests.push(all), { header });
  const { stdout } = await runCtl(['put', 'k', '--lease=2d8257079fa1bc0c'], { stdin: 'a\nb\n', cluster: { put } });
  assert.equal(stdout, 'OK\n');
  const [[, value, options]] = requests as [[unknown, Buffer, unknown]];
  assert.equal(value.toString(), 'a\nb\n');
  assert.deepEqual(options, { lease: 0x2d8257079fa1bc0cn, prevKv: false, ignoreValue: false, ignoreLease: false });
});

test('a lease and its hexadecimal form in fields', async () => {
  const kv = {
    key: Buffer.from('k'),
    value: Buffer.from('v'),
    createRevision: 2,
    modRevision: 3,
    version: 4,
    lease: 11n,
  };
  const cluster = { get: async () => ({ header, kvs: [kv], more: false, count: 1 }) };
  assert.match((await runCtl(['get', 'k', '-w', 'fields'], { cluster })).stdout, /"Lease" : 11\n/);
  assert.match(
    (await runCtl(['get', 'k', '-w', 'fields', '--hex'], { cluster })).stdout,
    /"Lease" : 000000000000000b\n/,
  );
  assert.match((await runCtl(['get', 'k', '-w', 'json'], { cluster })).stdout, /"value":"dg==","lease":11\}/);
});

test('del of a range warns unless --range is given', async () => {
  const cluster = { delete: async () => ({ header, deleted: 2, prevKvs: [] }) };
  const quiet = await runCtl(['del', 'a', 'c', '--range'], { cluster });
  assert.deepEqual(quiet, { stdout: '2\n', stderr: '', code: 0 });
  const warned = await runCtl(['del', 'a', 'c'], { cluster });
  assert.equal(
    warned.stderr,
    'Warning: Keys between "a" and "c" will be deleted. ' +
      'Please interrupt the command within next 2 seconds to cancel. ' +
      'You can provide `--range` flag to avoid the delay.\n',
  );
});

test('txn hands over comparisons and operations, a lease in hexadecimal', async () => {
  const requests: TxnRequest[] = [];
  const txn = async (transaction: TxnRequest) => (
    requests.push(transaction),
    { header, succeeded: true, responses: [] }
  );
  const stdin = 'lease("\\x00\\xff") = "1f"\nc("k") != "3"\n\nput k "\\xfe" --prev-kv\ndel --prefix d\n\n\n';
  const { stdout } = await runCtl(['txn'], { stdin, cluster: { txn } });
  assert.equal(stdout, 'SUCCESS\n');
  const { compare = [], success = [] } = requests[0] ?? {};
  assert.deepEqual(
    compare.map(({ key, target, result, lease, create_revision }) => [
      [...key],
      target,
      result,
      lease,
      create_revision,
    ]),
    [
      [[0, 255], 'lease', 'equal', 31n, 0],
      [[107], 'create', 'not_equal', 0n, 3],
    ],
  );
  const [put, del] = success;
  assert.ok(put !== undefined && 'put' in put && del !== undefined && 'delete' in del);
  assert.deepEqual([[...put.put.value], put.put.prev_kv], [[254], true]);
  assert.deepEqual([Buffer.from(del.delete.range_end).toString(), del.delete.prev_kv], ['e', false]);
});

test('txn knows no comparison by a name that every object has', async () => {
  for (const line of ['constructor("k") = "1"', 'ver("k") toString "1"']) {
    const { stdout, stderr } = await runCtl(['txn'], { stdin: `${line}\n\n\n\n` });
    assert.deepEqual([stdout, /malformed comparison: .*unknown (target|operator)/.test(stderr)], ['', true], stderr);
  }
});

test('txn reads a file as editors save it, put keeps every byte', async () => {
  const requests: unknown[] = [];
  const txn = async (transaction: TxnRequest) => (
    requests.push(transaction),
    { header, succeeded: true, responses: [] }
  );
  const stdin = 'mod("ü") > "0"\n\nput ü 1\n\ndel ü\n\n';
  const marked = `\uFEFF${stdin}`;
  const saved = [marked, stdin.replaceAll('\n', '\r\n'), Buffer.from(marked, 'utf16le')];
  for (const each of [stdin, ...saved]) {
    assert.equal((await runCtl(['txn'], { stdin: each, cluster: { txn } })).stderr, '');
  }
  for (const transaction of requests) assert.deepEqual(transaction, requests[0]);
  const cut = await runCtl(['txn'], { stdin: stdin.trimEnd() });
  assert.equal(cut.stderr, 'Error: EOF; it takes an empty line (LF or CRLF) at the end of each of the three lists\n');
  const latin1 = await runCtl(['txn'], { stdin: Buffer.from('\nput k "ü"\n\n\n', 'latin1') });
  assert.match(latin1.stderr, /^Error: not UTF-8: .*; it takes UTF-8, and other bytes in quotes as "\\xff"\n$/);
  const values: Uint8Array[] = [];
  const put = async (_key: Uint8Array, value: Uint8Array) => (values.push(value), { header });
  const value = Buffer.from(`${marked}\r\n`, 'utf16le');
  await runCtl(['put', 'k'], { stdin: value, cluster: { put } });
  assert.deepEqual(Buffer.from(values[0] ?? []), value);
});

test('a transaction inside a transaction is printed in every format', async () => {
  const inner = { type: 'txn', header, succeeded: false, responses: [{ type: 'put', header }] } as const;
  const cluster = { txn: async () => ({ header, succeeded: true, responses: [inner] }) };
  const printed = async (format: string): Promise<string> =>
    (await runCtl(['txn', '-w', format], { stdin: '\n\n\n', cluster })).stdout;
  assert.equal(await printed('simple'), 'SUCCESS\n\nFAILURE\n\nOK\n');
  const operation = '"response_put":{"header":{"revision":13}}';
  const inside = `"response_txn":{"header":{"revision":13},"responses":[{"Response":{${operation}}}]}`;
  assert.ok((await printed('json')).endsWith(`"succeeded":true,"responses":[{"Response":{${inside}}}]}\n`));
});

test('the end of a prefix leaves the prefix as it is, a Buffer too', () => {
  const key = Buffer.from('ab\xff', 'latin1');
  assert.deepEqual([...prefixEnd(key)], [0x61, 0x63]);
  assert.deepEqual([...key], [0x61, 0x62, 0xff]);
});

test('txn keeps bytes that are white space in Latin-1, and ends a quoted word at its unescaped quote', async () => {
  const values = {
    voilà: 'voilà',
    'Å \t': 'Å',
    '"a\\\\" --prev-kv': 'a\\',
    '"a\\" b"': 'a" b',
    "'a\\n b'": 'a\\n b',
    '-- -h=a': '-h=a',
  };
  const found: string[] = [];
  const txn = async ({ failure }: TxnRequest) => {
    for (const each of failure) if ('put' in each) found.push(Buffer.from(each.put.value).toString());
    return { header, succeeded: false, responses: [] };
  };
  const requests = Object.keys(values).map((typed) => ` put k ${typed}\n`);
  await runCtl(['txn'], { stdin: `\n \n${requests.join('')}\n`, cluster: { txn } });
  assert.deepEqual(found, Object.values(values));
});

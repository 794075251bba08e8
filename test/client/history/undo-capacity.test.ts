/** Whether the writes of an undo fit the quota and the limits, by the leader's figures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HIDDEN } from '../../../client/hidden.js';
import { findShortage, type Write } from '../../../client/history/undo-capacity.js';
import { fromText } from '../../../common/base/bytes.js';

/** Each write takes 100 bytes. */
function writeOf(text: string): Write {
  const [action, key = ''] = text.split(' ');
  return { action: action as Write['action'], key: fromText(key), value: new Uint8Array(49 - key.length) };
}

const rowOf = (rule: string, scope: string, name: string, used: number, limit: number) => ({
  kind: 'prefix',
  rule,
  scope: fromText(scope),
  uses: [{ name, used, limit }],
});

/** The quota has room for four writes. */
function clientIn(namespace: string) {
  const rows = [
    rowOf('t/*/', 't/a/', 'keys', 1, 2),
    rowOf('t/*/', 't/full/', 'keys', 3, 2),
    rowOf('b/', 'b/', 'bytes', 100, 300),
  ];
  const status = async (name?: string) => ({ leader: 2n, dbSizeQuota: 1_000, dbSizeInUse: name === 'n2' ? 600 : 0 });
  return {
    [HIDDEN]: { prefix: fromText(namespace) },
    cluster: { memberList: async () => ({ members: [1n, 2n].map((id) => ({ id, name: `n${id}` })) }) },
    maintenance: { status, usage: async (name: string) => ({ rows: name === 'n2' ? rows : [] }) },
  } as never;
}

test('the first limit that the writes would exceed is named', async () => {
  for (const [writes, expected, namespace = ''] of [
    ['change a,change b,change c,change d', /^fits/],
    ['change a,change b,change c,change d,delete e', /500 bytes, 600 are in use, and --quota/],
    ['delete a,delete b,delete c,delete d,delete e', /^fits/],
    ['put_back t/a/1,change t/a/2,put_back t/b/1,put_back t/b/2', /^fits/],
    ['put_back t/a/1,put_back t/a/2', /2 keys below "t\/a\/", 1 are in use/],
    ['put_back a/1,put_back a/2', /2 keys below "t\/a\/"/, 't/'],
    ['put_back t/a/1,put_back t/a/2,delete t/a/3', /^fits/],
    ['put_back t/b/1,put_back t/b/2,put_back t/b/3', /3 keys below "t\/b\/", 0 are in use/],
    ['change t/full/1', /^fits/],
    ['change b/1,change b/2', /^fits/],
    ['change b/1,change b/2,change b/3', /300 bytes below "b\/", 100 are in use/],
  ] as const) {
    const shortage = await findShortage(clientIn(namespace), () => writes.split(',').map(writeOf), {});
    assert.match(shortage ?? 'fits', expected, writes);
  }
});

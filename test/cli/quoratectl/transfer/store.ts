/** Runs command lines against a real store in memory. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Connection } from '../../../../cli/quoratectl/cluster/connect.js';
import type { Kv, TxnBuilder } from '../../../../client/types.js';
import { op } from '../../../../client/txn.js';
import { grouped } from '../../../../common/api/sizes.js';
import { openStoreNode } from '../../../conformance/store-node.js';
import { fakeCluster, runCtl } from '../fake-cluster.js';
import { wordsOf } from '../../../support/words.js';

/** Each function in `beforeGet` and `beforeTxn` runs before one such request of a command. */
export async function withStore(t: TestContext, parts: Partial<Connection> = {}) {
  const { client, stop } = await openStoreNode();
  t.after(stop);
  const { kv, lease } = client;
  const beforeGet: (() => unknown)[] = [];
  const beforeTxn: (() => unknown)[] = [];
  const reads = { requests: 0, keys: 0 };
  const get: Kv['get'] = async (key, options) => {
    await beforeGet.shift()?.();
    const response = await kv.get(key, options);
    reads.requests += 1;
    reads.keys += response.kvs.length;
    return response;
  };
  const txn = (): TxnBuilder => {
    const builder = kv.txn();
    const commit = builder.commit.bind(builder);
    return Object.assign(builder, { commit: () => Promise.resolve(beforeTxn.shift()?.()).then(() => commit()) });
  };
  const connect = async () => ({ ...fakeCluster(), kv: { ...kv, get, txn }, lease, ...parts });
  const ctl = async (line: string, stdin: string | Buffer = '', expectedCode = 0) => {
    const { code, stdout, stderr } = await runCtl(wordsOf(line), { stdin, connect });
    assert.equal(code, expectedCode, `${line}: ${stderr}`);
    return { stdout, stderr };
  };
  /** All keys and values, with a character for each byte. */
  const state = async (): Promise<Record<string, string>> => {
    const { kvs } = await kv.get('', { prefix: true });
    const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
    return Object.fromEntries(kvs.map(({ key, value }) => [latin1(key), latin1(value)]));
  };
  const revision = async (): Promise<number> => (await kv.get('any')).header.revision;
  const fill = async (keys: readonly string[], value = 'v'): Promise<void> => {
    for (const group of grouped(keys, () => 100 + value.length, 10_000)) {
      await kv
        .txn()
        .then(...group.map((key) => op.put(key, value)))
        .commit();
    }
  };
  return { kv, lease, beforeGet, beforeTxn, reads, ctl, state, revision, fill };
}

export const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${1000 + n}`);

export const pass = (): void => undefined;

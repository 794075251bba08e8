/** Software transactional memory on the model of the store: what each level promises, and what it does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HIDDEN, hiddenOf } from '../../../client/hidden.js';
import { transact } from '../../../client/recipes/stm.js';
import { type Isolation, scopeOfStm, type Stm } from '../../../client/recipes/stm-run.js';
import { compare } from '../../../client/txn.js';
import type { Client } from '../../../client/types.js';
import { errorOf } from '../../../common/api/errors.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { errorOfCall, follow } from '../client-of.js';
import { modelCluster } from '../model-client.js';

const numberAt = async (stm: Stm, key: string) => Number(toText((await stm.get(key)) ?? new Uint8Array()));

async function valueOf(client: Client, key: string): Promise<string | undefined> {
  const { kvs } = await client.kv.get(key);
  return kvs[0] === undefined ? undefined : toText(kvs[0].value);
}

/** Runs a transaction; `between` happens once, after its first run and before that commits. */
async function disturbed(isolation: Isolation, run: (stm: Stm) => Promise<void>, between: (client: Client) => unknown) {
  const { client } = modelCluster();
  await client.kv.put('a', '1');
  await client.kv.put('b', '1');
  let runs = 0;
  const apply = async (stm: Stm) => {
    await run(stm);
    if (runs++ === 0) await between(client);
  };
  await transact(client, apply, { isolation });
  return { client, runs };
}

const all: readonly Isolation[] = ['serializableSnapshot', 'serializable', 'repeatableReads', 'readCommitted'];
const checking = all.slice(0, 3);

for (const isolation of checking) {
  test(`${isolation}: transfers under contention keep the sum`, async () => {
    const { client } = modelCluster();
    const accounts = ['x', 'y', 'z'];
    for (const account of accounts) await client.kv.put(account, '100');
    const transfer = (from: string, to: string) => async (stm: Stm) => {
      const left = await numberAt(stm, from);
      const right = await numberAt(stm, to);
      stm.put(from, String(left - 1));
      stm.put(to, String(right + 1));
    };
    const work = Array.from({ length: 60 }, (_, i) => {
      const [from, to] = [accounts[i % 3] ?? '', accounts[(i + 1) % 3] ?? ''];
      return transact(client, transfer(from, to), { isolation });
    });
    await Promise.all(work);
    const ends = await Promise.all(accounts.map(async (account) => Number(await valueOf(client, account))));
    assert.deepEqual(ends, [100, 100, 100], 'each account gave and took 20 times');
  });
}

test('what was read and changed since is run again, unless only committed reads were asked for', async () => {
  const increment = async (stm: Stm) => stm.put('a', String((await numberAt(stm, 'a')) + 1));
  for (const isolation of checking) {
    const { client, runs } = await disturbed(isolation, increment, (other) => other.kv.put('a', '10'));
    assert.deepEqual([await valueOf(client, 'a'), runs], ['11', 2], isolation);
  }
  const { client, runs } = await disturbed('readCommitted', increment, (other) => other.kv.put('a', '10'));
  assert.deepEqual([await valueOf(client, 'a'), runs], ['2', 1], 'the lost update that this level allows');
});

test('what is written and was changed since the first read: only a serializable snapshot minds', async () => {
  const write = async (stm: Stm) => stm.put('b', String(await numberAt(stm, 'a')));
  const { runs } = await disturbed('serializableSnapshot', write, (other) => other.kv.put('b', '7'));
  assert.equal(runs, 2);
  for (const isolation of all.slice(1)) {
    assert.equal((await disturbed(isolation, write, (other) => other.kv.put('b', '7'))).runs, 1, isolation);
  }
});

test('reads of one revision: what is changed between two reads is not seen by the second', async () => {
  const sums: Record<string, number> = {};
  for (const isolation of ['serializable', 'repeatableReads'] as const) {
    const { client } = modelCluster();
    await client.kv.put('a', '1');
    await client.kv.put('b', '1');
    let runs = 0;
    const first = { sum: 0 };
    await transact(
      client,
      async (stm) => {
        const a = await numberAt(stm, 'a');
        if (runs++ === 0) await client.kv.put('b', '5');
        const sum = a + (await numberAt(stm, 'b'));
        if (runs === 1) first.sum = sum;
      },
      { isolation },
    );
    sums[isolation] = first.sum;
  }
  assert.deepEqual(sums, { serializable: 2, repeatableReads: 6 });
});

test('a conflict reads everything anew in the same round trip', async () => {
  const cluster = modelCluster();
  const { client } = cluster;
  await client.kv.put('a', '1');
  await client.kv.put('b', '1');
  const asked: string[] = [];
  cluster.before = ({ op }) => void asked.push(op);
  let runs = 0;
  await transact(client, async (stm) => {
    stm.put('a', String((await numberAt(stm, 'a')) + (await numberAt(stm, 'b'))));
    if (runs++ === 0) await client.kv.put('a', '3');
  });
  assert.deepEqual(asked, ['kv.range', 'kv.range', 'kv.put', 'kv.txn', 'kv.txn']);
  assert.equal(await valueOf(client, 'a'), '4');
});

test('keys that are read in any case come in one round trip', async () => {
  const cluster = modelCluster();
  const asked: string[] = [];
  cluster.before = ({ op }) => void asked.push(op);
  const read = async (stm: Stm) => [await stm.get('a'), await stm.get('b')];
  const { result } = await transact(cluster.client, read, { prefetch: ['a', 'b'] });
  assert.deepEqual(result, [undefined, undefined]);
  assert.deepEqual(asked, ['kv.txn', 'kv.txn']);
});

test('a transaction sees its own writes and deletes', async () => {
  const { client } = modelCluster();
  await client.kv.put('a', '1');
  const { result } = await transact(client, async (stm) => {
    stm.delete('a');
    stm.put('b', 'new');
    return [await stm.get('a'), toText((await stm.get('b')) ?? new Uint8Array()), await stm.revision('a')];
  });
  assert.deepEqual(result, [undefined, 'new', 2]);
  assert.deepEqual([await valueOf(client, 'a'), await valueOf(client, 'b')], [undefined, 'new']);
});

test('a revision that is compacted under a transaction begins it anew', async () => {
  const { client } = modelCluster();
  await client.kv.put('a', '1');
  let runs = 0;
  await transact(client, async (stm) => {
    await stm.get('a');
    if (runs++ === 0) {
      const { header } = await client.kv.put('c', '1');
      await client.kv.compact(header.revision);
    }
    await stm.get('b');
  });
  assert.equal(runs, 2);
});

test('what the function throws ends it, and a signal ends the endless', async () => {
  const { client } = modelCluster();
  await assert.rejects(
    transact(client, async (stm) => {
      stm.put('a', '1');
      throw new Error('changed my mind');
    }),
    /changed my mind/,
  );
  assert.equal(await valueOf(client, 'a'), undefined);
  const controller = new AbortController();
  let runs = 0;
  const endless = transact(
    client,
    async (stm) => {
      await stm.get('a');
      await client.kv.put('a', String(runs++));
      if (runs === 5) controller.abort();
    },
    { signal: controller.signal },
  );
  assert.equal((await errorOfCall(endless)).message, 'etcdserver: request canceled');
});

test('a function that hangs does not outlast the signal, and is not committed if it returns later', async () => {
  const { client } = modelCluster();
  const controller = new AbortController();
  let resume = (): void => undefined;
  const hang = (stm: Stm) => {
    stm.put('a', '1');
    controller.abort();
    return new Promise<void>((resolve) => (resume = resolve));
  };
  assert.equal((await errorOfCall(transact(client, hang, { signal: controller.signal }))).code, 'Canceled');
  resume();
  assert.equal(await valueOf(client, 'a'), undefined);
});

test('a function may change the buffers that it has given or got', async () => {
  const { client } = modelCluster();
  await client.kv.put('a', '1');
  await client.kv.put('c', '1');
  await transact(client, async (stm) => {
    (await stm.get('a'))?.fill(0);
    const [key, value, deleted] = [Buffer.from('b'), (await stm.get('a')) ?? Buffer.of(), Buffer.from('c')];
    stm.put(key, value);
    stm.delete(deleted);
    for (const buffer of [key, value, deleted, await stm.get('b')]) buffer?.fill(97);
  });
  assert.deepEqual(await Promise.all(['a', 'b', 'c'].map((key) => valueOf(client, key))), ['1', '1', undefined]);
});

test('reads that the function leaves behind when one fails are no unhandled rejections', async () => {
  const { client } = modelCluster();
  const controller = new AbortController();
  const readAll = async (stm: Stm) => {
    controller.abort();
    for (const read of [stm.get('a'), stm.get('b'), stm.revision('c')]) await read;
  };
  assert.equal((await errorOfCall(transact(client, readAll, { signal: controller.signal }))).code, 'Canceled');
  await new Promise(setImmediate);
});

test('a write that comes after the commit throws', async () => {
  const { client } = modelCluster();
  const { result } = await transact(client, (stm) => ({ stm }));
  assert.throws(() => result.stm.put('a', '1'), /after transact had sent its commit, and is not stored/);
});

test("the function's own reads of a compacted revision end the call, but those of stm do not", async () => {
  const { client } = modelCluster();
  const compact = async () => client.kv.compact((await client.kv.put('c', '1')).header.revision);
  let runs = 0;
  await transact(client, async (stm) => {
    await stm.get('a');
    if (runs++ < 30) await compact();
    await stm.get('b');
  });
  assert.equal(runs, 31);
  await transact(client, () => client.kv.get('a', { revision: runs++ < 33 ? 1 : 0 }));
  await assert.rejects(
    transact(client, () => client.kv.get('a', { revision: 1 })),
    /compacted/,
  );
});

for (const isolation of ['serializableSnapshot', 'serializable', 'repeatableReads'] as const) {
  test(`${isolation}: reads that begin together agree, although a write comes between them`, async () => {
    const { client } = modelCluster();
    await client.kv.put('a', '1');
    let gets = 0;
    const get: Client['kv']['get'] = async (key, options) => {
      if (++gets === 2) await client.kv.put('a', '2');
      return client.kv.get(key, options);
    };
    const apply = async (stm: Stm) => {
      const [first, second] = await Promise.all([numberAt(stm, 'a'), numberAt(stm, 'a')]);
      assert.equal(first, second);
      stm.put('a', String(first + 10));
    };
    await transact({ ...client, kv: { ...client.kv, get } }, apply, { isolation });
    assert.equal(await valueOf(client, 'a'), '12');
  });
}

test('[safety] a read key that appears, goes or comes back is a conflict, as is a newer key to delete', async () => {
  const use = async (stm: Stm): Promise<void> => {
    await Promise.all([stm.get('a'), stm.revision('missing')]);
    stm.delete('b');
  };
  const changes: readonly ((client: Client) => unknown)[] = [
    ({ kv }) => kv.put('missing', ''),
    ({ kv }) => kv.delete('a'),
    ({ kv }) => kv.delete('a').then(() => kv.put('a', '1')),
    ({ kv }) => kv.put('b', '1'),
  ];
  for (const change of changes) assert.equal((await disturbed('serializableSnapshot', use, change)).runs, 2);
});

test('[safety] which reads see a write that comes after a prefetch, depends on the level', async () => {
  const seen = [];
  for (const isolation of all) {
    const { client } = modelCluster();
    const runs: number[][] = [];
    const apply = async (stm: Stm): Promise<void> => {
      if (runs.length === 0) for (const key of 'ab') await client.kv.put(key, '2');
      runs.push([await numberAt(stm, 'a'), await numberAt(stm, 'b'), await numberAt(stm, 'a')]);
    };
    await transact(client, apply, { isolation, prefetch: ['a'] });
    seen.push(runs[0]?.join(''));
  }
  assert.deepEqual(seen, ['000', '000', '020', '022']);
});

test('[safety] reads of two keys that begin together are of one revision', async () => {
  const { client } = modelCluster();
  let gets = 0;
  const get: Client['kv']['get'] = async (key, options) => {
    if (++gets === 2) await Promise.all([client.kv.put('a', '2'), client.kv.put('b', '2')]);
    return client.kv.get(key, options);
  };
  const apply = async (stm: Stm) =>
    assert.equal(new Set(await Promise.all([numberAt(stm, 'a'), numberAt(stm, 'b')])).size, 1);
  await transact({ ...client, kv: { ...client.kv, get } }, apply);
});

test('[safety] at each level a true guard lets a conflict run again, and a false guard writes nothing', async () => {
  for (const isolation of all) {
    const { client } = modelCluster();
    let runs = 0;
    const apply = async (stm: Stm): Promise<void> => {
      stm.put('a', String((await numberAt(stm, 'b')) + 1));
      if (runs++ === 0) await client.kv.put('b', '0');
    };
    const refused = transact(client, apply, { isolation, guard: compare.version('lock').equals(1) });
    await assert.rejects(refused, /guard of transact is false/);
    assert.deepEqual([runs, await valueOf(client, 'a')], [1, undefined]);
    runs = 0;
    await transact(client, apply, { isolation, guard: compare.version('lock').equals(0) });
    assert.deepEqual([runs, await valueOf(client, 'a')], [isolation === 'readCommitted' ? 1 : 2, '1']);
  }
});

test('[safety] a commit whose outcome is unknown is not repeated', async () => {
  const cluster = modelCluster();
  cluster.after = ({ op }) => {
    if (op === 'kv.txn') throw errorOf('Timeout', true);
  };
  const call = follow(transact(cluster.client, (stm) => stm.put('a', '')));
  await cluster.clock.pass(1_000);
  assert.deepEqual([call.error?.maybe_applied, (await cluster.client.kv.get('a')).kvs[0]?.version], [true, 1]);
});

test('a read that nobody awaits, and that arrives during a commit, does not disturb the next run', async () => {
  const cluster = modelCluster();
  const { client } = cluster;
  const { promise, resolve } = Promise.withResolvers<void>();
  let runs = 0;
  await transact(client, async (stm) => {
    await stm.get('a');
    if (runs++ > 0) return;
    await client.kv.put('a', '');
    cluster.before = ({ op }) => (op === 'kv.range' ? promise : (resolve(), cluster.clock.pass(0)));
    void stm.get('late');
  });
  assert.equal(runs, 2);
});

test('[safety] a recipe joins only a real transaction of its own namespace that checks its reads', async () => {
  const { client } = modelCluster();
  const inside = { ...client, [HIDDEN]: { ...hiddenOf(client), prefix: fromText('n/') } };
  const join = (of: Client, isolation: Isolation) => transact(client, (stm) => void scopeOfStm(stm, of), { isolation });
  for (const isolation of checking) await join({ ...client }, isolation);
  await assert.rejects(join(client, 'readCommitted'), /needs a stronger one/);
  await assert.rejects(join(inside, 'serializable'), /from another namespace/);
  assert.throws(() => scopeOfStm({} as Stm, client), /must be the argument that transact has passed/);
});

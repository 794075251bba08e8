/**
 * Measures `quorate/testing`: `node dist/test/test-kit/testing/speed/main.js [CLUSTERS]` prints the first and the
 * median.
 */
const clusters = Number(process.argv[2] ?? 11);
if (!Number.isInteger(clusters) || clusters < 1)
  throw new Error(`CLUSTERS is ${process.argv[2]}; it must be 1 or more`);

const taken_ms = new Map<string, number[]>();

async function timed<T>(what: string, work: () => Promise<T>): Promise<T> {
  const began_ms = performance.now();
  const result = await work();
  taken_ms.set(what, [...(taken_ms.get(what) ?? []), performance.now() - began_ms]);
  return result;
}

const { testCluster } = await timed('import', () => import('../../../../test-kit/testing/index.js'));
const { openSession } = await import('../../../../client/index.js');
const keys = Array.from({ length: 1_000 }, (_, at) => `key/${at}`);

for (let seed = 0; seed < clusters; seed++) {
  for (const members of [3, 1]) {
    const of = `${members} member(s)`;
    await using cluster = await timed(`${of}: ready`, () => testCluster({ seed, members }));
    const client = await cluster.client();
    await timed(`${of}: 1,000 puts at once`, () => Promise.all(keys.map((key) => client.kv.put(key, 'value'))));
    await timed(`${of}: 1,000 puts one after another`, async () => {
      for (const key of keys) await client.kv.put(key, 'value');
    });
    await timed(`${of}: advance 15 s`, () => cluster.advance('15s'));
    await timed(`${of}: advance 1 h`, () => cluster.advance('1h'));
    await openSession(client, { ttlMs: 10_000 });
    await client.watch('key').created;
    await timed(`${of}: advance 1 h with a session and a watch`, () => cluster.advance('1h'));
  }
}

const column = (value_ms = NaN): string => `${value_ms.toFixed(0).padStart(6)} ms`;
process.stdout.write('    first    median\n');
for (const [what, all] of taken_ms) {
  process.stdout.write(`${column(all[0])} ${column(all.toSorted((a, b) => a - b)[all.length >> 1])}  ${what}\n`);
}

/**
 * Requests of extreme shape (deep, wide, many, huge keys, over a large state) by every way in, at a node with a small
 * heap. One seed takes each shape by one way, and a sample of the inflated fields. `EXTREME_ALL=1` takes every one by
 * every way; `EXTREME_SEED` sets the seed.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, op } from '../../client/index.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { freePorts } from '../process/support/ports.js';
import { withNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';
import { openSession } from '../transport/etcd-api/raw-client.js';
import { deletions, keyIn, LEASE, type Region, regions, shapesOf, times } from './extreme-requests.js';
import { etcdWays, natsWays } from './extreme-ways.js';
import { connectRaw } from './raw-nats.js';

const seed = Number(process.env['EXTREME_SEED'] ?? 1);
const isAll = process.env['EXTREME_ALL'] !== undefined;
const SAMPLE = 25;

async function fill(client: Client): Promise<void> {
  const lease = (await client.lease.grant(3_600_000, { id: BigInt(LEASE) })).id;
  for (const [region, { count, value_bytes }] of Object.entries(regions)) {
    const each = region === 's/' ? 125 : 1;
    const put = (n: number) => op.put(keyIn(region as Region, n), 'v'.repeat(value_bytes), each > 1 ? { lease } : {});
    const puts = (first: number) => times(each, (n) => put(first * each + n));
    // One at a time: the state nearly fills the node's memory, and writes under way reserve their share of it too.
    for (let n = 0; n < count / each; n++) {
      await client.kv
        .txn()
        .then(...puts(n))
        .commit();
    }
  }
}

test(`no request of an extreme shape ends a node, now or at its next start (seed ${seed})`, async (t) => {
  const chance = createChance(seed);
  const [port = 0] = await freePorts(1);
  const flags = { 'listen-client-urls': `http://127.0.0.1:${port}`, 'election-timeout': '10000' };
  // With default settings.
  const nats = await withNatsServer(t);
  const cluster = await withCluster(
    { nodes: 1, flags, servers: [nats.url], runtimeFlags: ['--max-old-space-size=256'] },
    t,
  );
  const client = await cluster.connect({ timeoutMs: 120_000 });
  const raw = await connectRaw(nats.port);
  const session = await openSession(port);
  cluster.beforeStop(() => [raw.close(), session.close()]);
  const ways = [...natsWays(raw, cluster.clusterName), ...etcdWays(session, port)];
  await fill(client);

  let isRunning = true;
  const ended = cluster
    .ended('n1')
    .then(() => assert.ok(!isRunning, `the node has ended:\n${cluster.output('n1').slice(-3_000)}`));
  const attempt = async (what: string, send: () => Promise<string | readonly string[]>): Promise<void> => {
    const began_ms = performance.now();
    const answers = await Promise.race([send(), ended]).catch((error: unknown) =>
      assert.fail(`${what}: ${String(error)}`),
    );
    if (isAll)
      console.log(
        `${Math.round(performance.now() - began_ms)} ms ${what}: ${JSON.stringify([answers].flat()[0]).slice(0, 200)}`,
      );
    assert.doesNotMatch(
      String(answers),
      /the request failed|"Internal"|^13 (?!grpc: error unmarshalling)|"code":13|RangeError|TypeError/,
      what,
    );
    await Promise.race([client.kv.put('after', what.slice(0, 100)), ended]);
  };

  for (const way of ways) {
    for (const [what, send] of chance.shuffled([...way.inflated()]).slice(0, isAll ? Infinity : SAMPLE))
      await attempt(`${way.name}: ${what}`, send);
  }
  for (const [n, make] of chance.shuffled(shapesOf(chance)).entries()) {
    for (const way of isAll ? ways : ways.filter((_, at) => at === n % ways.length)) {
      const request = make();
      await attempt(`${way.name}: ${request.shape}`, () => way.send(request));
    }
  }
  for (const request of deletions) await attempt(request.shape, () => chance.pick(ways).send(request));
  assert.doesNotMatch(cluster.output('n1'), /"level":"error"/);

  const { header } = await client.kv.get('after');
  const { hash } = await client.maintenance.hashKv('n1', header.revision);
  isRunning = false;
  await cluster.kill('n1', 'SIGKILL');
  await cluster.start('n1');
  await client.kv.put('after', 'the restart');
  assert.equal((await client.maintenance.hashKv('n1', header.revision)).hash, hash);
});

/** A long queue is read by its front. Its order is that of the revisions, whatever the times in its keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, createQueue } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../support/seeds.js';
import { sleep } from '../manual-clock.js';
import { modelCluster } from '../model-client.js';
import { drawSmallBatches } from './small-batches.js';

const TRAVEL_MS = [0, 0, 1, 5, 20];
/** No item comes meanwhile, so a consumer that overlooks one times out. */
const TIMEOUT_MS = 60_000;

async function play(chance: Chance, others: number, isSlow: boolean): Promise<void> {
  const cluster = modelCluster();
  const { client } = cluster;
  const travel = () => sleep(cluster.clock, chance.pick(TRAVEL_MS));
  const consumers = [1, 2, 3].map(() => createQueue(isSlow ? cluster.slowClient(travel) : client, 'q'));
  const waiting: string[] = [];
  let items = 0;
  const add = async (): Promise<void> => {
    const item = String(items++);
    waiting.push(item);
    // Clocks differ by as much as twenty items take.
    await client.kv.put(`q/${1_700_000_000_000_000 + items + chance.below(0, 20)}${item.padStart(3, '0')}`, item);
  };
  // Other keys are older than the items, and lie among them.
  for (let at = 0; at < others; at++) await client.kv.put(`q/${1_700_000_000_000_000 + at}/note`, '');
  for (let step = 0; step < 100 || waiting.length > 0; step++) {
    const growth = step < 100 && step % 50 < 25 ? 0.9 : 0.2;
    if (waiting.length === 0 || chance.happens(growth)) {
      await add();
      continue;
    }
    const takers = Array.from({ length: Math.min(waiting.length, chance.pick([1, 1, 3])) }, () =>
      chance.pick(consumers),
    );
    const taking = Promise.all(takers.map((queue) => queue.dequeue({ timeoutMs: TIMEOUT_MS })));
    const [taken] = await Promise.all([taking, cluster.clock.pass(TIMEOUT_MS)]);
    const values = taken.map(toText);
    // Any of the slow rivals may be first.
    if (isSlow) values.sort((a, b) => Number(a) - Number(b));
    assert.deepEqual(values, waiting.splice(0, takers.length));
  }
  assert.equal(cluster.keys().length, others);
}

test('items leave in the order in which they came, while the queue grows and shrinks and rivals race', (t) =>
  forSeeds(9, (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    return play(chance, [0, 3, 40][seed % 3] ?? 0, seed > 6);
  }));

test('the front of a cluster that was replaced is not used', async (t) => {
  drawSmallBatches(t, createChance(1));
  const [old, restored] = [modelCluster().client, modelCluster().client];
  const keyOf = (n: number): string => `q/${String(n).padStart(19, '0')}`;
  for (let n = 0; n < 20; n++) await old.kv.put(keyOf(n), 'old');
  for (const n of [99, 1, 2]) await restored.kv.put(keyOf(n), String(n));
  const client = { ...old };
  const queue = createQueue(client, 'q');
  for (let n = 0; n < 2; n++) await queue.dequeue();
  const get: Client['kv']['get'] = async (key, options) => {
    const response = await restored.kv.get(key, options);
    return { ...response, header: { ...response.header, clusterId: 2n } };
  };
  client.kv = { ...restored.kv, get };
  assert.equal(toText(await queue.dequeue()), '99');
});

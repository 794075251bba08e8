/** A worker's backlog: its order against a model, and what it keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backlog } from '../../../client/recipes/tasks/backlog.js';
import { newTask } from '../../../client/recipes/tasks/task-records.js';
import { op } from '../../../client/txn.js';
import { mirror } from '../../../client/values/mirror.js';
import { toText } from '../../../common/base/bytes.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import { modelCluster } from '../model-client.js';

const record = (name: string, state: string): string =>
  JSON.stringify({ ...newTask(name, null, { attemptsMax: 3 }), state });

test('it gives the open tasks without a claim, the oldest first, and its copy has no finished task', async () => {
  const { chance } = createWorld(1, () => undefined);
  const { client } = modelCluster();
  const { id: lease } = await client.lease.grant(60_000);
  const changeOf = (name: string) =>
    [
      op.put(`t/task/${name}`, record(name, 'Scheduled')),
      op.put(`t/task/${name}`, record(name, 'Running')),
      op.put(`t/task/${name}`, record(name, 'Finished')),
      op.put(`t/claim/${name}`, '', { lease }),
      op.delete(`t/claim/${name}`),
      op.delete(`t/task/${name}`),
    ][chance.below(0, 6)] ?? assert.fail();
  const changeSome = async (count: number): Promise<number> => {
    const names = new Set(Array.from({ length: count }, () => String(chance.below(0, 300))));
    // A neighbour's key lies between the claims and the records.
    const always = [op.put('t/other', ''), op.put('t/claim/always', '')];
    return (
      await client.kv
        .txn()
        .then(...always, ...[...names].map(changeOf))
        .commit()
    ).header.revision;
  };
  for (let round = 0; round < 4; round++) await changeSome(120);

  const backlog = new Backlog('t', {}, { runs: () => false, cancel: () => assert.fail() });
  let keptKeys = 0;
  const steps = mirror(client, { ...backlog.source, checkSize: (keys) => (keptKeys = keys) });
  backlog.apply((await steps.next()).value ?? assert.fail());
  for (let round = 0; round < 60; round++) {
    await changeSome(chance.below(1, 30));
    backlog.apply((await steps.next()).value ?? assert.fail());
    const { kvs } = await client.kv.get('t/', { prefix: true });
    const kept = kvs.filter(({ key, value }) => toText(key) !== 't/other' && !toText(value)?.includes('Finished'));
    const keys = kept.sort((a, b) => a.createRevision - b.createRevision).map(({ key }) => toText(key) ?? '');
    const free = keys.filter((key) => key.startsWith('t/task/') && !keys.includes(key.replace('task', 'claim')));
    assert.deepEqual(
      [...backlog.oldestFirst()].map(({ key }) => key),
      free,
    );
    assert.equal(keptKeys, kept.length);
  }
  await steps.return();
});

/** The positions of a stream's watchers, against a model of a member that serves each of them at its own pace. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchResponse } from '../../../common/api/watch-types.js';
import { makeRandom } from '../../store/random-operations.js';
import { benchOf } from '../client-of.js';
import { turn } from '../manual-clock.js';
import { putAt } from './model-member.js';

async function check(seed: number): Promise<void> {
  const below = makeRandom(seed);
  const { client, link, clock } = await benchOf();
  const models = [1, 2, 3].map((id) => ({ id, watcher: client.watch('k'), unsent: [] as number[], position: 1 }));
  await turn();
  const stream = link.opened[0] ?? assert.fail('no stream');
  let number = 0;
  let latest = 1;
  const respond = (response: ReturnType<typeof watchResponse>): void => {
    number++;
    stream.send({ number, heartbeat: null, responses: [response] }, latest);
  };
  for (const { id } of models) respond(watchResponse([id], 1, { created: true }));
  for (let round = 0; round < 30; round++) {
    latest++;
    models[below(4)]?.unsent.push(latest);
    const served = models[below(4)];
    const at = served?.unsent.shift();
    if (served !== undefined && at !== undefined) {
      respond(watchResponse([served.id], at, { events: [putAt(at)] }));
      await served.watcher[Symbol.asyncIterator]().next();
      served.position = at;
    }
    if (below(2) === 0) {
      const behind = models.filter(({ unsent }) => unsent.length > 0).map(({ id }) => id);
      stream.send({ number, heartbeat: { leader: true, behind }, responses: [] }, latest);
      for (const model of models) if (model.unsent.length === 0) model.position = latest;
    }
    for (const { watcher, position } of models) assert.equal(watcher.revision, position, `seed ${seed}`);
  }
  // A message is lost, so the client opens another stream.
  stream.send({ number: number + 1, heartbeat: { leader: true, behind: [] }, responses: [] }, latest + 1);
  while (link.opened.length < 2 && clock.now_ms() < 10_000) await clock.pass(50);
  const resumed = link.opened[1]?.create ?? assert.fail('no second stream');
  assert.equal(resumed.start_revision - 1, models[resumed.watch_id - 1]?.position, `seed ${seed}`);
  await client.close();
}

test('[safety] a heartbeat advances only the watchers that are not behind, and they resume from there', async () => {
  for (let seed = 1; seed <= 10; seed++) await check(seed);
});

/** Workflows and delayed tasks go on from the sample of their keys in test/formats/. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createTaskScheduler } from '../../../../client/index.js';
import { projectRoot } from '../../../support/directories.js';
import { DAY_MS, stage } from './stage.js';

test('each stored instance goes on where it was, and the delayed task starts when it is due', async (t) => {
  const { cluster, client, orders, work, stateOf, notesOf } = await stage(t);
  const sample = JSON.parse(readFileSync(join(projectRoot, 'test/formats/workflow-keys.json'), 'utf8')) as object;
  for (const [key, value] of Object.entries(sample)) await client.kv.put(key, value as string);
  const ran: string[] = [];
  void createTaskScheduler(client, 't')
    .work({ name: 'w', run: ({ name }) => ran.push(name) })
    .catch(() => undefined);
  await work();
  await cluster.advance('20s');
  const states = (await orders.list()).map(({ id, status, value }) => `${id} ${status} ${value as string}`);
  assert.deepEqual(states.sort(), [
    'a/b active paid',
    'done done shipped',
    'poisoned setAside waiting',
    'waits active waiting',
  ]);
  assert.equal(await orders.send('waits', { type: 'pay' }, { eventId: 'e1' }), false);
  await orders.retry('poisoned', { skipEvent: true });
  assert.deepEqual([await stateOf('poisoned'), await notesOf('poisoned'), ran], ['waiting', ['held'], []]);

  await cluster.skip(30 * DAY_MS);
  assert.deepEqual([await stateOf('waits'), ran], ['expired', ['later']]);
});

/** The watch hub's summary for the inspection feed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf, putRequest } from '../../store/kv-steps.js';
import { create, openHub } from './hub-fixture.js';

const put = { type: 'put', put: putRequest('orders/1', 'value') } as const;
const orders = [{ key: bytesOf('orders/'), range_end: bytesOf('orders0') }];

test('among many streams, the one that is not read comes first, with its client, prefix and lag', async () => {
  const hub = await openHub();
  for (let n = 0; n < 30; n++) hub.open(create());
  const slow = hub.open(create({ ranges: orders, origin: 'ABC|billing\u0007|10.0.0.7' }), 10);
  for (let n = 0; n < 4; n++) {
    hub.tick(200);
    await hub.run(put);
    await hub.settle();
  }
  const { live, lagging, catching_up, slowest } = hub.summary();
  assert.deepEqual([live, lagging, catching_up, slowest.length], [30, 1, 0, 8]);
  const client = 'billing\\x07 at 10.0.0.7 #ABC';
  assert.deepEqual(slowest[0], { client, keys: 'orders/*', phase: 'lagging', lag: 4, unread_bytes: 10 });

  slow.pending({ type: 'acknowledge', number: 1 });
  const after = hub.summary();
  assert.deepEqual([after.lagging, after.catching_up, after.slowest[0]?.phase], [0, 1, 'catchingUp']);
});

test('a paused watcher is listed until it is cancelled again or its stream ends, however long that takes', async () => {
  const hub = await openHub();
  const listed = () => hub.summary().slowest.map(({ phase, keys, lag }) => `${phase} ${keys} ${lag}`);
  const pause = () => {
    const stream = hub.open(create({ watch_id: 1, ranges: orders }));
    stream.pending({ type: 'cancel', watch_id: 1, paused: true });
    return stream;
  };
  hub.open(create({ watch_id: 1 })).pending({ type: 'cancel', watch_id: 1 });
  const resuming = pause();
  const exiting = pause();
  await hub.run(put);
  hub.tick(3_600_000);
  assert.deepEqual(listed(), ['paused orders/* 1', 'paused orders/* 1']);
  resuming.pending({ type: 'cancel', watch_id: 1 });
  assert.deepEqual(listed(), ['paused orders/* 1']);
  exiting.gone();
  assert.deepEqual(listed(), []);
});

/** The work that follows a read's `await` is spread over the turns of the event loop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultRange } from '../../../common/api/default-requests.js';
import { fromText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { readLanes } from '../../../common/overload/read-lanes.js';
import { inTurn, RequestQueue } from '../../../common/overload/request-queue.js';
import { EventLoop } from './event-loop.js';

const GET = { op: 'kv.range', body: defaultRange(fromText('a')) } as const;
const LIST = { ...GET, body: { ...GET.body, range_end: fromText('b') } };

function server() {
  const loop = new EventLoop();
  const queue = new RequestQueue(loop);
  const laneOf = readLanes(loop, queue);
  /** `pairs` resolves with the size of the result. */
  const read = (request: typeof LIST, pairs: Promise<number>): Promise<number> => {
    const lane = laneOf(request);
    const job = { client: 'one', deadline_ms: undefined, bytes: 0 };
    return inTurn(queue, lane, job, () => lane.meter(pairs, (found) => ({ pairs: found, bytes: 0 })));
  };
  const turn = async (): Promise<void> => {
    loop.run(1);
    await new Promise(setImmediate);
  };
  return { read, turn };
}

test('of 500 lists that arrive together, only a few thousand keys are handed on in each turn', async () => {
  const { read, turn } = server();
  const keysByTurn = [0];
  let left = 500;
  for (let n = 0; n < 500; n++) {
    void read(LIST, Promise.resolve(900)).then((pairs) => {
      keysByTurn.push((keysByTurn.pop() ?? 0) + pairs);
      left--;
    });
  }
  while (left > 0 && keysByTurn.length < 1_000) {
    await turn();
    keysByTurn.push(0);
  }
  assert.equal(left, 0);
  assert.ok(Math.max(...keysByTurn) < 6_000, `one turn had ${Math.max(...keysByTurn)} keys`);
});

test('lists that never end hold up no get, and other lists only briefly', async () => {
  const { read, turn } = server();
  for (let n = 0; n < limits.scans_running_max; n++) void read(LIST, new Promise(() => undefined));
  const served: string[] = [];
  void read(LIST, Promise.resolve(1)).then(() => served.push('list'));
  void read(GET, Promise.resolve(1)).then(() => served.push('get'));
  await turn();
  assert.deepEqual(served, ['get']);
  for (let turns = 0; turns < 1_000; turns++) await turn();
  assert.deepEqual(served, ['get', 'list']);
});

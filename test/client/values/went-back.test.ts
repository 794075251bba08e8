/** A view whose last change is a deletion, and whose cluster comes back with the same or with another history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, openView } from '../../../client/index.js';
import { READ_BEFORE, type ReadBefore } from '../../../client/watch/history-guard.js';
import { watchResponse } from '../../../common/api/watch-types.js';
import { toText } from '../../../common/base/bytes.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { bytesOf, Driver, eagerClock, put, remove, type Step } from '../../store/kv-steps.js';
import { benchOf } from '../client-of.js';
import { okAnswer, type Sent } from '../scripted-link.js';

const FIRST = put('f/a', 'old');
const LOCKED_WRITE = [put('f/a', 'new'), put('f/lock'), remove('f/lock')];

async function storeAfter(...steps: Step[]): Promise<MvccStore> {
  const kv = new MvccStore(new MemoryEngineFactory(), eagerClock);
  await kv.open('state');
  await new Driver(kv).run(...steps);
  return kv;
}

async function answerFrom(kv: MvccStore, message: Sent): Promise<void> {
  const answers = [];
  for (const { number, request } of message.requests) {
    const answer = okAnswer(request);
    if (answer.ok && request.op === 'kv.range') {
      const body = await kv.range(request.body);
      const header = { ...answer.header, revision: body.revision };
      answers.push({ number, answer: { ok: true, header, result: { op: 'kv.range', body } } as const });
    } else answers.push({ number, answer });
  }
  message.answer(answers, true);
}

/** The view sees LOCKED_WRITE, loses its member, and resumes at one that has made these steps instead. */
async function resumedAfter(...steps: Step[]) {
  const { client, link, clock } = await benchOf();
  let kv = await storeAfter(FIRST);
  link.onSent = (message) => void answerFrom(kv, message);
  const opening = openView(client, 'f/');
  await clock.pass(100);
  kv = await storeAfter(FIRST, ...LOCKED_WRITE);
  const ranges = [{ key: bytesOf('f/'), range_end: bytesOf('f0') }];
  const { revisions } = await kv.history({ ranges, from: 3, prev_kv: false, bytes_max: 1e6, revisions_max: 10 });
  const events = revisions.flatMap((each) => each.events);
  const created = { number: 1, heartbeat: null, responses: [watchResponse([1], 5, { created: true })] };
  link.opened[0]?.send(created);
  link.opened[0]?.send({ number: 2, heartbeat: null, responses: [watchResponse([1], 5, { events })] });
  const view = await opening;
  await clock.pass(100);
  assert.equal(view.get('f/a'), 'new');

  kv = await storeAfter(FIRST, ...steps);
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(100);
  link.opened[1]?.send(created);
  await clock.pass(200);
  const result = { value: view.get('f/a'), streams: link.opened.length };
  view.close();
  await client.close();
  return result;
}

test('[safety] a lost overwrite is noticed, although the deleted key is absent from both histories', async () => {
  assert.equal((await resumedAfter(put('z'), put('z'), put('z'))).value, 'old');
});

test('in the same history the view goes on with its watcher', async () => {
  assert.deepEqual(await resumedAfter(...LOCKED_WRITE), { value: 'new', streams: 2 });
});

test('[safety] a first read that has followed a deletion gives its watcher the last put too', async () => {
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  await Promise.all(Array.from({ length: 200 }, (_, at) => client.text.put(`p/${1000 + at}`, 'old')));
  let reads = 0;
  const get: Client['kv']['get'] = async (key, options) => {
    const page = await client.kv.get(key, options);
    reads++;
    // The changes are followed from the second page on, and stored when the third finds its revision compacted.
    if (reads !== 2) return page;
    await client.text.put('p/1000', 'new');
    await client.kv.delete('p/1001');
    await cluster.settle();
    await client.kv.compact((await client.kv.put('other', '')).header.revision - 1);
    return page;
  };
  let before: ReadBefore | undefined;
  const watch: Client['watch'] = (key, options) => {
    before = (options as { [READ_BEFORE]?: ReadBefore })[READ_BEFORE];
    return client.watch(key, options);
  };
  await using _view = await openView({ ...client, watch, kv: { ...client.kv, get } }, 'p/');
  await cluster.settle();
  const keys = [before?.newest, before?.newestPut].map((change) => change && toText(change.key));
  assert.deepEqual(keys, ['p/1001', 'p/1000']);
});

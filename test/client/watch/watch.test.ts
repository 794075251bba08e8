/** How a watcher handles its members' messages: its position advances only with what it has received. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText } from '../../../common/base/bytes.js';
import { revision } from '../../../common/raft-types.js';
import { type WatchEvent, watchResponse } from '../../../common/api/watch-types.js';
import type { CompactedWatchError, WatchOptions, WatchResponse } from '../../../client/index.js';
import { Scope } from '../../../client/scope/scope.js';
import { awaitDeletion } from '../../../client/recipes/wait-for-event.js';
import { NO_MEMORY_FOR_WATCHER } from '../../../common/api/errors.js';
import { benchOf } from '../client-of.js';
import { turn } from '../manual-clock.js';

const VALUE = new Uint8Array(1_000);

const putAt = (at: number): WatchEvent => {
  const revisions = { create_revision: revision(2), mod_revision: revision(at), version: at - 1 };
  return {
    event: { type: 'put', kv: { key: fromText('k'), value: VALUE, ...revisions, lease: 0n }, cause: 'user' },
    prev_kv: null,
  };
};

async function next(reader: AsyncIterator<WatchResponse>): Promise<WatchResponse | undefined> {
  const { value } = (await reader.next()) as IteratorResult<WatchResponse, undefined>;
  return value;
}

test('[safety] while a watcher is full, the progress of the others does not move its position', async () => {
  const { client, link } = await benchOf({ watchBufferBytes: 3_000 });
  const slow = client.watch('k');
  const other = client.watch('other');
  await turn();
  const [stream] = link.opened;
  assert.ok(stream !== undefined);
  stream.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  stream.send({ number: 2, heartbeat: null, responses: [watchResponse([2], 1, { created: true })] });
  await Promise.all([slow.created, other.created]);
  stream.asked();
  for (const at of [2, 3, 4]) {
    stream.send({ number: at + 1, heartbeat: null, responses: [watchResponse([1], at, { events: [putAt(at)] })] });
  }
  assert.deepEqual(
    stream.asked().map((request) => request.type),
    ['cancel'],
    'full',
  );
  stream.send({ number: 5, heartbeat: { leader: true, behind: [] }, responses: [] }, 9);
  const reader = slow[Symbol.asyncIterator]();
  for (const at of [2, 3]) {
    const value = await next(reader);
    assert.equal(value?.header.revision, at);
  }
  const [again] = stream.asked().filter((request) => request.type === 'create');
  assert.equal(again?.create.start_revision, 5, 'it goes on after what it was given');
  assert.equal(other.revision, 9, 'the other one has seen everything');

  // Until the member has taken it again, the same holds.
  stream.send({ number: 5, heartbeat: { leader: true, behind: [] }, responses: [] }, 12);
  await reader.next();
  assert.equal(slow.revision, 4);
  await client.close();
});

test('a paused watcher whose member is lost opens no stream until it is read, and then resumes', async () => {
  const { client, link, clock } = await benchOf({ watchBufferBytes: 1 });
  const slow = client.watch('k');
  await turn();
  const [stream] = link.opened;
  stream?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  stream?.send({ number: 2, heartbeat: null, responses: [watchResponse([1], 2, { events: [putAt(2)] })] });
  await clock.pass(10_000);
  assert.equal(link.opened.length, 1);
  await next(slow[Symbol.asyncIterator]());
  await turn();
  assert.equal(link.opened[1]?.create.start_revision, 3);
  await client.close();
});

test('[safety] responses to create requests reach the right watchers in any order', async () => {
  const { client, link } = await benchOf();
  const first = client.watch('k', { startRevision: 2 });
  await turn();
  const [stream] = link.opened;
  assert.ok(stream !== undefined);
  stream.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  const [second, third] = [client.watch('k', { startRevision: 2 }), client.watch('k', { startRevision: 2 })];
  stream.send({ number: 2, heartbeat: null, responses: [watchResponse([3], 9, { created: true })] });
  stream.send({ number: 3, heartbeat: null, responses: [watchResponse([3], 9, { events: [putAt(9)] })] });
  stream.send({ number: 4, heartbeat: null, responses: [watchResponse([2], 9, { created: true })] });
  await Promise.all([first, second, third].map((watcher) => watcher.created));
  assert.deepEqual([second.revision, third.revision], [1, 0]);
  const value = await next(third[Symbol.asyncIterator]());
  assert.equal(value?.events.length, 1);
  await client.close();
});

test('[safety] a rejection ends only its watcher, and not one whose request is still open', async () => {
  const { client, link } = await benchOf();
  const first = client.watch('k');
  await turn();
  const [stream] = link.opened;
  stream?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  const second = client.watch('k');
  const refusal = {
    created: true,
    canceled: true,
    cancel_reason: 'mvcc: duplicate watch ID provided on the WatchStream',
  };
  // The question for the first one came twice.
  stream?.send({ number: 2, heartbeat: null, responses: [watchResponse([-1], 1, { ...refusal, asked_id: 1 })] });
  stream?.send({ number: 3, heartbeat: null, responses: [watchResponse([2], 1, { created: true })] });
  await Promise.all([first.created, second.created]);
  const third = client.watch('k');
  stream?.send({ number: 4, heartbeat: null, responses: [watchResponse([-1], 1, { ...refusal, asked_id: 3 })] });
  await assert.rejects(third.created, /duplicate watch ID/);
  await client.close();
});

test('a watcher that its member never takes goes on at another', async () => {
  const { client, link, clock } = await benchOf();
  client.watch('one');
  await turn();
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  client.watch('lost on its way');
  for (let i = 0; i < 4; i++) {
    await clock.pass(500);
    link.opened[0]?.send({ number: 1, heartbeat: { leader: true, behind: [] }, responses: [] }, 9);
  }
  await clock.pass(500);
  assert.equal(link.opened.length, 2);
  await client.close();
});

test('a stall of the client is not held against its member, but silence after it is', async () => {
  const { client, link, clock } = await benchOf();
  const watcher = client.watch('k', { requireLeader: true });
  const troubles: unknown[] = [];
  watcher.on('disconnected', (reason) => troubles.push(reason)).on('error', (error) => troubles.push(error));
  await turn();
  clock.stall(2_000);
  await clock.pass(250);
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  clock.stall(60_000);
  await clock.pass(1_000);
  assert.deepEqual([troubles, link.opened.length], [[], 1]);
  await clock.pass(2_000);
  assert.deepEqual(troubles, ['the member is not responding']);
  await client.close();
});

test('[safety] an opening that a member receives twice makes no event come twice', async () => {
  const { client, link } = await benchOf();
  const watcher = client.watch('k');
  await turn();
  const [stream] = link.opened;
  assert.ok(stream !== undefined);
  const both = [putAt(2), putAt(3)];
  stream.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  stream.send({ number: 2, heartbeat: null, responses: [watchResponse([1], 3, { events: both })] }, 3, 2);
  stream.send({ number: 2, heartbeat: null, responses: [watchResponse([1], 2, { events: [putAt(2)] })] });
  stream.send({ number: 3, heartbeat: null, responses: [watchResponse([1], 3, { events: [putAt(3)] })] });
  const reader = watcher[Symbol.asyncIterator]();
  for (const at of [2, 3]) {
    const { events = [] } = (await next(reader)) ?? {};
    assert.deepEqual(
      events.map(({ kv }) => kv.modRevision),
      [at],
    );
  }
  assert.deepEqual(
    stream.asked().map(({ type }) => type),
    ['end'],
    'the other one is over',
  );
  await client.close();
});

test('[safety] B-43 a response in fragments comes whole, and comes again if the last one is lost', async () => {
  const { client, link, clock } = await benchOf();
  const watcher = client.watch('k', { startRevision: 2 });
  const reader = watcher[Symbol.asyncIterator]();
  await turn();
  const partOf = (at: number, fragment: boolean) => watchResponse([1], at, { events: [putAt(at)], fragment });
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  link.opened[0]?.send({ number: 2, heartbeat: null, responses: [partOf(2, true)] });
  link.opened[0]?.send({ number: 3, heartbeat: null, responses: [partOf(2, false)] });
  assert.equal((await next(reader))?.events.length, 2);
  link.opened[0]?.send({ number: 4, heartbeat: null, responses: [partOf(3, true)] });
  assert.equal(watcher.revision, 2, 'it is not past a revision that it has a part of');
  // A number is missing.
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(1_000);
  assert.equal(link.opened[1]?.create.start_revision, 3);
  link.opened[1]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 3, { created: true })] });
  link.opened[1]?.send({ number: 2, heartbeat: null, responses: [partOf(3, true)] });
  link.opened[1]?.send({ number: 3, heartbeat: null, responses: [partOf(3, false)] });
  assert.equal((await next(reader))?.events.length, 2, 'nothing of what was lost comes twice');
  await client.close();
});

test('B-43 a compaction is the last thing a watcher receives, and its member may end it too', async () => {
  const { client, link } = await benchOf();
  const [compacted, canceled] = [client.watch('k', { startRevision: 2 }), client.watch('k', { startRevision: 2 })];
  await turn();
  const [stream] = link.opened;
  for (const id of [1, 2]) {
    stream?.send({ number: id, heartbeat: null, responses: [watchResponse([id], 9, { created: true })] });
  }
  stream?.send({ number: 3, heartbeat: null, responses: [watchResponse([1, 2], 2, { events: [putAt(2)] })] });
  const over = watchResponse([1], 9, { canceled: true, compact_revision: 7 });
  stream?.send({ number: 4, heartbeat: null, responses: [over, watchResponse([2], 9, { canceled: true })] });
  const ends = [
    { watcher: compacted, message: 'etcdserver: mvcc: required revision has been compacted', compactRevision: 7 },
    { watcher: canceled, message: 'etcdserver: watch canceled', compactRevision: undefined },
  ];
  for (const { watcher, message, compactRevision } of ends) {
    const reader = watcher[Symbol.asyncIterator]();
    assert.equal((await next(reader))?.header.revision, 2, 'what came before is not lost');
    await assert.rejects(reader.next(), (error: CompactedWatchError) => {
      assert.deepEqual([error.message, error.compactRevision], [message, compactRevision]);
      return true;
    });
    assert.equal((await reader.next()).done, true);
  }
  await client.close();
});

test('pending reads are answered in order; the end comes to all of them, its error once', async () => {
  const { client, link } = await benchOf();
  const reader = client.watch('k', { startRevision: 2 })[Symbol.asyncIterator]();
  await turn();
  const [stream] = link.opened;
  stream?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  const answers: (number | string | undefined)[] = [];
  const read = (): Promise<unknown> =>
    next(reader).then(
      (response) => answers.push(response?.header.revision),
      (error: Error) => answers.push(error.message),
    );
  const reads = [read(), read(), read()];
  stream?.send({ number: 2, heartbeat: null, responses: [watchResponse([1], 2, { events: [putAt(2)] })] });
  reads.push(read());
  stream?.send({ number: 3, heartbeat: null, responses: [watchResponse([1], 3, { events: [putAt(3)] })] });
  stream?.send({ number: 4, heartbeat: null, responses: [watchResponse([1], 9, { canceled: true })] });
  await Promise.all(reads);
  assert.deepEqual(answers, [2, 3, 'etcdserver: watch canceled', undefined]);
  await client.close();
});

test('B-44 all watchers of a client share a stream, and those that require a leader another', async () => {
  const { client, link, clock } = await benchOf();
  const lost: string[] = [];
  const watch = (key: string, options: WatchOptions = {}): void =>
    void client.watch(key, options).on('disconnected', () => lost.push(key));
  for (const key of ['a', 'b', 'c']) watch(key);
  for (const key of ['x', 'y']) watch(key, { requireLeader: true });
  await turn();
  assert.equal(link.opened.length, 2);
  const [plain, strict] = link.opened;
  for (const stream of [plain, strict]) {
    stream?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  }
  const others = plain?.asked().filter((request) => request.type === 'create');
  assert.equal(others?.length, 3, 'the rest goes where the first ones hang');
  for (const id of [2, 3]) {
    plain?.send({ number: id, heartbeat: null, responses: [watchResponse([id], 9, { created: true })] });
  }
  strict?.send({ number: 2, heartbeat: null, responses: [watchResponse([2], 9, { created: true })] });
  watch('d');
  await turn();
  assert.equal(link.opened.length, 2, 'also later');
  // What is missing on one is not missing on the other.
  strict?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(1_000);
  assert.deepEqual([link.opened.length, lost], [3, ['x', 'y']]);
  await client.close();
});

test('a watcher of a client that is closed ends at once, and says why', async () => {
  const { client } = await benchOf();
  await client.close();
  const late = client.watch('k');
  await assert.rejects(late.created, /the client is closed/);
  await assert.rejects(next(late[Symbol.asyncIterator]()), /the client is closed/);
});

test('buffered responses stay when the first listener is removed', async () => {
  const { client, link } = await benchOf();
  const watcher = client.watch('k');
  await turn();
  const [stream] = link.opened;
  assert.ok(stream !== undefined);
  stream.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  for (const at of [2, 3]) {
    stream.send({ number: at, heartbeat: null, responses: [watchResponse([1], at, { events: [putAt(at)] })] });
  }
  const seen: number[] = [];
  const once = ({ header }: WatchResponse): void => {
    seen.push(header.revision);
    watcher.off('response', once);
  };
  watcher.on('response', once);
  const rest = await next(watcher[Symbol.asyncIterator]());
  assert.deepEqual([...seen, rest?.header.revision], [2, 3]);
});

test('a stream stays at a member that takes long for many watchers, until one gets no response', async () => {
  const { client, link, clock } = await benchOf();
  for (let n = 0; n < 8; n++) client.watch('k');
  await turn();
  let number = 0;
  const answer = async (...ids: readonly number[]): Promise<void> => {
    for (const id of ids) {
      number++;
      link.opened[0]?.send({ number, heartbeat: null, responses: [watchResponse([id], 9, { created: true })] });
      await clock.pass(1_000);
    }
  };
  await answer(1, 2, 3, 4);
  assert.equal(link.opened.length, 1);
  await answer(6, 7);
  assert.ok(link.opened.length > 1);
  await client.close();
});

test('a stream that was left without a connection is ended before the next one opens', async (t) => {
  const { client, link, clock } = await benchOf();
  client.watch('k');
  await turn();
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  const publish = t.mock.method(link, 'publish', () => false);
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  publish.mock.restore();
  await clock.pass(200);
  assert.deepEqual(link.opened[1]?.asked(), [{ type: 'end' }]);
  await client.close();
});

test('watchers that a full member rejects wait, and only one retries at each heartbeat', async () => {
  const { client, link, clock } = await benchOf({ replica: 'edge' });
  const ids = [1, 2, 3, 4, 5];
  ids.forEach(() => client.watch('k').on('error', (error) => assert.fail(error)));
  await turn();
  const created = (id: number) => watchResponse([id], 9, { created: true });
  const cancel_reason = NO_MEMORY_FOR_WATCHER;
  const rejected = (asked_id: number) => ({ ...created(-1), canceled: true, cancel_reason, asked_id });
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: ids.map(created) });
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(200);
  const [, full] = link.opened;
  assert.ok(full !== undefined);
  const retried = () => full.asked().flatMap((each) => (each.type === 'create' ? each.create.start_revision : []));
  full.send({ number: 1, heartbeat: null, responses: [created(1)] });
  retried();
  full.send({ number: 2, heartbeat: null, responses: ids.slice(1).map(rejected) });
  assert.deepEqual(retried(), []);
  full.send({ number: 2, heartbeat: { leader: true, behind: [] }, responses: [] }, 20);
  assert.deepEqual(retried(), [10], 'the heartbeat does not advance a waiting watcher');
  full.send({ number: 3, heartbeat: null, responses: [created(6)] });
  assert.deepEqual(retried(), [10, 10]);
  await client.close();
});

test('a recipe reads again when its watcher cannot resume for lack of memory', async () => {
  const { client, link, clock } = await benchOf({ replica: 'edge' });
  const deleted = awaitDeletion(Scope.until(client, new AbortController().signal), 'k', 5);
  await turn();
  link.opened[0]?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 9, { created: true })] });
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(200);
  const refusal = watchResponse([1], 9, { canceled: true, cancel_reason: NO_MEMORY_FOR_WATCHER, asked_id: 1 });
  link.opened[1]?.send({ number: 1, heartbeat: null, responses: [refusal] });
  await turn();
  await clock.pass(1_000);
  assert.equal(await Promise.race([deleted, turn().then(() => 'pending')]), undefined);
  await client.close();
});

test('many watchers resume a window at a time', async () => {
  const { client, link, clock } = await benchOf();
  const responses = Array.from({ length: 584 }, (_, at) => watchResponse([at + 1], 9, { created: true }));
  responses.forEach(() => client.watch('k'));
  await turn();
  link.opened[0]?.send({ number: 1, heartbeat: null, responses });
  link.opened[0]?.send({ number: 9, heartbeat: null, responses: [] });
  await clock.pass(200);
  const [, second] = link.opened;
  assert.ok(second !== undefined);
  second.asked();
  second.send({ number: 1, heartbeat: null, responses: responses.slice(0, 1) });
  assert.equal(second.asked().length, 512);
  second.send({ number: 2, heartbeat: null, responses: responses.slice(1, 513) });
  assert.equal(second.asked().length, 71);
  await client.close();
});

test('a new watcher waits for as long as the member has a backlog, and no longer', async () => {
  const { client, link, clock } = await benchOf();
  client.watch('k');
  await turn();
  const [stream = assert.fail()] = link.opened;
  stream.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 1, { created: true })] });
  client.watch('other');
  const hasLeft = (): boolean => stream.asked().some(({ type }) => type === 'end');
  for (let second = 0; second < 6; second++) {
    await clock.pass(1_000);
    stream.delayHeartbeat();
  }
  assert.ok(!hasLeft());
  for (let second = 0; second < 6; second++)
    stream.send({ number: 1, heartbeat: { leader: true, behind: [] }, responses: [] });
  await clock.pass(500);
  assert.ok(hasLeft());
  await client.close();
});

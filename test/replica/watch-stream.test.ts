/** How a replica merges local and forwarded watchers into one stream over NATS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import type { WatchCreate, WatchEvent, WatchMessage } from '../../common/api/watch-types.js';
import { EMPTY } from '../../common/base/bytes.js';
import { MergedStream } from '../../replica/nats-watches.js';
import type { WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { manualClock, turn } from '../client/manual-clock.js';

const header = { revision: 20 } as Header;
const event = { event: { kv: { key: EMPTY, value: EMPTY } }, prev_kv: null } as WatchEvent;

class Source {
  state = 'running';
  revision = 20;
  constructor(readonly listener: WatcherCallbacks) {}
  pause = () => void (this.state = 'paused');
  resume = () => void (this.state = 'running');
  cancel = () => void (this.state = 'cancelled');
  requestProgress = () => undefined;
}

/** Each message counts as one byte. */
function twoWatchers(window_bytes: number) {
  const clock = manualClock();
  const sent: WatchMessage[] = [];
  const sources: Source[] = [];
  const stream: Partial<WatchStream> = {
    isOpen: true,
    send: (message) => sent.push(message) && 1,
    close: () => undefined,
  };
  const watch = (_create: unknown, _principal: unknown, listener: WatcherCallbacks): Source => {
    const source = new Source(listener);
    sources.push(source);
    listener.created(header, 5);
    return source;
  };
  const replica = {
    router: { watch },
    clock,
    streams: new Set<MergedStream>(),
    header: () => header,
    isConnected: () => true,
    positions: () => [],
  };
  const merged = new MergedStream(replica, stream as WatchStream, window_bytes);
  for (const watch_id of [1, 2]) merged.received({ type: 'create', create: { watch_id } as WatchCreate }, ANONYMOUS);
  const [first = assert.fail(), second = assert.fail()] = sources;
  return { clock, sent, merged, first, second };
}

test('[safety] heartbeats and progress report the revision of the slowest watcher', async () => {
  const { clock, sent, merged, second } = twoWatchers(0);
  second.revision = 7;
  merged.received({ type: 'progress' }, ANONYMOUS);
  await clock.pass(1_000);
  assert.deepEqual([sent[2]?.responses[0]?.revision, sent[3]?.header.revision], [7, 7]);
});

test('[safety] a full window pauses a watcher and reports it as behind until the client acknowledges', async () => {
  const { clock, sent, merged, first, second } = twoWatchers(1);
  first.listener.events(header, 20, [event]);
  await clock.pass(1_000);
  assert.deepEqual([first.state, sent[2]?.number, sent[3]?.heartbeat?.behind], ['paused', 3, [1]]);
  merged.received({ type: 'acknowledge', number: 2 }, ANONYMOUS);
  assert.equal(first.state, 'paused');
  merged.received({ type: 'acknowledge', number: 3 }, ANONYMOUS);
  assert.equal(first.state, 'running');
  merged.gone();
  assert.deepEqual([first.state, second.state], ['cancelled', 'cancelled']);
});

test('the fragments of a response that is restarted are sent only once', () => {
  const { sent, first } = twoWatchers(0);
  first.listener.fragment(20, [event]);
  first.listener.dropFragments();
  first.listener.fragment(20, [event]);
  first.listener.events(header, 20, [event]);
  assert.equal(sent[2]?.responses[0]?.events.length, 2);
});

test('[safety] a forwarded event that is ahead of the copy is sent with its own timeline and revision', () => {
  const { sent, first } = twoWatchers(0);
  first.listener.events({ ...header, timeline: 7, revision: 60 }, 50, [event]);
  assert.deepEqual(sent[2]?.header, { timeline: 7, revision: 50 });
});

test('a request for progress is answered as soon as each watcher has answered it', async () => {
  const { sent, merged, first, second } = twoWatchers(0);
  merged.received({ type: 'progress' }, ANONYMOUS);
  for (const { listener } of [first, second]) {
    assert.equal(sent.length, 2);
    listener.progress(header, 20, true);
    await turn();
  }
  assert.equal(sent[2]?.responses[0]?.revision, 20);
});

test('a cancelled or compacted watcher is stopped and reported once, and a closed stream is silent', async () => {
  const { clock, sent, merged, first, second } = twoWatchers(0);
  merged.received({ type: 'cancel', watch_id: 1 }, ANONYMOUS);
  for (const { listener } of [first, second]) listener.ended({ compact_revision: 9, error: errorOf('Compacted') });
  assert.deepEqual([first.state, second.state], ['cancelled', 'cancelled']);
  merged.received({ type: 'end' }, ANONYMOUS);
  await clock.pass(5_000);
  const ends = sent.slice(2).map(({ responses: [end] }) => [end?.watch_ids, end?.canceled, end?.compact_revision]);
  assert.deepEqual(ends, [
    [[1], true, 0],
    [[2], true, 9],
  ]);
});

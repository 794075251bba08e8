/** The event feed actor: when it publishes, and how subscribers detect lost events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { eventFeedActor } from '../../../actors/event-feed/event-feed.js';
import type { EventFeedMessage } from '../../../actors/shared/messages/watch-hub.js';
import { fromText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { index, revision, type Term } from '../../../common/raft-types.js';
import type { FeedBeat, FeedEvent } from '../../../transport/ports/client-api.js';
import { EVENTS_ROLE } from '../../../common/auth/accounts.js';
import { enableAuth } from '../../auth/accounts.js';
import { startedAt, storeAt, testPorts, testSettings } from '../test-ports.js';
import { manualClock } from '../../client/manual-clock.js';

/** The actor, with a client API whose publishing can fail. */
function startActor(event_feed = true, commit = 0) {
  const reported: string[] = [];
  const clientApi = { leaves: true, interruptions: 0 };
  const feed = {
    send: ({ term, revision: at, sub, tokens, numbers, event }: FeedEvent): boolean => {
      if (tokens[0] === 'unencodable') throw new RangeError('Invalid string length');
      if (clientApi.leaves) reported.push(`${event.type} ${tokens.join('.')} ${term} ${at}.${sub} [${numbers.join()}]`);
      return clientApi.leaves;
    },
    beat: ({ term, revision: at, unsent_revision }: FeedBeat): boolean => {
      reported.push(`beat ${term} ${at} ${unsent_revision}`);
      return true;
    },
    get interruptions() {
      return clientApi.interruptions;
    },
  };
  const turns: (() => void)[] = [];
  const clock = { ...manualClock(), now_ms: () => 0, soon: (work: () => void) => turns.push(work) };
  const ports = testPorts({ clientApi: { feed }, clock, kv: storeAt(10) });
  const actor = createActor(eventFeedActor, {
    systemId: 'eventFeed',
    input: { ports, raft: startedAt(commit), settings: testSettings({ event_feed }) },
  });
  actor.start();
  const send = (message: EventFeedMessage): void => actor.send(message);
  return {
    clientApi,
    auth: ports.kv.auth,
    turns,
    open: (term: number) => send({ type: 'startServing', term: term as Term, firstIndex: index(0) }),
    close: (term: number) => send({ type: 'stopServing', term: term as Term }),
    tick: (now_ms: number) => send({ type: 'tick', now_ms }),
    /** One revision with puts to these keys. */
    write: (at: number, ...keys: string[]) => {
      const events = keys.map((key) => ({ type: 'put' as const, kv: kvOf(key, at), cause: 'user' as const }));
      const changes = { index: index(at), revision: revision(at), events: [{ revision: revision(at), events }] };
      send({ type: 'applied', changes });
    },
    /** The messages published since the last call. */
    heard: () => reported.splice(0),
  };
}

const kvOf = (key: string, at: number) => ({
  key: fromText(key),
  create_revision: at,
  mod_revision: at,
  version: 1,
  value: fromText('v'),
  lease: 0n,
});

test('a leader that rebuilds its state from its log publishes nothing of that, and no heartbeat', () => {
  const actor = startActor(true, 10);
  actor.open(3);
  actor.write(9, 'old');
  actor.tick(5_000);
  assert.deepEqual(actor.heard(), []);
  actor.write(10, 'old');
  actor.write(11, 'new');
  assert.deepEqual(actor.heard(), ['beat 3 10 10', 'put new 3 11.0 [1]']);
});

test('a large revision is published over several turns, in order, and no heartbeat covers it before its end', () => {
  const actor = startActor();
  actor.open(3);
  actor.write(11, ...Array.from({ length: limits.watch_slice_events }, (_, n) => `k${n}`));
  actor.write(12, 'next');
  actor.tick(5_000);
  const first = actor.heard();
  assert.equal(first.at(-1), 'beat 3 10 10');
  assert.ok(first.length < limits.watch_slice_events);
  while (actor.turns.length > 0) actor.turns.shift()?.();
  const all = [...first, ...actor.heard()].filter((line) => line.startsWith('put'));
  assert.deepEqual([all.length, all.at(-1)], [limits.watch_slice_events + 1, `put next 3 12.0 [${all.length}]`]);
});

test('an event that cannot be encoded shows as a gap, and the feed goes on', () => {
  const actor = startActor();
  actor.open(3);
  actor.write(11, 'unencodable', 'a');
  actor.tick(5_000);
  assert.deepEqual(actor.heard(), ['beat 3 10 10', 'put a 3 11.1 [2]', 'beat 3 11 11']);
});

test('only a leader publishes events, each with its position, its numbers and the term', () => {
  const actor = startActor();
  actor.write(10, 'before');
  actor.tick(5_000);
  assert.deepEqual(actor.heard(), []);
  actor.open(3);
  actor.write(11, 'a/1', 'a/2');
  actor.write(12, 'b');
  assert.deepEqual(actor.heard(), ['beat 3 10 10', 'put a.1 3 11.0 [1,1]', 'put a.2 3 11.1 [2,2]', 'put b 3 12.0 [3]']);
  actor.close(3);
  actor.write(13, 'a/1');
  actor.tick(9_000);
  assert.deepEqual(actor.heard(), []);
  actor.open(5);
  actor.write(14, 'a/1');
  assert.deepEqual(actor.heard(), ['beat 5 13 13', 'put a.1 5 14.0 [1,1]']);
});

test('each second a heartbeat reports the revision', () => {
  const actor = startActor();
  actor.open(3);
  actor.write(11, 'a');
  actor.heard();
  for (const now_ms of [950, 1_000, 1_050, 1_999, 2_000]) actor.tick(now_ms);
  assert.deepEqual(actor.heard(), ['beat 3 11 10', 'beat 3 11 10']);
});

test('an event that was not sent still gets its number, and heartbeats report that it is missing', () => {
  const actor = startActor();
  actor.open(3);
  actor.write(11, 'a');
  actor.clientApi.leaves = false;
  actor.write(12, 'a');
  actor.clientApi.leaves = true;
  actor.write(13, 'a');
  actor.tick(1_000);
  assert.deepEqual(actor.heard(), ['beat 3 10 10', 'put a 3 11.0 [1]', 'put a 3 13.0 [3]', 'beat 3 13 12']);
});

test('after its connection broke a heartbeat reports that anything up to then may be missing', () => {
  const actor = startActor();
  actor.open(3);
  actor.write(11, 'a');
  actor.clientApi.interruptions++;
  actor.tick(1_000);
  actor.write(12, 'a');
  actor.tick(2_000);
  assert.deepEqual(actor.heard().slice(2), ['beat 3 11 11', 'put a 3 12.0 [2]', 'beat 3 12 11']);
});

test('without --event-feed nothing is published', () => {
  const actor = startActor(false);
  actor.open(3);
  actor.write(11, 'a');
  actor.tick(5_000);
  assert.deepEqual(actor.heard(), []);
});

test('[safety] with auth enabled, only the keys that the events role may read are published, without a gap', () => {
  for (const [role, expected] of [
    ['another', []],
    [EVENTS_ROLE, ['put a1 2 11.0 [1]', 'put a2 2 11.2 [2]']],
  ] as const) {
    const feed = startActor();
    feed.open(2);
    feed.heard();
    enableAuth(feed.auth, role);
    feed.write(11, 'a1', 'b', 'a2');
    assert.deepEqual(feed.heard(), expected);
  }
});

/** What every ClientApi and ClientLink promise of streams of watches; NATS and memory run the same cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { type Principal, principalOf } from '../../common/api/principal.js';
import { type ClusterId, memberId } from '../../common/raft-types.js';
import {
  type WatchEvent,
  type WatchMessage,
  type WatchRequest,
  type WatchResponse,
  watchResponse,
} from '../../common/api/watch-types.js';
import type { LinkError, LinkMessage } from '../../transport/ports/link.js';
import type { WatchOpening, WatchStream } from '../../transport/ports/client-api.js';
import { clusterSubject, memberSubject, watchSubject } from '../../transport/subjects.js';
import { headerNames } from '../../transport/wire/codec.js';
import { decodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { encodeOpening, encodeWatchRequest } from '../../transport/wire/watch-requests.js';
import { describeClientApis, type ClientApiWorld } from './client-api-fixture.js';
import { queue } from './queue.js';

const CLUSTER = 12345678901234567890n as ClusterId;
const text = (from: string): Uint8Array => new TextEncoder().encode(from);
const read = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const PIECES: ReadonlyMap<string, string> = new Map([[headerNames.pieces, 'yes']]);
const header = { cluster_id: CLUSTER, member_id: memberId(7n), revision: 5, raft_term: 2, raft_index: 9 };

const opening: WatchOpening = {
  create: {
    ranges: [
      { key: text('foo'), range_end: text('') },
      { key: text('x'), range_end: text('z') },
    ],
    start_revision: 4,
    prev_kv: true,
    filters: ['noput'],
    progress_notify: true,
    fragment: true,
    watch_id: 3,
    initial_state: true,
    initial_after: text('foo'),
    after_index: 9,
  },
  window_bytes: 1000,
};

const message = (number: number, ...responses: WatchResponse[]): WatchMessage => ({
  header,
  number,
  responses,
  heartbeat: null,
  ended: '',
});

const event = (value: Uint8Array): WatchEvent => ({
  event: {
    type: 'put',
    kv: { key: text('foo'), create_revision: 2, mod_revision: 5, version: 3, value, lease: -1n },
    cause: 'user',
  },
  prev_kv: null,
});

export function clientApiWatchSuite(name: string, begin: () => Promise<ClientApiWorld>): void {
  describeClientApis(`streams of watches on ${name}`, begin, (fixture) => {
    const openApi = async (refused?: QuorateError) => {
      const cluster = fixture.newCluster();
      const opened = queue<{ readonly stream: WatchStream; readonly opening: WatchOpening }>();
      const asked = queue<WatchRequest | 'gone'>();
      const clientApi = await fixture.open(cluster, 'n1', {
        watching: (stream, given) => {
          if (refused === undefined) opened.add({ stream, opening: given });
          else stream.refuse(refused);
          return { received: (request) => asked.add(request), gone: () => asked.add('gone') };
        },
      });
      await clientApi.serve(CLUSTER);
      return { clientApi, cluster, opened, asked };
    };

    /** Tries again while nobody serves: interest takes a moment to be known. */
    const open = async (subject: string, body: Uint8Array, headers = PIECES) => {
      for (;;) {
        const received = queue<LinkMessage | LinkError>();
        const stream = fixture.link.stream(subject, body, headers, { message: received.add, ended: received.add });
        const first = await received.next();
        if (!(first instanceof Error)) return { stream, first, next: received.next };
        assert.equal(first.reason, 'noResponders');
        await new Promise((resolve) => setImmediate(resolve));
      }
    };

    test('an opening arrives as it was meant, its answers bring the subject that receives what follows', async () => {
      const { cluster, opened, asked } = await openApi();
      const opened_by = open(memberSubject(cluster, 'n1', 'watch.create'), encodeOpening(opening, 'msgpack'));
      const { stream, opening: given } = await opened.next();
      const create = { ...opening.create, origin: given.create.origin };
      assert.deepEqual(given, { ...opening, create });
      const sent = message(
        1,
        watchResponse([3], 5, { created: true }),
        watchResponse([3], 5, { events: [event(text('v'))] }),
      );
      assert.ok(stream.send(sent) > 0);
      const { first, next } = await opened_by;
      assert.deepEqual(decodeWatchMessage(first.body), sent);
      const [session] = (first.reply ?? '').split('.').slice(-1);
      assert.equal(first.reply, watchSubject(cluster, 'n1', session ?? ''));
      const requests: WatchRequest[] = [
        { type: 'create', create },
        { type: 'cancel', watch_id: 3 },
        { type: 'progress' },
        { type: 'acknowledge', number: 1 },
        { type: 'end' },
      ];
      for (const request of requests) {
        assert.ok(fixture.link.publish(first.reply ?? '', encodeWatchRequest(request, 'json')));
        assert.deepEqual(await asked.next(), request);
      }
      const heartbeat = { ...message(1), heartbeat: { leader: true, behind: [3] }, ended: 'over' };
      stream.send(heartbeat);
      assert.deepEqual(decodeWatchMessage(((await next()) as LinkMessage).body), heartbeat);
    });

    test("[safety] a later watcher does not get the token of the stream's first one", async () => {
      const cluster = fixture.newCluster();
      const principals = queue<Principal>();
      const clientApi = await fixture.open(cluster, 'n1', {
        watching: (stream, _opening, principal) => {
          principals.add(principal);
          stream.send(message(1));
          return { received: (_request, later) => principals.add(later), gone: () => undefined };
        },
      });
      await clientApi.serve(CLUSTER);
      const { first } = await open(memberSubject(cluster, 'n1', 'watch.create'), encodeOpening(opening, 'json', 'one'));
      assert.deepEqual(await principals.next(), principalOf('one'));
      for (const token of ['two', '']) {
        const create = encodeWatchRequest({ type: 'create', create: opening.create }, 'json', token);
        fixture.link.publish(first.reply ?? '', create);
        assert.deepEqual(await principals.next(), principalOf(token));
      }
    });

    test('a silent client loses its stream only if it is known to answer heartbeats, and is told', async () => {
      const { cluster, opened, asked } = await openApi();
      const promising = new Map([[headerNames.answersHeartbeats, 'yes']]);
      const heartbeat = { ...message(1), heartbeat: { leader: true, behind: [] } };
      for (const [encoding, headers, acknowledged, expected] of [
        ['json', promising, [1], 30],
        ['msgpack', PIECES, [1, 1], 100],
        ['json', PIECES, [1, 1], 100],
      ] as const) {
        const opened_by = open(memberSubject(cluster, 'n1', 'watch.create'), encodeOpening(opening, encoding), headers);
        const { stream } = await opened.next();
        for (let times = 0; times < 20; times++) stream.send(heartbeat);
        const { first, next } = await opened_by;
        for (const number of acknowledged) {
          fixture.link.publish(first.reply ?? '', encodeWatchRequest({ type: 'acknowledge', number }, encoding));
          await asked.next();
        }
        let sent = 0;
        while (sent < 100 && stream.send(heartbeat) > 0) sent++;
        assert.equal(sent, expected);
        if (sent === 100) continue;
        for (let times = 1; times < 20 + sent; times++) await next();
        const { ended } = decodeWatchMessage(((await next()) as LinkMessage).body);
        assert.equal(ended, 'the client has not answered 30 heartbeats');
      }
    });

    test('JSON is answered in JSON that people can read, bytes that are no text as base64', async () => {
      const { clientApi, cluster, opened } = await openApi();
      clientApi.noteLeader(true);
      const opened_by = open(clusterSubject(cluster, 'watch.create'), text('{"key":"foo"}'));
      const { stream, opening: given } = await opened.next();
      assert.deepEqual(given.create.ranges, [{ key: text('foo'), range_end: text('') }]);
      assert.equal(given.window_bytes, 0);
      stream.send(message(1, watchResponse([0], 5, { events: [event(Uint8Array.of(0xff))] })));
      const { first } = await opened_by;
      assert.deepEqual(JSON.parse(read(first.body)), {
        header: { cluster_id: CLUSTER.toString(), member_id: '7', revision: 5, raft_term: 2, raft_index: 9 },
        number: 1,
        responses: [
          {
            watch_ids: [0],
            revision: 5,
            created: false,
            canceled: false,
            compact_revision: 0,
            cancel_reason: '',
            fragment: false,
            initial: false,
            more: false,
            events: [
              {
                type: 'put',
                kv: {
                  key: 'foo',
                  create_revision: 2,
                  mod_revision: 5,
                  version: 3,
                  value: { base64: '/w==' },
                  lease: '-1',
                },
                prev_kv: null,
                cause: 'user',
              },
            ],
          },
        ],
      });
    });

    test('what is wrong is reported: at the opening as an answer, later as a message', async () => {
      const { cluster, opened } = await openApi();
      const subject = memberSubject(cluster, 'n1', 'watch.create');
      const { first: wrong } = await open(subject, text('{"kye":"foo"}'));
      assert.match(read(wrong.body), /"quorate: watch: unknown field \\"kye\\"; known: key, range_end/);
      assert.equal(wrong.headers.get('Nats-Service-Error-Code'), '400');
      const opened_by = open(subject, text('{}'));
      const { stream } = await opened.next();
      stream.send(message(1));
      const { first, next } = await opened_by;
      fixture.link.publish(first.reply ?? '', text('{"creat":{}}'));
      const reply = (await next()) as LinkMessage;
      assert.throws(
        () => decodeWatchMessage(reply.body),
        /quorate: watch: unknown request "creat"; known: create, cancel/,
      );
      const { cluster: full } = await openApi(errorOf('RequestTooManyRequests'));
      const { first: refused } = await open(memberSubject(full, 'n1', 'watch.create'), text('{}'));
      assert.throws(() => decodeWatchMessage(refused.body), /too many requests/);
    });

    test('a message beyond the payload comes in pieces and arrives whole', async () => {
      const { cluster, opened } = await openApi();
      const opened_by = open(memberSubject(cluster, 'n1', 'watch.create'), encodeOpening(opening, 'msgpack'));
      const { stream } = await opened.next();
      const large = message(
        1,
        watchResponse([3], 5, { events: [event(new Uint8Array(3 * fixture.world.max_payload))] }),
      );
      const bytes = stream.send(large);
      assert.ok(bytes > 0, 'all of it left');
      const { first } = await opened_by;
      assert.equal(first.body.length, bytes);
      assert.deepEqual(decodeWatchMessage(first.body), large);
    });

    test('a stream that nobody listens to any more is notified', async () => {
      const { cluster, opened, asked } = await openApi();
      const opened_by = open(memberSubject(cluster, 'n1', 'watch.create'), encodeOpening(opening, 'msgpack'));
      const { stream } = await opened.next();
      stream.send(message(1));
      const { stream: listening } = await opened_by;
      listening.close();
      stream.send(message(2));
      assert.equal(await asked.next(), 'gone');
      stream.close();
      assert.equal(stream.send(message(3)), 0);
    });

    test('where nobody knows a leader, nobody opens a stream', async () => {
      const { cluster } = await openApi();
      const ended = queue<LinkError>();
      fixture.link.stream(clusterSubject(cluster, 'watch.create'), text('{}'), PIECES, {
        message: () => assert.fail('nobody answers'),
        ended: ended.add,
      });
      assert.equal((await ended.next()).reason, 'noResponders');
    });
  });
}

/** What every ClientApi promises of inspections and drills; NATS and memory run the same cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badRequest } from '../../common/api/errors.js';
import type { Drill, InspectionFrame, InspectionRequest } from '../../common/api/inspection.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { ClientApiHandlers, InspectionStream } from '../../transport/ports/client-api.js';
import { clusterSubject, type Endpoint, memberSubject } from '../../transport/subjects.js';
import { describeClientApis, type ClientApiWorld } from './client-api-fixture.js';
import { queue } from './queue.js';

const CLUSTER = 12345678901234567890n as ClusterId;
const NO_HEADERS: ReadonlyMap<string, string> = new Map();
const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes));

const frameOf = (events: InspectionFrame['events'] = []): Omit<InspectionFrame, 'number'> => ({
  member: 'n1',
  life: '1',
  at_ms: 5,
  events,
  untold: 2,
  drill: true,
  ended: '',
});

export function clientApiInspectionSuite(name: string, begin: () => Promise<ClientApiWorld>): void {
  describeClientApis(`inspections through ${name}`, begin, (fixture) => {
    const openApi = async (drills: boolean, drill: ClientApiHandlers['drill'] = () => assert.fail('no drill')) => {
      const cluster = fixture.newCluster();
      const opened = queue<{ readonly stream: InspectionStream; readonly request: InspectionRequest }>();
      const gone = queue<'gone'>();
      const clientApi = await fixture.open(cluster, 'n1', {
        inspecting: (stream, request) => {
          opened.add({ stream, request });
          return { gone: () => gone.add('gone') };
        },
        drills,
        drill,
      });
      await clientApi.serve(CLUSTER);
      return { cluster, opened, gone };
    };

    const ask = async (subject: string, body: unknown): Promise<unknown> =>
      decode((await fixture.ask(subject, encode(body))).body);

    test('what is asked arrives with what is usual filled in; frames come numbered, none too large', async () => {
      const { cluster, opened, gone } = await openApi(false);
      const subject = memberSubject(cluster, 'n1', 'inspect.start');
      // Until the subscription has reached the server.
      await ask(subject, { kye: 1 });
      const frames = queue<InspectionFrame>();
      const stream = fixture.link.stream(
        subject,
        encode({ filter: { actors: ['raft'], kinds: ['event'] } }),
        NO_HEADERS,
        {
          message: ({ body }) => frames.add(decode(body) as InspectionFrame),
          ended: (error) => assert.fail(error),
        },
      );
      const begun = await opened.next();
      assert.deepEqual(begun.request, {
        for_ms: 60_000,
        filter: { actors: ['raft'], kinds: ['event'], per_second: limits.inspection_per_second },
      });
      assert.ok(begun.stream.send(frameOf()));
      assert.deepEqual(await frames.next(), { number: 1, ...frameOf() });
      const peerMessage = { type: 'quorate.letter', createdAt: '1', way: 'sent', peer: 'n2' } as const;
      const large = { ...peerMessage, message: { type: 'x'.repeat(100_000) } };
      const tooLarge = { ...peerMessage, message: { type: 'x'.repeat(fixture.link.max_payload) } };
      assert.ok(begun.stream.send(frameOf([large, large, tooLarge])));
      const parts = [await frames.next(), await frames.next()];
      assert.deepEqual(
        parts.map(({ number, events, untold }) => [number, events.length, untold]),
        [
          [2, 1, 0],
          [3, 1, 3],
        ],
      );
      stream.close();
      // A frame without a subscriber comes back as "no responders".
      begun.stream.send(frameOf());
      assert.equal(await gone.next(), 'gone');
      assert.equal(begun.stream.send(frameOf()), false);
    });

    test('wrong requests are refused with what would be right', async () => {
      const { cluster } = await openApi(false);
      const subject = memberSubject(cluster, 'n1', 'inspect.start');
      const wrong: readonly (readonly [unknown, RegExp])[] = [
        [{ kye: 1 }, /unknown field "kye"; known: for_ms, filter/],
        [{ for_ms: 3_600_001 }, /for_ms is 3600001; it must be between 0 \(the default\) and 3600000/],
        [{ for_ms: 'x' }, /for_ms/],
        [{ filter: { kinds: ['snapshots'] } }, /one of event, snapshot, microstep, letter/],
        [{ filter: { actors: [7] } }, /a name such as "raft"/],
        [{ filter: { per_second: -1 } }, /per_second is -1/],
        [[], /expected a map of fields/],
      ];
      for (const [body, expected] of wrong) {
        const answer = (await ask(subject, body)) as { error: { code: string; message: string } };
        assert.equal(answer.error.code, 'InvalidArgument');
        assert.match(answer.error.message, expected);
      }
    });

    test('drills are answered with what follows, or why it makes no sense', async () => {
      const ordered: (readonly [Drill, number])[] = [];
      const { cluster } = await openApi(true, async (drill, for_ms) => {
        ordered.push([drill, for_ms]);
        if (drill === 'transfer') throw badRequest('drill.transfer: it does not lead');
        return 'it stands still';
      });
      const subject = (endpoint: Endpoint): string => memberSubject(cluster, 'n1', endpoint);
      assert.deepEqual(await ask(subject('drill.pause'), { for_ms: 100 }), { said: 'it stands still' });
      const refused = (await ask(subject('drill.transfer'), {})) as { error: { message: string } };
      assert.match(refused.error.message, /it does not lead/);
      const tooLong = (await ask(subject('drill.pause'), { for_ms: 60_001 })) as { error: { message: string } };
      assert.match(tooLong.error.message, /for_ms is 60001; it must be between 0 \(the default\) and 60000/);
      assert.deepEqual(ordered, [
        ['pause', 100],
        ['transfer', 3_000],
      ]);
    });

    test('where none are taken, their subjects do not exist; the cluster’s own never do', async () => {
      const { cluster } = await openApi(false);
      await ask(memberSubject(cluster, 'n1', 'inspect.start'), { kye: 1 });
      for (const subject of [
        memberSubject(cluster, 'n1', 'drill.stop'),
        clusterSubject(cluster, 'drill.stop'),
        clusterSubject(cluster, 'inspect.start'),
      ]) {
        await assert.rejects(fixture.link.request(subject, encode({}), NO_HEADERS, 5_000), { reason: 'noResponders' });
      }
    });
  });
}

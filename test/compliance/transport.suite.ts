/** What every PeerTransport promises; NATS and memory run the same cases. */
import type { BackupReport, StateHash } from '../../common/operations/status.js';
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import {
  type AppendEntries,
  type ClusterId,
  type Configuration,
  type Epoch,
  index,
  type Member,
  memberId,
  type MemberId,
  type PeerMessage,
  type SnapshotOffer,
  term,
  type Round,
} from '../../common/raft-types.js';
import type {
  BootstrapMessage,
  ClientAddresses,
  PeerHandlers,
  PeerTransport,
  ProgressReport,
} from '../../transport/ports/peers.js';
import { Changes } from '../support/until.js';

/** One implementation: transports that can reach each other. */
export interface TransportWorld {
  /** Not opened yet. `key`: the cluster's secret, null for none. */
  transport(key: Uint8Array | null): PeerTransport;
  /** Frames longer than this must travel in pieces. */
  readonly max_payload: number;
  end(): Promise<void>;
}

const KEY = new Uint8Array(32).fill(9);
const CLUSTER = 0xabcdefabcdefabcdn as ClusterId;
const alice: Member = { id: memberId(0xa11ce0000000000an), name: 'alice' };
const bob: Member = { id: memberId(0xb0bn), name: 'bob' };
const both: Configuration = { voters: [alice, bob], learners: [] };

const heartbeat = (from: Member, round = 1): PeerMessage => ({
  type: 'heartbeat',
  from: from.id,
  term: term(3),
  leaderCommit: index(7),
  round: round as Round,
});
const accepted = (from: Member): PeerMessage => ({
  type: 'appendEntriesResponse',
  from: from.id,
  term: term(3),
  matchIndex: index(7),
});
const append = (from: Member, bytes: number): AppendEntries => ({
  type: 'appendEntries',
  from: from.id,
  term: term(3),
  prevLog: { index: index(4), term: term(2) },
  leaderCommit: index(4),
  entries: [{ index: index(5), term: term(3), kind: 'command', data: new Uint8Array(bytes).map((_, i) => i * 31) }],
});

/** What one transport received, and a way to wait for it. */
export function listener(pieces: PeerHandlers['piece'] = async () => null) {
  const messages: PeerMessage[] = [];
  const bootstraps: { from: Member; message: BootstrapMessage }[] = [];
  const hashes: { from: MemberId; told: StateHash }[] = [];
  const backups: { from: MemberId; report: BackupReport }[] = [];
  const addresses: { from: MemberId; known: readonly ClientAddresses[]; wall_ms: number | undefined }[] = [];
  const resignations: object[] = [];
  const progress: { from: MemberId; report: ProgressReport }[] = [];
  const dropped: string[] = [];
  const refused: string[] = [];
  const links: string[] = [];
  const changes = new Changes();
  const note = <T>(list: T[], value: T) => {
    list.push(value);
    changes.announce();
  };
  const handlers: PeerHandlers = {
    message: (message) => note(messages, message),
    bootstrap: (from, message) => note(bootstraps, { from, message }),
    hash: (from, told) => note(hashes, { from, told }),
    backupReport: (from, report) => note(backups, { from, report }),
    addresses: (from, known, wall_ms) => note(addresses, { from, known, wall_ms }),
    resignation: (from, resignation) => note(resignations, { from, resignation }),
    progress: (from, report) => note(progress, { from, report }),
    piece: pieces,
    link: (link, state) => note(links, `${link} ${state}`),
    dropped: (reason) => note(dropped, reason),
    refused: (_, reason) => note(refused, reason),
  };
  const until = (ready: () => boolean) => changes.until(`this holds: ${String(ready)}`, ready);
  const gossip = { addresses, progress, resignations };
  return { messages, bootstraps, backups, hashes, ...gossip, dropped, refused, links, handlers, until };
}

export function transportSuite(name: string, begin: () => Promise<TransportWorld>): void {
  describe(`peer transport on ${name}`, () => {
    let world: TransportWorld;
    const open: PeerTransport[] = [];
    before(async () => {
      world = await begin();
    });
    after(() => world.end());

    /** Opened, and in the cluster unless another is given; null: in none. */
    const enter = async (
      member: Member,
      inbox: ReturnType<typeof listener>,
      options: { epoch?: number; cluster?: ClusterId | null; key?: Uint8Array | null; clusterName?: string } = {},
    ): Promise<PeerTransport> => {
      const { epoch = 1, cluster = CLUSTER, key = KEY, clusterName = 'one' } = options;
      const transport = world.transport(key);
      open.push(transport);
      await transport.open({ member, cluster_name: clusterName, epoch: epoch as Epoch }, inbox.handlers);
      if (cluster !== null) transport.join(cluster, both);
      return transport;
    };
    afterEach(() => Promise.all(open.splice(0).map((transport) => transport.close())));

    /** The other end receives a frame from this one, and so knows its epoch. */
    const meet = async (from: PeerTransport, to: Member, inbox: ReturnType<typeof listener>, sender: Member) => {
      from.send([{ to: to.id, message: heartbeat(sender) }]);
      await inbox.until(() => inbox.messages.length > 0);
      inbox.messages.length = 0;
    };

    test('messages of one turn arrive, control and bulk, whole and in any order', async () => {
      const [received, answers] = [listener(), listener()];
      const [a, b] = [await enter(alice, answers), await enter(bob, received)];
      await meet(a, bob, received, alice);
      await meet(b, alice, answers, bob);
      const messages = [heartbeat(alice, 1_000), append(alice, 300), append(alice, 0)];
      a.send(messages.map((message) => ({ to: bob.id, message })));
      await received.until(() => received.messages.filter((each) => each.type === 'appendEntries').length === 2);
      await received.until(() => received.messages.some((each) => each.type === 'heartbeat' && each.round === 1_000));
      assert.deepEqual(
        received.messages.filter((each) => each.type === 'appendEntries'),
        messages.slice(1),
      );
      b.send([{ to: alice.id, message: accepted(bob) }]);
      await answers.until(() => answers.messages.some((each) => each.type === 'appendEntriesResponse'));
      assert.deepEqual([...received.dropped, ...answers.dropped], []);
    });

    test('[safety] an entry larger than the payload allowed arrives all the same', async () => {
      const received = listener();
      const [a] = [await enter(alice, listener()), await enter(bob, received)];
      await meet(a, bob, received, alice);
      for (const extra of [-300, -200, -150, -100, -50, -1, 0, 1, world.max_payload, 2 * world.max_payload + 17]) {
        const message = append(alice, world.max_payload + extra);
        a.send([{ to: bob.id, message }]);
        await received.until(() => received.messages.some((each) => each.type === 'appendEntries'));
        assert.deepEqual(
          received.messages.filter((each) => each.type === 'appendEntries'),
          [message],
          `extra ${extra}`,
        );
        received.messages.length = 0;
      }
    });

    test('[safety] a frame of another cluster id, or with another key, changes nothing', async () => {
      const received = listener();
      await enter(bob, received);
      const foreign = await enter(alice, listener(), { cluster: (CLUSTER + 1n) as ClusterId });
      const forged = await enter(alice, listener(), { key: new Uint8Array(32).fill(8), epoch: 99 });
      const unsigned = await enter(alice, listener(), { key: null, epoch: 99 });
      for (const [sender, reason] of [
        [foreign, 'foreign cluster'],
        [forged, 'signature'],
        [unsigned, 'signature'],
      ] as const) {
        received.dropped.length = 0;
        const dropped = received.until(() => received.dropped.includes(reason));
        sender.send([{ to: bob.id, message: heartbeat(alice) }]);
        await dropped;
      }
      const honest = await enter(alice, listener());
      await meet(honest, bob, received, alice);
      assert.deepEqual(received.messages, []);
    });

    test('[safety] only members are accepted, each for itself, and none before the cluster is known', async () => {
      const received = listener();
      const b = await enter(bob, received, { cluster: null });
      const a = await enter(alice, listener());
      const stranger = await enter({ id: memberId(5n), name: 'mallory' }, listener());
      const expectDropped = async (sender: PeerTransport, message: PeerMessage, reason: string) => {
        received.dropped.length = 0;
        const dropped = received.until(() => received.dropped.includes(reason));
        sender.send([{ to: bob.id, message }]);
        await dropped;
      };
      await expectDropped(a, heartbeat(alice), 'foreign cluster');
      b.join(CLUSTER, both);
      await expectDropped(stranger, heartbeat(alice), 'not a member');
      await expectDropped(a, heartbeat(bob), 'not a member');
      assert.deepEqual(received.messages, []);
      // The receiver's list may be old: an unlisted sender with the key and the cluster's id may be its leader.
      stranger.send([{ to: bob.id, message: heartbeat({ id: memberId(5n), name: 'mallory' }) }]);
      await received.until(() => received.messages.length > 0);
    });

    test('[safety] what an earlier epoch sent, or was answered, is dropped', async () => {
      const received = listener();
      const b = await enter(bob, received, { epoch: 4 });
      const before = await enter(alice, listener(), { epoch: 1 });
      await meet(before, bob, received, alice);
      const answers = listener();
      const now = await enter(alice, answers, { epoch: 2 });
      // Bob knows only the first epoch, so his answer is addressed to that one.
      b.send([{ to: alice.id, message: accepted(bob) }]);
      await answers.until(() => answers.dropped.includes('answer to an earlier life'));
      now.send([{ to: bob.id, message: heartbeat(alice, 77) }]);
      await received.until(() => received.messages.some((each) => each.type === 'heartbeat' && each.round === 77));
      before.send([{ to: bob.id, message: heartbeat(alice, 78) }]);
      await received.until(() => received.dropped.includes('epoch'));
      b.send([{ to: alice.id, message: accepted(bob) }]);
      await answers.until(() => answers.messages.some((each) => each.type === 'appendEntriesResponse'));
      assert.equal(
        received.messages.some((each) => each.type === 'heartbeat' && each.round === 78),
        false,
      );
    });

    test('before there is a cluster, nodes reach each other by name', async () => {
      const received = listener();
      const [a] = [await enter(alice, listener(), { cluster: null }), await enter(bob, received, { cluster: null })];
      const messages: BootstrapMessage[] = [
        { type: 'birth.asked', round: 1, members: ['alice', 'bob'] },
        { type: 'birth.answered', round: 1, members: ['alice', 'bob'], cluster: null },
        { type: 'birth.answered', round: 2, members: [], cluster: CLUSTER },
        { type: 'born', members: [alice, bob] },
      ];
      for (const message of messages) {
        const count = received.bootstraps.length;
        a.sendBootstrap('bob', message);
        await received.until(() => received.bootstraps.length > count);
        assert.deepEqual(received.bootstraps.at(-1), { from: alice, message });
      }
    });

    test('[safety] what is no matter of consensus is sent to members, by members, in their latest epoch', async () => {
      const received = listener();
      const b = await enter(bob, received, { cluster: null });
      const a = await enter(alice, listener(), { epoch: 2 });
      const known: readonly ClientAddresses[] = [
        { member: alice.id, epoch: 2 as Epoch, urls: ['http://127.0.0.1:2379', 'https://[::1]:2379'] },
        { member: bob.id, epoch: 1 as Epoch, urls: [] },
      ];
      const expectDropped = async (sender: PeerTransport, reason: string) => {
        const dropped = received.until(() => received.dropped.includes(reason));
        sender.sendClientUrls([bob.id], known);
        await dropped;
      };
      await expectDropped(a, 'foreign cluster');
      b.join(CLUSTER, both);
      await expectDropped(await enter({ id: memberId(5n), name: 'mallory' }, listener()), 'not a member');
      await expectDropped(await enter(alice, listener(), { key: new Uint8Array(32).fill(8), epoch: 3 }), 'signature');
      assert.deepEqual(received.addresses, []);
      a.sendClientUrls([bob.id], known);
      await received.until(() => received.addresses.length > 0);
      a.sendClientUrls([bob.id], known, 2 ** 41);
      await received.until(() => received.addresses.length > 1);
      const sent = [undefined, 2 ** 41].map((wall_ms) => ({ from: alice.id, known, wall_ms }));
      assert.deepEqual(received.addresses, sent);
      const progress = { applied_index: 2 ** 40, is_stuck: true, takes_watchers: false };
      a.sendProgress([bob.id], progress);
      await received.until(() => received.progress.length > 0);
      assert.deepEqual([received.progress, received.addresses], [[{ from: alice.id, report: progress }], sent]);
      const resignation = {
        term: 7,
        why: 'this member is stopping',
        reason: 'stopping',
        stalled_ms: 9,
        is_orderly: true,
      };
      a.sendResignation([bob.id], resignation);
      await received.until(() => received.resignations.length > 0);
      assert.deepEqual([received.resignations, received.addresses], [[{ from: alice.id, resignation }], sent]);
      for (const compact_revision of [-1, 7]) {
        const told = { revision: 9, compact_revision, hash: 2 ** 32 - 1 };
        a.sendHash([bob.id], told);
        await received.until(() => received.hashes.at(-1)?.told.compact_revision === compact_revision);
        assert.deepEqual(received.hashes.at(-1), { from: alice.id, told });
      }
      for (const age_ms of [null, 2 ** 33]) {
        const report = { phase: 'writing', is_leader: true, age_ms, stamp_ms: 1_800_000_000_000 } as const;
        a.sendBackupReport([bob.id], report);
        await received.until(() => received.backups.at(-1)?.report.age_ms === age_ms);
        assert.deepEqual(received.backups.at(-1), { from: alice.id, report });
      }
      await expectDropped(await enter(alice, listener(), { epoch: 1 }), 'epoch');
    });

    test('a stream is pulled piece by piece, larger than one message or not, until there is no more', async () => {
      const stream = [new Uint8Array(10).fill(1), new Uint8Array(world.max_payload * 2 + 5).fill(2)];
      const asked: string[] = [];
      const gives = listener(async (from, id, number) => {
        asked.push(`${from} ${id} ${number}`);
        return stream[number] ?? null;
      });
      const [, b] = [await enter(alice, gives), await enter(bob, listener())];
      await meet(b, alice, gives, bob);
      const offer: SnapshotOffer = { id: 's1', size_bytes: 1, index: index(9), term: term(2), configuration: both };
      assert.deepEqual(await b.pull(alice.id, offer, 0), stream[0]);
      assert.deepEqual(await b.pull(alice.id, offer, 1), stream[1]);
      assert.equal(await b.pull(alice.id, offer, 2), null);
      assert.deepEqual(
        asked,
        [0, 1, 2].map((number) => `${bob.id} s1 ${number}`),
      );
      const unanswered = b.pull(alice.id, offer, 3);
      await b.close();
      await assert.rejects(unanswered, { reason: 'closed' });
    });
  });
}

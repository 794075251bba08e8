/** A NATS user that may publish on the peer subjects, but lacks the peer key, changes nothing. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { before, test } from 'node:test';
import { connect as connectRaw } from 'nats';
import type { NatsConnection } from 'nats';
import { op } from '../../client/index.js';
import { index, term, type Round } from '../../common/raft-types.js';
import type { ClusterId, Epoch, Member, MemberId, PeerMessage } from '../../common/raft-types.js';
import { createFrameAuth, setMembership } from '../../transport/peers/frame-auth.js';
import { sealBootstrap, sealMessages, sealPiece, sealPull } from '../transport/peers/sealing.js';
import { createFramePacker } from '../../transport/peers/pieces.js';
import { bootstrapSubject, CHANNELS, peerSubject } from '../../transport/subjects.js';
import { assertKept, assertSameState, startLoad } from '../process/support/load.js';
import { withCluster } from '../process/support/with-cluster.js';

let attacker: NatsConnection;
let members: readonly Member[] = [];
let clusterId = 0n as ClusterId;

interface Captured {
  readonly subject: string;
  readonly data: Uint8Array;
}
const captured: Captured[] = [];

// Patient: the machine is busy, and a change of leader would hide one that was forged.
const cluster = await withCluster({ flags: { 'election-timeout': '5000', 'max-request-bytes': '3000000' } });
const client = await cluster.connect({ timeoutMs: 30_000 });
before(async () => {
  const list = await client.cluster.memberList();
  members = list.members.map(({ id, name }) => ({ id: id as MemberId, name }));
  clusterId = list.header.clusterId as ClusterId;
  attacker = await connectRaw({ servers: [...cluster.servers] });
  attacker.subscribe('_quorate.test.>', {
    callback: (_, { subject, data }) => {
      if (data.length > 0 && captured.length < 500) captured.push({ subject, data: Uint8Array.from(data) });
    },
  });
});
cluster.beforeStop(() => attacker.close());

const leaderAndTerm = async (): Promise<unknown> => {
  const statuses = await Promise.all(cluster.names.map((name) => client.maintenance.status(name)));
  return statuses.map(({ leader, raftTerm }) => ({ leader, raftTerm }));
};

/** Sealed as members seal, but with a guessed key or none, and an epoch far ahead of all others. */
function forgeries(key: Uint8Array | null): readonly Captured[] {
  return members.flatMap((from) => {
    const gate = createFrameAuth({ member: from, cluster_name: 'test', epoch: 1_000_000 as Epoch }, key);
    setMembership(gate, clusterId, { voters: members, learners: [] });
    const ahead = { from: from.id, term: term(1_000) };
    const messages: readonly PeerMessage[] = [
      { type: 'heartbeat', ...ahead, leaderCommit: index(1_000_000), round: 1 as Round },
      { type: 'timeoutNow', ...ahead },
    ];
    const pack = createFramePacker(from.id, 1_000_000 as Epoch, key);
    return members.flatMap((to) => {
      const whole = [
        sealMessages(gate, to.id, messages),
        sealPull(gate, to.id, { question: 1, id: '0000000000000000', number: 0 }),
        sealPiece(gate, to.id, { question: 1, bytes: randomBytes(100) }),
      ].map((frame) => Uint8Array.of(1, ...frame));
      const pieces = pack(Uint8Array.of(1, ...sealMessages(gate, to.id, messages)), 100).toReversed();
      const bootstrap = Uint8Array.of(1, ...sealBootstrap(gate, to.name, { type: 'born', members: [from] }));
      return [
        ...CHANNELS.flatMap((channel) =>
          [...whole, ...pieces].map((data) => ({ subject: peerSubject('test', to.id, channel), data })),
        ),
        { subject: bootstrapSubject('test', to.name), data: bootstrap },
      ];
    });
  });
}

/** Pieces that begin and never end, each in the name of somebody else, as long as the server takes. */
function floodOfPieces(): readonly Captured[] {
  const frame = randomBytes(2_000_000);
  return members.flatMap(({ id: to }) =>
    Array.from({ length: 3 }, (_, stream) => ({
      subject: peerSubject('test', to, 'bulk'),
      data: createFramePacker(BigInt(stream) as MemberId, 1 as Epoch, null)(frame, 1_000_000)[0] ?? new Uint8Array(0),
    })),
  );
}

const rubbish = (): readonly Captured[] =>
  members.flatMap(({ id }) =>
    CHANNELS.map((channel) => ({
      subject: peerSubject('test', id, channel),
      data: randomBytes(1 + (randomBytes(1)[0] ?? 0)),
    })),
  );

const damaged = ({ subject, data }: Captured): Captured => {
  const changed = data.slice();
  const at = randomBytes(4).readUInt32BE() % changed.length;
  changed[at] = (changed[at] ?? 0) ^ (1 << (at % 8));
  return { subject, data: changed };
};

async function send(messages: readonly Captured[]): Promise<void> {
  for (const { subject, data } of messages) attacker.publish(subject, data);
  await attacker.flush();
}

test('random, damaged, repeated, foreign and unsigned frames and pieces under load change nothing', async () => {
  const before = await leaderAndTerm();
  const load = startLoad(client);
  await load.more(100);
  // Larger than the server's max_payload: real pieces travel between the forged ones.
  const big = Buffer.alloc(900_000, 'x');
  const bigPut = async (number: number): Promise<unknown> =>
    client.kv
      .txn()
      .then(...[0, 1, 2].map((part) => op.put(`big/${number}/${part}`, big)))
      .commit();
  for (let round = 0; round < 4; round++) {
    const seen = captured.splice(0);
    const putting = round % 2 === 0 ? bigPut(round) : Promise.resolve();
    await send([...rubbish(), ...forgeries(randomBytes(32)), ...forgeries(null), ...floodOfPieces()]);
    await send([...seen, ...seen.map(damaged)]);
    await Promise.all([load.more(20), putting]);
  }
  await load.stop();
  assert.deepEqual(load.failures, []);
  await assertKept(client, load);
  await assertSameState(client, cluster.names);
  assert.deepEqual(await leaderAndTerm(), before);
});

test('the log reports it, and is not flooded', () => {
  for (const name of cluster.names) {
    const reported = cluster.output(name).match(/"msg":"peer message dropped"/g) ?? [];
    assert.ok(reported.length > 0, `${name} tells nothing`);
    // Several reasons, each logged at once and then now and then: thousands of frames, tens of lines.
    assert.ok(reported.length < 100, `${name} tells ${reported.length} times`);
    assert.match(cluster.output(name), /"reason":"signature",.*"msg":"peer message dropped"/);
    assert.match(cluster.output(name), /"reason":"signature","unverified_sender":"n\d"/);
  }
});

test('the memory of the members stays small', { skip: !existsSync('/proc/self/status') }, () => {
  for (const name of cluster.names) {
    const status = readFileSync(`/proc/${cluster.pid(name)}/status`, 'utf8');
    const resident_kB = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]);
    assert.ok(resident_kB < 600_000, `${name} has ${resident_kB} kB`);
  }
});

test('frames of an earlier run are dropped, of the sender and of the receiver', async () => {
  const load = startLoad(client, 2);
  captured.length = 0;
  await load.more(50);
  const earlier = captured.splice(0);
  await cluster.kill('n3', 'SIGTERM');
  await cluster.start('n3');
  await client.kv.get('x', { member: 'n3' });
  await load.more(50);
  const [before, messages] = [await leaderAndTerm(), /"reason":"epoch"/];
  await send(earlier);
  // To the leader at that time, or from it to all.
  await cluster.untilOutput(() => ['n1', 'n2'].some((name) => messages.test(cluster.output(name))));
  await load.more(50);
  await load.stop();
  assert.deepEqual(load.failures, []);
  await assertKept(client, load);
  await assertSameState(client, cluster.names);
  assert.deepEqual(await leaderAndTerm(), before);
});

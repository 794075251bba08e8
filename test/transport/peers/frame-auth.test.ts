/** Peer frames: any damage gets a frame dropped, and pieces are reassembled exactly or not at all. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ClusterId,
  type Epoch,
  index,
  memberId,
  type PeerMessage,
  type ReadId,
  term,
  type Round,
} from '../../../common/raft-types.js';
import { createFrameAuth, setMembership, openFrame } from '../../../transport/peers/frame-auth.js';
import { sealBootstrap, sealMessages, sealPull } from './sealing.js';
import { createFrameAssembler, createFramePacker } from '../../../transport/peers/pieces.js';
import { addPiece, cutIntoPieces } from '../../../transport/wire/pieces.js';

const alice = { id: memberId(1n), name: 'alice' };
const bob = { id: memberId(2n), name: 'bob' };

function gateOf(member: typeof alice, key: Uint8Array | null, epoch = 1) {
  const gate = createFrameAuth({ member, cluster_name: 'c', epoch: epoch as Epoch }, key);
  setMembership(gate, 5n as ClusterId, { voters: [alice], learners: [bob] });
  return gate;
}

function packerOf(stream: bigint, key: Uint8Array | null = null, epoch = 1) {
  const pack = createFramePacker(memberId(stream), epoch as Epoch, key);
  return (frame: Uint8Array, max_payload: number) => pack(Uint8Array.from([1, ...frame]), max_payload);
}

const message: PeerMessage = {
  type: 'heartbeat',
  from: alice.id,
  term: term(2),
  leaderCommit: index(1),
  round: 1 as Round,
};

test('[safety] one changed, missing or added byte keeps a signed frame out and leaves no trace', () => {
  const key = new Uint8Array(32).fill(1);
  const frame = sealMessages(gateOf(alice, key, 7), bob.id, [message]);
  const gate = gateOf(bob, key);
  for (let at = 0; at < frame.length; at++) {
    for (const flip of [1, 0x80, 0xff]) {
      const changed = frame.slice();
      changed[at] = (changed[at] as number) ^ flip;
      assert.equal(openFrame(gate, changed).kind, 'dropped', `byte ${at}`);
    }
    assert.equal(openFrame(gate, frame.slice(0, at)).kind, 'dropped');
  }
  assert.equal(openFrame(gate, Uint8Array.of(...frame, 0)).kind, 'dropped');
  assert.equal(gate.epochs.size, 0);
  assert.deepEqual(openFrame(gate, frame), { kind: 'messages', messages: [message], dropped: 0 });
  assert.deepEqual([...gate.epochs], [[alice.id, 7]]);
});

test('without a key, damage is found or gives a whole message, and never an exception', () => {
  const frame = sealMessages(gateOf(alice, null), bob.id, [
    message,
    { type: 'timeoutNow', from: alice.id, term: term(2) },
  ]);
  for (let at = 0; at < frame.length; at++) {
    for (let flip = 1; flip < 256; flip += 5) {
      const changed = frame.slice();
      changed[at] = (changed[at] as number) ^ flip;
      assert.ok(['dropped', 'messages'].includes(openFrame(gateOf(bob, null), changed).kind));
    }
  }
});

test('[safety] what comes in the own name is not accepted: another process sends it', () => {
  const frame = sealMessages(gateOf(bob, null), bob.id, [{ ...message, from: bob.id }]);
  const opened = openFrame(gateOf(bob, null), frame);
  assert.ok(opened.kind === 'dropped' && opened.reason === 'not for me');
});

test('[safety] a frame for another identity, or from a cluster of another name, is dropped', () => {
  const sender = gateOf(alice, null);
  // A member with an emptied directory keeps its name, but not its id.
  const successor = gateOf({ ...bob, id: memberId(3n) }, null);
  const frame = sealMessages(sender, bob.id, [message]);
  assert.deepEqual(openFrame(successor, frame), { kind: 'dropped', reason: 'not for me', from: 'alice' });
  const renamed = createFrameAuth({ member: bob, cluster_name: 'other', epoch: 1 as Epoch }, null);
  setMembership(renamed, 5n as ClusterId, { voters: [alice], learners: [bob] });
  assert.deepEqual(openFrame(renamed, frame), { kind: 'dropped', reason: 'foreign cluster', from: 'alice' });
});

test("[safety] one message in another member's name drops the whole frame", () => {
  const frame = sealMessages(gateOf(alice, null), bob.id, [message, { ...message, from: memberId(3n) }]);
  assert.deepEqual(openFrame(gateOf(bob, null), frame), { kind: 'dropped', reason: 'not a member' });
});

test('[safety] no kind of response to an earlier run of the receiver counts, but requests do', () => {
  const head = { from: alice.id, term: term(2) };
  const hint = { index: index(1), term: term(1) };
  const responses: PeerMessage[] = [
    { ...head, type: 'preVoteResponse', campaign: 1, voteGranted: true },
    { ...head, type: 'requestVoteResponse', campaign: 1, voteGranted: true },
    { ...head, type: 'appendEntriesResponse', matchIndex: index(1) },
    { ...head, type: 'appendEntriesRejection', prevLogIndex: index(2), hint, needsSnapshot: false },
    { ...head, type: 'heartbeatResponse', round: 1 as Round },
    { ...head, type: 'readIndexResponse', id: 1 as ReadId, index: index(1) },
    { ...head, type: 'installSnapshotRejection', index: index(1), reason: 'late' },
  ];
  const sender = gateOf(alice, null);
  openFrame(sender, sealMessages(gateOf(bob, null, 1), alice.id, []));
  const frame = sealMessages(sender, bob.id, [...responses, message]);
  const openedIn = (epoch: number) => openFrame(gateOf(bob, null, epoch), frame);
  assert.deepEqual(openedIn(1), { kind: 'messages', messages: [...responses, message], dropped: 0 });
  assert.deepEqual(openedIn(2), { kind: 'messages', messages: [message], dropped: responses.length });
});

test("[safety] a frame names its kind, the receiver's latest epoch and the current cluster", () => {
  const [sender, receiver] = [gateOf(alice, null), gateOf(bob, null, 2)];
  const answer: PeerMessage = { type: 'heartbeatResponse', from: alice.id, term: term(2), round: 1 as Round };
  const send = () => openFrame(receiver, sealMessages(sender, bob.id, [answer]));
  assert.deepEqual(send(), { kind: 'messages', messages: [], dropped: 1 });
  openFrame(sender, sealMessages(receiver, alice.id, []));
  assert.deepEqual(send(), { kind: 'messages', messages: [answer], dropped: 0 });
  assert.equal(openFrame(receiver, sealPull(sender, bob.id, { question: 1, id: 'a', number: 0 })).kind, 'pull');
  assert.equal(send().kind, 'messages');
  setMembership(sender, 6n as ClusterId, { voters: [alice], learners: [bob] });
  assert.deepEqual(send(), { kind: 'dropped', reason: 'foreign cluster', from: 'alice' });
});

test('a member that is not in the cluster yet is answered by name, if it is a name', () => {
  const asked = { type: 'birth.asked', round: 1, members: ['alice', 'bob'] } as const;
  const openedFrom = (name: string) =>
    openFrame(gateOf(bob, null), sealBootstrap(gateOf({ ...alice, name }, null), 'bob', asked));
  assert.equal(openedFrom('alice').kind, 'birth');
  for (const name of ['', 'a~b', '*', 'a b', 'x 0\r\n\r\nPUB c.events.k 0', 'a'.repeat(254)]) {
    assert.equal(openedFrom(name).kind, 'dropped', JSON.stringify(name));
  }
});

test('[safety] the sole member of a cluster accepts no other sender', () => {
  const gate = gateOf(bob, null);
  const frame = sealMessages(gateOf(alice, null), bob.id, [message]);
  assert.equal(openFrame(gate, frame).kind, 'messages');
  setMembership(gate, 5n as ClusterId, { voters: [bob], learners: [] });
  assert.deepEqual(openFrame(gate, frame), { kind: 'dropped', reason: 'not a member', from: 'alice' });
});

test('[safety] of two processes with one identity only the later epoch is accepted, and the other learns of it', () => {
  const key = new Uint8Array(32).fill(1);
  const [receiver, earlier, later] = [gateOf(alice, key), gateOf(bob, key, 7), gateOf(bob, key, 8)];
  const members = { voters: [alice, bob], learners: [] };
  for (const gate of [receiver, earlier, later]) setMembership(gate, 5n as ClusterId, members);
  const asked: PeerMessage = { type: 'timeoutNow', from: bob.id, term: term(2) };
  const send = (gate: typeof earlier) => openFrame(receiver, sealMessages(gate, alice.id, [asked]));
  assert.equal(send(earlier).kind, 'messages');
  assert.equal(send(later).kind, 'messages');
  assert.deepEqual(send(earlier), { kind: 'dropped', reason: 'epoch', from: 'bob' });
  const frame = sealMessages(receiver, bob.id, [message]);
  assert.deepEqual(openFrame(earlier, frame), { kind: 'dropped', reason: 'superseded', from: 'alice' });
  assert.equal(openFrame(later, frame).kind, 'messages');
  const forged = sealMessages({ ...receiver, key: null }, bob.id, [message]);
  assert.equal(openFrame(earlier, forged).kind, 'dropped');
  assert.notDeepEqual(openFrame(earlier, forged), { kind: 'dropped', reason: 'superseded', from: 'alice' });
});

test('pieces: every size comes together again; lost, repeated, swapped or damaged ones never give a frame', () => {
  for (const size of [0, 1, 99, 100, 101, 1_000]) {
    const frame = Uint8Array.from({ length: size }, (_, i) => i);
    const assembler = createFrameAssembler(10_000, 3, null);
    const frames = packerOf(9n)(frame, 100).map((each) => assembler.add(each));
    assert.deepEqual(frames.at(-1), { frame });
    assert.ok(frames.slice(0, -1).every((each) => each === undefined));
  }
  const frame = new Uint8Array(1_000).fill(3);
  const pieces = packerOf(9n)(frame, 300);
  assert.ok(pieces.every((piece) => piece.length <= 300));
  const damaged = pieces.map((piece) => piece.slice());
  (damaged[1] as Uint8Array)[50] = 99;
  const [one, two, three, four] = pieces as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  for (const wrong of [
    [one, three, four],
    [one, one, three, four],
    [one, three, two, four],
    [two, three, four],
    damaged,
  ]) {
    const assembler = createFrameAssembler(10_000, 3, null);
    const results = wrong.map((piece) => assembler.add(piece));
    assert.ok(results.every((each) => each === undefined || 'dropped' in each));
    assert.ok(results.some((each) => each !== undefined));
    // What follows is not spoiled by it.
    assert.deepEqual(pieces.map((piece) => assembler.add(piece)).at(-1), { frame });
  }
});

test('pieces: what is held is bounded, in bytes for a sender and in senders', () => {
  const small = createFrameAssembler(500, 2, null);
  assert.ok(
    packerOf(9n)(new Uint8Array(1_000), 300)
      .map((piece) => small.add(piece))
      .some((each) => each !== undefined && 'dropped' in each),
  );
  const few = createFrameAssembler(10_000, 2, null);
  const streams = [1n, 2n, 3n].map((stream) => packerOf(stream)(new Uint8Array(400).fill(Number(stream)), 300));
  for (const [first] of streams) few.add(first as Uint8Array);
  const ends = streams.map(([, last]) => few.add(last as Uint8Array));
  assert.deepEqual(
    ends.map((each) => (each === undefined ? 'more' : Object.keys(each)[0])),
    ['dropped', 'frame', 'frame'],
  );
});

test('[safety] with a key, no forged, changed or repeated piece disturbs the frame that is being put together', () => {
  const key = new Uint8Array(32).fill(1);
  const frame = new Uint8Array(1_000).fill(3);
  const pack = packerOf(9n, key, 2);
  const earlier = [packerOf(9n, key, 1)(frame, 300), pack(frame, 300)].flat();
  const pieces = pack(frame, 300);
  assert.ok(pieces.every((piece) => piece.length <= 300));
  const assembler = createFrameAssembler(10_000, 3, key);
  const reasons = new Set<string>();
  const drop = (piece: Uint8Array): void => {
    const result = assembler.add(piece);
    assert.ok(result !== undefined && 'dropped' in result);
    reasons.add(result.dropped);
  };
  for (const piece of earlier) assembler.add(piece);
  for (const [index, piece] of pieces.entries()) {
    for (const forged of [packerOf(9n, null, 9), packerOf(9n, new Uint8Array(32), 9)]) forged(frame, 300).forEach(drop);
    for (let at = 1; at < piece.length; at += 7) drop(piece.map((byte, i) => (i === at ? byte ^ 1 : byte)));
    earlier.forEach(drop);
    pieces.slice(0, index).forEach(drop);
    pieces.slice(index + 1).forEach(drop);
    const result = assembler.add(piece);
    assert.deepEqual(result, index === pieces.length - 1 ? { frame } : undefined);
  }
  pieces.forEach(drop);
  assert.deepEqual([...reasons].sort(), ['pieces', 'signature']);
});

test('pieces: all senders together are bounded, and so is the number of pieces', () => {
  const assembler = createFrameAssembler(1_000, 30, null);
  const streams = Array.from({ length: 20 }, (_, at) => packerOf(BigInt(at + 1))(new Uint8Array(900), 500));
  for (const [first] of streams) assembler.add(first as Uint8Array);
  const ends = streams.map(([, second]) => assembler.add(second as Uint8Array));
  const whole = ends.filter((each) => each !== undefined && 'frame' in each).length;
  assert.ok(whole >= 4 && whole <= 9, `${whole} were kept`);
  const nothing = { number: 1, total: 5, crc: 0, bytes: new Uint8Array(0) };
  assert.equal(addPiece(undefined, nothing, 100).state, 'broken');
  assert.equal(addPiece(undefined, { ...nothing, total: 100_000, bytes: new Uint8Array(1) }, 100).state, 'broken');
});

test('pieces: the checksum is the CRC-32 that every other program has', () => {
  const [piece] = cutIntoPieces(new TextEncoder().encode('123456789'), 100);
  assert.equal(piece?.crc, 0xcbf43926);
  assert.equal(addPiece(undefined, piece, 100).state, 'whole');
});

/** Which membership changes are accepted or rejected, and the two formats of a configuration. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeConfiguration, encodeConfiguration, pack, UnknownVersionError } from '../../common/formats/codec.js';
import type { Fields } from '../../common/decoding/msgpack-decode.js';
import { detailedError, errors, withoutDetail } from '../../common/api/errors.js';
import type { Request } from '../../common/operations/registry.js';
import { index, type Member, memberId } from '../../common/raft-types.js';
import { decide, type Decision } from '../../machines/members/policy.js';
import type { MemberOperation, View } from '../../machines/members/types.js';
import { readRequest } from '../../transport/wire/requests.js';

const id = (n: number) => memberId(BigInt(n));
const ids = (...numbers: number[]) => new Set(numbers.map(id));
const member = (n: number, more: Partial<Member> = {}): Member => ({ id: id(n), name: `n${n}`, ...more });
const voters = (count: number): Member[] => Array.from({ length: count }, (_, n) => member(n + 1));
const of = (count: number, ...learners: Member[]) => ({ configuration: { voters: voters(count), learners } });
const all = ids(1, 2, 3, 4, 5);
const healthy: View = {
  ...of(3),
  ...{ self: id(1), cluster_name: 'c', learners_max: 1, base: index(7), commit: index(9), removed: [] },
  ...{ answered: all, caughtUp: all, capable: all, formatNeeded: 2 },
};

function command(op: MemberOperation, body: Fields, view: Partial<View> = {}): Decision {
  const request = readRequest(op, body) as Request<MemberOperation>;
  return decide({ ...healthy, ...view }, { type: 'command', request, key: 'key', fresh: id(9) });
}
const textOf = (decision: Decision): string =>
  'error' in decision ? withoutDetail(decision.error).message : decision.type;

test("invalid or unsafe membership commands are rejected with etcd's error texts", () => {
  const unstarted = [4, 5, 6].map((n) => member(n, { unstarted: true, auto_promote: true }));
  const cases: [keyof typeof errors, MemberOperation, Fields, Partial<View>?][] = [
    ['MemberBadURLs', 'cluster.add', {}],
    ['MemberBadURLs', 'cluster.add', { peer_urls: ['http://127.0.0.1'] }],
    ['MemberBadURLs', 'cluster.update', { id: 2, peer_urls: ['http://127.0.0.1:2379/path'] }],
    ['PeerURLExist', 'cluster.add', { peer_urls: ['nats:_quorate.c.peer.0000000000000002'] }],
    ['MemberExist', 'cluster.add', { name: 'n2' }],
    ['TooManyLearners', 'cluster.add', { name: 'x', is_learner: true }, of(3, member(4))],
    ['MemberNotEnoughStarted', 'cluster.add', { name: 'x' }, of(3, ...unstarted)],
    ['MemberNotEnoughStarted', 'cluster.remove', { id: 1 }, of(1)],
    ['Unhealthy', 'cluster.add', { name: 'x' }, { answered: ids(1, 2) }],
    ['Unhealthy', 'cluster.remove', { id: 2 }, { answered: ids(1, 2) }],
    ['Unhealthy', 'cluster.remove', { id: 8 }, { answered: ids(1) }],
    ['MemberNotFound', 'cluster.remove', { id: 8 }],
    ['MemberNotLearner', 'cluster.promote', { id: 2 }],
    ['LearnerNotReady', 'cluster.promote', { id: 4 }, { ...of(3, member(4)), caughtUp: ids(1, 2, 3) }],
    ['NotCapable', 'cluster.remove', { id: 2 }, { capable: ids(1, 2) }],
  ];
  for (const [error, op, body, view] of cases) assert.equal(textOf(command(op, body, view)), errors[error].message);
  assert.equal(detailedError('Unhealthy', 'why').message, 'etcdserver: unhealthy cluster; why');
});

test('peer URLs are parsed as in etcd, and stored in a normalised form', () => {
  const kept = ['https://b.example:2380', 'http://C:2380', 'http://[fe80::1%25eth0]:2380', 'unix:///run/peer.sock'];
  const peer_urls = [' https://b.example:2380\t', 'HTTP://C:2380', ...kept.slice(2)];
  for (const decision of [command('cluster.add', { peer_urls }), command('cluster.update', { id: 2, peer_urls })]) {
    assert.ok(decision.type === 'append');
    assert.deepEqual((decision.proposal.change as { member: Member }).member.peer_urls, kept);
  }
  const taken = of(3, member(4, { peer_urls: ['http://a:1'] }));
  assert.equal(textOf(command('cluster.add', { peer_urls: [' HTTP://a:1'] }, taken)), errors.PeerURLExist.message);
});

test('a cluster of one member accepts a second member', () => {
  assert.equal(command('cluster.add', { peer_urls: ['http://127.0.0.1:1234'] }, of(1)).type, 'append');
});

test('a learner can be added while a future voter is still catching up', () => {
  const joining = of(3, member(4, { auto_promote: true }));
  assert.equal(command('cluster.add', { name: 'x', is_learner: true }, joining).type, 'append');
});

test('a leader that is asked to remove itself transfers its leadership first', () => {
  assert.equal(command('cluster.remove', { id: 1 }).type, 'handOver');
});

test('a learner that is being replaced is not promoted', () => {
  const view = of(3, member(4), member(5, { name: 'n4', unstarted: true, replaces: id(4) }));
  assert.match(textOf(command('cluster.promote', { id: 4 }, view)), /0005 is replacing n4/);
});

test('a removal is logged in the old format while a member that stays may not read the new one', () => {
  const view = { ...of(5), answered: ids(1, 2, 3), capable: ids(1, 2, 3) };
  const proposal = { change: { type: 'remove', member: 5n }, base: 7 };
  assert.deepEqual(command('cluster.remove', { id: 5 }, view), { type: 'append', member: 5n, proposal });
  const second = command('cluster.remove', { id: 4 }, { ...view, ...of(4), removed: [id(5)] });
  assert.deepEqual(second.type === 'append' && second.proposal.history?.removed, [5n, 4n]);
});

test('a joining node is matched by its peer URL, and rejected if its log format is too old', () => {
  const peer_urls = ['http://10.0.0.4:2380'];
  const view = { ...healthy, ...of(3, member(4, { name: '', unstarted: true, peer_urls })) };
  const request = { type: 'join.requested', cluster: null, format: 2, volunteers: false, peer_urls } as const;
  const join = (other: object) => decide(view, { type: 'join', node: member(8), request: { ...request, ...other } });
  const claim = join({});
  const claimed = { id: 4n, name: 'n8', peer_urls, directory: 8n };
  assert.deepEqual(claim.type === 'append' && claim.proposal.change, { type: 'update', member: claimed });
  assert.match(textOf(join({ peer_urls: [] })), /n8 has not been added/);
  assert.match(textOf(join({ format: 1 })), /upgrade it/);
});

test('once there are users, a node of format 2 neither joins nor claims an announced member', () => {
  const join = (format: number, formatNeeded: number | null, ...learners: Member[]): string => {
    const request = { type: 'join.requested', cluster: null, format, volunteers: true, peer_urls: [] } as const;
    const view = { ...healthy, ...of(3, ...learners), formatNeeded };
    return textOf(decide(view, { type: 'join', node: member(8), request }));
  };
  const refusal = 'quorate: n8 knows log format 2, and the cluster needs 3: upgrade it';
  assert.deepEqual([join(2, 3), join(2, 3, member(4, { name: 'n8', unstarted: true }))], [refusal, refusal]);
  assert.deepEqual([join(2, 2), join(3, 2), join(3, 3), join(4, null)], Array(4).fill('append'));
  assert.deepEqual([join(2, null), join(3, null)], Array(2).fill(errors.CatchingUp.message));
});

test('format 1 keeps its bytes, format 2 keeps every field, and format 3 is rejected', () => {
  assert.deepEqual(encodeConfiguration(of(1).configuration), pack([[[1n, 'n1']], []]));
  const full = member(4, { peer_urls: ['u'], unstarted: true, directory: id(5), auto_promote: true, replaces: id(1) });
  const history = { removed: [id(6)], requests: [{ request: 'key', member: id(4) }] };
  const configuration = { ...of(3, full).configuration, history };
  assert.deepEqual(decodeConfiguration(encodeConfiguration(configuration)), configuration);
  assert.throws(() => decodeConfiguration(pack([[], [], 3])), UnknownVersionError);
});

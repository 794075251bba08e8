/** A leadership transfer is answered once: when the target leads, or when it is clear that it will not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { limits } from '../../../common/limits.js';
import { type MemberId, memberId, type Role, term } from '../../../common/raft-types.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { LeaseTable } from '../../../store/tables/lease-table.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { statusReport, storeAt, testParts, testPorts } from '../test-ports.js';

const [own, other, third, learner] = [1n, 2n, 3n, 4n].map(memberId) as [MemberId, MemberId, MemberId, MemberId];
const named = (id: MemberId) => ({ id, name: `n${id}` });
const configuration = { voters: [own, other, third].map(named), learners: [named(learner)] };

/** The transfers of a member that leads and serves. */
function leading() {
  const posted: unknown[] = [];
  const answers: string[] = [];
  const raft = { send: (message: unknown) => void posted.push(message) };
  const system: System = { get: (address) => (address === 'raft' ? raft : { send: () => undefined }) };
  const kv = { ...storeAt(7), leases: new LeaseTable() };
  const { transfers, status } = testParts(testPorts({ kv }), system);
  const announce = (role: Role, leader: MemberId | null): void =>
    void status.update(statusReport({ role, term: term(2), leader, configuration }));
  announce('leader', own);
  status.startServing(term(2), 0);
  const submit = (target: MemberId, timeout_ms = 60_000): void => {
    const answer = (given: Answer): void => void answers.push(given.ok ? 'done' : given.error.message);
    const request = { op: 'maintenance.moveleader', body: { target } } as const;
    transfers.add({ request, principal: ANONYMOUS, id: null, timeout_ms, term: null, answer }, 0);
  };
  const tick = (times: number, now_ms = 0): void => {
    for (let n = 0; n < times; n++) transfers.tick(now_ms);
  };
  const receive = (role: Role, leader: MemberId | null): void => {
    announce(role, leader);
    transfers.statusChanged();
  };
  return { transfers, status, posted, answers, submit, tick, receive };
}

const tooLong = 'etcdserver: request timed out, leader transfer took too long';

test('a transfer succeeds when its target leads, and not when the campaign begins', () => {
  const { posted, answers, submit, receive } = leading();
  submit(other);
  assert.deepEqual(posted, [{ type: 'transferLeadership', target: other }]);
  receive('leader', own);
  receive('follower', null);
  assert.deepEqual(answers, []);
  receive('follower', other);
  receive('follower', other);
  assert.deepEqual(answers, ['done']);
});

test('a transfer to the leader succeeds at once, and one to a learner or an unknown member is rejected', () => {
  const { posted, answers, submit } = leading();
  for (const target of [own, learner, memberId(77n), memberId(0n)]) submit(target);
  const refused = 'etcdserver: bad leader transferee';
  assert.deepEqual(answers, ['done', refused, refused, refused]);
  assert.deepEqual(posted, []);
});

test('if a third member wins the election, the transfer fails with "leader changed"', () => {
  const { answers, submit, receive } = leading();
  submit(other);
  receive('follower', third);
  assert.deepEqual(answers, ['etcdserver: leader changed']);
});

test('a transfer times out if this member keeps leading, or if its deadline passes', () => {
  const { answers, submit, tick, receive } = leading();
  submit(other);
  tick(limits.transfer_ticks_max);
  assert.deepEqual(answers, []);
  tick(1);
  assert.deepEqual(answers.splice(0), [tooLong]);
  submit(other, 1_000);
  receive('follower', null);
  tick(100, 999);
  assert.deepEqual(answers, [], 'nobody leads: the target still may');
  tick(1, 1_000);
  assert.deepEqual(answers, [tooLong]);
});

test('a transfer that reaches a leader before it serves begins once it serves', () => {
  const { transfers, status, posted, submit } = leading();
  status.stopServing();
  submit(other);
  assert.deepEqual(posted, []);
  status.startServing(term(2), 0);
  transfers.beginAll();
  assert.deepEqual(posted, [{ type: 'transferLeadership', target: other }]);
});

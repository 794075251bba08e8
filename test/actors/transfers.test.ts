/** A leadership transfer is answered once: when the target leads, or when it is clear that it will not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { System } from '../../actors/shared/messages/dispatch.js';
import { initialState } from '../../actors/requests/status/member-state.js';
import {
  beginTransfers,
  expireTransfers,
  noteLeader,
  openTransfers,
  transferTo,
} from '../../actors/requests/transfers.js';
import { limits } from '../../common/limits.js';
import { index, type MemberId, memberId, type Role, term } from '../../common/raft-types.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { statusReport, storeAt, testPorts, testReads } from './test-ports.js';

const [own, other, third, learner] = [1n, 2n, 3n, 4n].map(memberId) as [MemberId, MemberId, MemberId, MemberId];
const named = (id: MemberId) => ({ id, name: `n${id}` });
const configuration = { voters: [own, other, third].map(named), learners: [named(learner)] };

/** The transfers of a member that leads and serves. */
function leading() {
  const posted: unknown[] = [];
  const answers: string[] = [];
  const memberState = initialState();
  const announce = (role: Role, leader: MemberId | null): void => {
    memberState.role = role;
    memberState.raftStatus = statusReport({ role, term: term(2), leader, configuration });
  };
  announce('leader', own);
  memberState.serving = term(2);
  const reads = testReads(testPorts({ kv: storeAt(7) }), { memberState, applied: index(5) });
  const system: System = { get: () => ({ send: (message) => void posted.push(message) }) };
  const transfers = openTransfers(system, reads);
  const submit = (target: MemberId, timeout_ms = 60_000): void => {
    const answer = (given: Answer): void => void answers.push(given.ok ? 'done' : given.error.message);
    const request = { op: 'maintenance.moveleader', body: { target } } as const;
    transferTo(transfers, { request, principal: ANONYMOUS, id: null, timeout_ms, term: null, answer }, 0);
  };
  const tick = (times: number, now_ms = 0): void => {
    for (let n = 0; n < times; n++) expireTransfers(transfers, now_ms);
  };
  const receive = (role: Role, leader: MemberId | null): void => {
    announce(role, leader);
    noteLeader(transfers);
  };
  return { transfers, memberState, posted, answers, pending: submit, tick, hear: receive };
}

const tooLong = 'etcdserver: request timed out, leader transfer took too long';

test('it is answered when the target leads, and not when its campaign has begun', () => {
  const { posted, answers, pending: submit, hear: receive } = leading();
  submit(other);
  assert.deepEqual(posted, [{ type: 'transferLeadership', target: other }]);
  receive('leader', own);
  receive('follower', null);
  assert.deepEqual(answers, []);
  receive('follower', other);
  receive('follower', other);
  assert.deepEqual(answers, ['done']);
});

test('one that leads already is no work; a learner and a stranger are refused', () => {
  const { posted, answers, pending: submit } = leading();
  for (const target of [own, learner, memberId(77n), memberId(0n)]) submit(target);
  const refused = 'etcdserver: bad leader transferee';
  assert.deepEqual(answers, ['done', refused, refused, refused]);
  assert.deepEqual(posted, []);
});

test('where a third member leads in the end, the client may ask that one', () => {
  const { answers, pending: submit, hear: receive } = leading();
  submit(other);
  receive('follower', third);
  assert.deepEqual(answers, ['etcdserver: leader changed']);
});

test('it has failed when this member leads on, or when nobody waits any more', () => {
  const { answers, pending: submit, tick, hear: receive } = leading();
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

test('what is asked of a leader that settles begins when it serves', () => {
  const { transfers, memberState, posted, pending: submit } = leading();
  memberState.serving = null;
  submit(other);
  assert.deepEqual(posted, []);
  memberState.serving = term(2);
  beginTransfers(transfers);
  assert.deepEqual(posted, [{ type: 'transferLeadership', target: other }]);
});

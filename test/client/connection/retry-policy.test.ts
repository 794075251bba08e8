/** What each failure of an attempt means for a call. retry.test.ts shows the decisions at work in a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TO_LEADER } from '../../../client/connection/destination.js';
import { decide, type Facts, type Failure } from '../../../client/connection/retry-policy.js';
import { type ErrorName, errorOf, errors, QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { LinkError } from '../../../transport/ports/link.js';

const rejected = (name: ErrorName, maybe_applied = false): Failure => ({
  type: 'rejected',
  error: new QuorateError(errorOf(name).code, errorOf(name).message, maybe_applied),
});
const ended = (reason: LinkError['reason']): Failure => ({ type: 'ended', error: new LinkError(reason, reason) });

/** The first attempt of a write at the leader, unless the arguments say otherwise. */
const factsOf = (facts: Partial<Facts> = {}, call: Partial<Facts['call']> = {}): Facts => ({
  call: {
    request: { op: 'lease.revoke', body: { id: 1n } },
    write: true,
    principal: ANONYMOUS,
    untilOutcome: false,
    hasNearIndex: false,
    possibleDeliveries: 1,
    ...call,
  },
  destination: TO_LEADER,
  member: undefined,
  isViaReplica: false,
  isNewest: true,
  mayLogIn: false,
  role: undefined,
  spareMember: undefined,
  ...facts,
});

function summary(failure: Failure, facts: Facts): string {
  const { step } = decide(failure, facts);
  if (step.type === 'fail') return step.error.maybe_applied ? 'fail in doubt' : 'fail';
  return step.type === 'wait' ? 'wait' : `${step.to.type} after ${step.after}`;
}

const REASONS = ['noResponders', 'timeout', 'disconnected', 'tooLarge', 'closed', 'refused', 'denied'] as const;
const FAILURES: readonly Failure[] = [
  ...(Object.keys(errors) as ErrorName[]).flatMap((name) => [rejected(name), rejected(name, true)]),
  ...REASONS.map(ended),
  { type: 'ended', error: undefined },
  { type: 'overdue' },
  { type: 'lost' },
];

test('[safety] only "no responders" and an unsent message rule out a delivery to the leader', () => {
  const undelivered = FAILURES.filter((failure) => decide(failure, factsOf()).isUndelivered);
  assert.deepEqual(undelivered, [ended('noResponders'), ended('tooLarge')]);
});

test('[safety] no failure of an earlier attempt resends a call, or gives it a new log index', () => {
  const facts = factsOf({ isNewest: false, mayLogIn: true, isViaReplica: true }, { hasNearIndex: true });
  for (const failure of FAILURES) assert.notEqual(decide(failure, facts).step.type, 'resend');
});

test('[safety] a write gets a new log index only if its one delivery was rejected as expired', () => {
  const expired = rejected('RequestExpired');
  assert.equal(summary(expired, factsOf({}, { hasNearIndex: true })), 'leader after newIndex');
  assert.equal(summary(expired, factsOf({}, { hasNearIndex: true, possibleDeliveries: 2 })), 'fail in doubt');
  assert.equal(summary(expired, factsOf()), 'fail in doubt');
});

test('[safety] a replica without a leader fails a write, which is in doubt if any attempt was passed on', () => {
  const viaReplica = { isViaReplica: true };
  assert.equal(summary(rejected('NoLeader'), factsOf(viaReplica)), 'fail');
  assert.equal(summary(rejected('NoLeader', true), factsOf(viaReplica)), 'fail in doubt');
  assert.equal(summary(rejected('NoLeader'), factsOf(viaReplica, { possibleDeliveries: 2 })), 'fail in doubt');
  assert.equal(summary(rejected('NoLeader'), factsOf(viaReplica, { untilOutcome: true })), 'fail');
  assert.equal(
    summary(rejected('NoLeader', true), factsOf(viaReplica, { untilOutcome: true })),
    'leader after backoff',
  );
});

test('a rejected token causes a login while one may help', () => {
  assert.equal(summary(rejected('InvalidAuthToken'), factsOf({ mayLogIn: true })), 'leader after login');
  assert.equal(summary(rejected('InvalidAuthToken'), factsOf()), 'fail');
  assert.equal(summary(rejected('InvalidAuthToken'), factsOf({}, { possibleDeliveries: 2 })), 'fail in doubt');
});

test('[safety] a rejected token leaves a write in doubt if the member says that it may have been applied', () => {
  const facts = factsOf({ mayLogIn: true });
  assert.equal(decide(rejected('InvalidAuthToken'), facts).isUndelivered, true);
  assert.equal(decide(rejected('InvalidAuthToken', true), facts).isUndelivered, false);
});

test('the leader takes over a read from a near member that fails', () => {
  const near = factsOf({ destination: { type: 'near', member: 'n2' }, member: 'n2' }, { write: false });
  for (const failure of [rejected('NotSupportedForLearner'), ended('denied'), ended('noResponders')]) {
    assert.equal(summary(failure, near), 'leader after backoff');
  }
  assert.equal(summary({ type: 'lost' }, near), 'leader after nothing');
});

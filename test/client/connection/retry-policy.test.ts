/** What each failure of an attempt means for a call. retry.test.ts shows the decisions at work in a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Call } from '../../../client/connection/call.js';
import { TO_LEADER, unbatchedDestination } from '../../../client/connection/destination.js';
import { deadlineError, decide, type Facts, type Failure } from '../../../client/connection/retry-policy.js';
import { type ErrorName, errorOf, errors, QuorateError, silentMember } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { LinkError, WithdrawnError } from '../../../transport/ports/link.js';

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
  return step.type === 'resend' ? `${step.to.type} after ${step.after}` : step.type;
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
  assert.equal(decide(expired, factsOf({}, { hasNearIndex: true })).isUndelivered, true);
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

const withdrawn: Failure = { type: 'ended', error: new WithdrawnError('withdrawn') };
const overRate: Failure = {
  type: 'rejected',
  error: new QuorateError('ResourceExhausted', `${errors.RequestTooManyRequests.message}; the rule allows 5 a second`),
};
const READ = { request: { op: 'kv.range', body: {} } as Facts['call']['request'], write: false };
const TIMELINE = { request: { op: 'kv.timeline', body: {} } as Facts['call']['request'], write: false };
const add = (op: string, name: string) => ({ request: { op, body: { name } } as Facts['call']['request'] });
const AT_N2 = { type: 'member', member: 'n2', endpoint: 'batch' } as const;
const NEAR = { destination: { type: 'near', member: 'n2' } } as const;

const decisions: readonly (readonly [string, Failure, Facts, string])[] = [
  ['an overdue response', { type: 'overdue' }, factsOf(), 'leader after backoff'],
  ['a response without this call', { type: 'ended', error: undefined }, factsOf(), 'leader after backoff'],
  ['a timeout of the link', ended('timeout'), factsOf(), 'leader after backoff'],
  ['a lost connection', ended('disconnected'), factsOf(), 'leader after reconnect'],
  ['a member that does not lead', rejected('NotLeader'), factsOf(), 'leader after backoff'],
  ['a member without a leader', rejected('NoLeader'), factsOf(), 'leader after backoff'],
  ['another outage at a replica', rejected('NotLeader'), factsOf({ isViaReplica: true }), 'leader after backoff'],
  ['a late loss', { type: 'lost' }, factsOf({ isNewest: false }), 'wait'],
  ['a late error of a replica', rejected('NoLeader'), factsOf({ isViaReplica: true, isNewest: false }), 'wait'],
  ['an outcome', rejected('LeaseNotFound'), factsOf({ spareMember: 'n3' }, { hasNearIndex: true }), 'fail'],
  ['an outcome at a near member', rejected('LeaseNotFound'), factsOf(NEAR, READ), 'fail'],
  ['a full store', rejected('NoSpace'), factsOf(), 'fail'],
  ['a near member without memory', rejected('NoSpace'), factsOf(NEAR, READ), 'leader after backoff'],
  ['a rate limit', overRate, factsOf(NEAR, READ), 'fail'],
  ['a rate limit beside a spare member', overRate, factsOf({ spareMember: 'n3' }, READ), 'anyMember after nothing'],
  ['a user without a name', rejected('UserEmpty'), factsOf({ mayLogIn: true }, add('auth.useradd', '')), 'fail'],
  [
    'a missing token',
    rejected('UserEmpty'),
    factsOf({ mayLogIn: true }, add('auth.useradd', 'anna')),
    'leader after login',
  ],
  [
    'a missing token for a role',
    rejected('UserEmpty'),
    factsOf({ mayLogIn: true }, add('auth.roleadd', '')),
    'leader after login',
  ],
  ['a message that must be split', ended('tooLarge'), factsOf(), 'leader after backoff'],
  ['no responders to an optional call', ended('noResponders'), factsOf({ role: 'optional' }), 'fail'],
  ['no responders to a read', ended('noResponders'), factsOf({}, READ), 'leader after backoff'],
  ['no responders to a check of history', ended('noResponders'), factsOf({}, TIMELINE), 'anyMember after backoff'],
  ['a denied batch', ended('denied'), factsOf({}, READ), 'single after backoff'],
  ['a denied batch at a chosen member', ended('denied'), factsOf({ member: 'n2' }, READ), 'leader after backoff'],
  ['a denied read of the log index', ended('denied'), factsOf({ role: 'indexRead' }, READ), 'fail'],
  ['a denied write', ended('denied'), factsOf(), 'fail in doubt'],
  ['a withdrawn permission', withdrawn, factsOf(), 'leader after backoff'],
  ['a withdrawn permission for an optional call', withdrawn, factsOf({ role: 'optional' }), 'fail in doubt'],
];

test('each other failure has its decision', () => {
  for (const [name, failure, facts, expected] of decisions) assert.equal(summary(failure, facts), expected, name);
});

test('[safety] at its deadline, a write is in doubt exactly if an attempt may have been delivered', () => {
  const errorAt = (call: Partial<Call>, facts: Partial<Parameters<typeof deadlineError>[1]> = {}) => {
    const sent = { write: true, sends: 2, possibleDeliveries: 0, destination: TO_LEADER, ...call } as Call;
    return deadlineError(sent, { isConnected: true, isUnserved: false, cause: undefined, ...facts });
  };
  const unserved = { isUnserved: true };
  const foreign = { cause: errorOf('ClusterIDMismatch') };
  for (const facts of [{}, unserved, foreign, { isConnected: false }]) {
    for (const possibleDeliveries of [0, 1, 2]) {
      assert.equal(errorAt({ possibleDeliveries }, facts).maybe_applied, possibleDeliveries > 0);
    }
  }
  const read = { write: false, possibleDeliveries: 1 };
  const texts = [
    [errorAt({}), errors.Timeout],
    [errorAt({}, foreign), errors.ClusterIDMismatch],
    [errorAt({}, { isConnected: false }), errors.TimeoutDueToConnectionLost],
    [errorAt({}, unserved), errors.NoLeader],
    [errorAt({ destination: AT_N2 }, unserved), silentMember('n2')],
    [errorAt({ destination: unbatchedDestination('kv.range', AT_N2) }, unserved), silentMember('n2')],
    [errorAt(NEAR, unserved), errors.NoLeader],
    [errorAt(read, unserved), errors.NoLeader],
    [errorAt(read, { isConnected: false }), errors.Timeout],
    [errorAt({ ...read, sends: 1 }, unserved), errors.Timeout],
    [errorAt({ ...read, possibleDeliveries: 2 }, unserved), errors.Timeout],
  ] as const;
  for (const [at, [error, expected]] of texts.entries()) assert.equal(error.message, expected.message, `case ${at}`);
});

/** The doctor recognises a log line by its code, and by its text only if the member's version logs no codes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LogCode, type Topic, topicOf } from '../../common/log-codes.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { hasCode } from '../../doctor/rules/logged.js';
import { examined } from './examined.js';

const line = (code: string, text: string, details = '') => ({
  age_ms: 5_000,
  code,
  member: '',
  text,
  details,
  advice: '',
});

/** As 0.2.0 and 0.3.0 log them. */
const released: readonly (readonly [LogCode, text: string, details?: string])[] = [
  ['waiting-for-nats', 'waiting for a NATS server'],
  ['waiting-for-members', 'waiting for all first members before the cluster is born'],
  ['waiting-for-peer-key', 'waiting for the peer key'],
  ['waiting-to-join', 'waiting to join the cluster', 'reason: n4 is not announced'],
  [
    'name-taken',
    'waiting to join the cluster',
    'reason: quorate: the name n3 belongs to member 03: choose another --name',
  ],
  ['name-claimed', 'n3 may not join: quorate: the name n3 belongs to member 03: choose another --name'],
  ['name-claimed', 'a process with an empty data directory asks to be n3; it has the identity 09'],
  ['cluster-exists', 'n1 is in a cluster already, and this data directory of n3 is new'],
  ['restored-beside-cluster', 'n1 is in a cluster already, and a restored directory joins none'],
  ['restored-states-differ', 'n1 has an empty data directory, …: all listed members must restore the same file'],
  ['member-lists-differ', 'n1 lists the members n1,n3, this node lists n1,n2,n3: all must list the same'],
  ['duplicate-name', 'two data directories answer to the name n1: each member needs a name of its own'],
  ['leader-lost', 'no leader is heard'],
  ['member-silent', 'a member is silent'],
  ['peer-unreachable', 'a peer cannot be reached'],
  ['peer-refused', 'a peer has drawn another key'],
  ['peer-refused', 'a peer has another key, or a certificate that is not accepted'],
  ['peer-refused', 'the TLS handshake with a peer failed'],
  ['nats-refused', 'NATS refuses'],
  ['nats-slow-consumer', 'NATS has dropped a slow connection'],
  ['nats-unreachable', 'NATS is unreachable'],
  ['disk-slow', 'the disk is slow'],
  ['quota-full', 'the quota is full: puts are refused'],
];

test('a log line is recognised by its released text only if it has no code', () => {
  for (const [code, text, details] of released) {
    assert.ok(hasCode(line('', text, details), code), text);
    assert.ok(!hasCode(line('other', text, details), code), text);
  }
});

test('a log line leads to the same finding whether it has a code or a released text', () => {
  const kindsFor = (warning: ReturnType<typeof line>): string[] => {
    const missing = { down: ['n3'], peers: { n3: { silent_ms: 9_000 } }, top: { disconnected: ['n3'] } };
    return diagnose(examined({ ...missing, reports: { n1: { warnings: [warning] } } })).findings.map(
      ({ kind }) => kind,
    );
  };
  for (const [code, text] of released) {
    const kind = { 'name-claimed': ['emptied-member'], 'peer-refused': ['refused-peer'] }[code as string] ?? [];
    assert.deepEqual(kindsFor(line('', text)), [...kind, 'silent-member'], text);
    assert.deepEqual(kindsFor({ ...line(code, 'any text'), member: 'n3' }), [...kind, 'silent-member'], code);
  }
  assert.deepEqual(kindsFor({ ...line('name-claimed', 'any text'), member: 'n2' }), ['silent-member']);
});

test('a warning about a temporary problem is hidden once the cluster serves again', () => {
  const warnings = [line('leader-lost', 'new'), line('', 'no leader is heard'), line('other', 'NATS server exited')];
  const { logged } = diagnose(examined({ reports: { n1: { warnings } } }));
  assert.deepEqual(logged, ['n1 logged 5 s ago: NATS server exited']);
});

/** As 0.9.0 and 0.10.0 log them. */
const withoutFields: readonly (readonly [code: string, text: string, Topic])[] = [
  ['recovered', 'member is reachable again', 'member-silent'],
  ['recovered', 'NATS is reachable again', 'nats-unreachable'],
  ['recovered', 'NATS connection recovered', 'link-recovered'],
  ['recovered', 'the disk is fast again', 'disk-slow'],
  ['recovered', 'this member has caught up: accepting watchers again', 'member-behind'],
  ['recovered', 'no other member is making progress: accepting watchers again', 'member-behind'],
  ['recovered', 'no longer overloaded', 'overloaded'],
  ['recovered', 'requests no longer expire in the request queue', 'requests-expiring'],
  ['recovered', 'the quota is no longer full', 'quota-full'],
  ['recovered', 'memory is no longer full', 'memory-full'],
  ['recovered', 'memory is no longer nearly full', 'recovered'],
  ['catching-up', 'catching up', 'catching-up'],
  ['catching-up', 'catching up with the leader', 'fetching-entries'],
  ['catching-up', 'fetching a snapshot', 'fetching-snapshot'],
  ['catching-up', 'snapshot received', 'snapshot-received'],
  ['catching-up', 'snapshot offered', 'snapshot-offered'],
  ['leader-elected', 'elected leader', 'leader-elected'],
  ['leader-elected', 'following a leader', 'leader-followed'],
  ['lease-expired', 'lease expired', 'lease-expired'],
  ['lease-expired', 'lease expired, and a lock was lost', 'lock-expired'],
  ['lease-expired', 'lease expired after its first TTL', 'lease-unrenewed'],
  ['slow-request', 'slow request: it read or changed a lot of data', 'expensive-request'],
  ['other', 'NATS server exited; restarting it', 'nats-exited'],
  ['other', 'write rejected: database quota exceeded', 'quota-exceeded'],
];

test("a line's topic comes from its text only if it lacks the fields", () => {
  for (const [code, text, topic] of withoutFields) assert.equal(topicOf({ code, text }), topic, text);
  const fields = { ends: 'quota-full' };
  assert.equal(topicOf({ code: 'recovered', text: 'the disk has room again', fields }), 'quota-full');
});

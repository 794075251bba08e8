/** What other users of NATS do is a warning only while the cluster suffers from it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose, withReleasedFindings } from '../../doctor/rules/diagnose.js';
import { type Changes, examined } from './examined.js';

function kindsOf(changes: Changes) {
  const { findings, notes = [] } = diagnose(examined(changes));
  return { findings: findings.map(({ kind }) => kind), notes: notes.map(({ kind }) => kind) };
}

test('a NATS server before 2.10.26 is a note', () => {
  const at = (version: string) => kindsOf({ top: { nats_versions: [{ server: 'a:4222', version }] } });
  for (const old of ['2.9.10', '2.10.9', '2.10.25']) {
    assert.deepEqual(at(old), { findings: [], notes: ['old-nats-server'] }, old);
  }
  for (const recent of ['2.10.26', '2.11.0-RC.1', '3.0.0', '']) assert.deepEqual(at(recent).notes, [], recent);
});

test('a server that rejects the login is a note', () => {
  assert.deepEqual(kindsOf({ top: { rejecting_servers: ['c:4222'] } }), { findings: [], notes: ['missing-account'] });
});

test('a foreign subscriber is not said to have the passwords, because NATS may deny it the subjects', () => {
  const { notes = [] } = diagnose(examined({ top: { has_foreign_subscriber: true } }));
  assert.match(JSON.stringify(notes), /may receive requests.*is denied these subjects/);
});

test('a logged congestion explains a slow leader only while it is fresh', () => {
  const logged = (age_ms: number) => ({
    n1: { warnings: [{ age_ms, code: 'nats-route-congested', member: '', text: '', details: '', advice: '' }] },
  });
  const top = { is_unfinished: true };
  assert.deepEqual(kindsOf({ reports: logged(2_000) }), { findings: [], notes: ['congested-route'] });
  assert.deepEqual(kindsOf({ reports: logged(2_000), top }), { findings: ['congested-route'], notes: [] });
  const absent = kindsOf({ reports: logged(2_000), top, down: ['n3'], peers: { n3: { silent_ms: 9_000 } } });
  assert.doesNotMatch(JSON.stringify(absent), /congested-route/);
  assert.deepEqual(kindsOf({ reports: logged(60_000), top }).findings, ['busy-client']);
});

test('the note that was released as a warning stays in the findings for scripts, and the cluster stays healthy', () => {
  const logins = [{ member: 'n2', server: '', outcome: 'wrong files', reason: 'ENOENT' }] as const;
  const top = { logins, rejecting_servers: ['c:4222'] };
  const { health, findings, notes = [] } = withReleasedFindings(diagnose(examined({ top })));
  assert.equal(health, 'healthy');
  assert.deepEqual(
    [findings, notes].map((list) => list.map(({ severity, kind }) => `${severity} ${kind}`)),
    [['warning cannot-reconnect'], ['note missing-account']],
  );
});

test('the remedy for a late account is a restart of the server, because nodes that share one hold its subjects', () => {
  const { notes = [] } = diagnose(examined({ top: { rejecting_servers: ['c:4222'] } }));
  assert.match(notes[0]?.remedy.at(-1) ?? '', /restart that server/);
});

test('each problem with the files of a login is a line of evidence', () => {
  const problems = ['--cacert: ENOENT', '--cacert has changed since the start'];
  const logins = [{ member: 'n2', server: '', outcome: 'wrong files', reason: problems.join('\n') }] as const;
  assert.deepEqual(diagnose(examined({ top: { logins } })).findings[0]?.evidence, problems);
});

/** The doctor distinguishes a distant NATS server from a slow network, and both from normal distance or load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { type Changes, examined } from './examined.js';

const at = (round_trip_ms: number) => ({ nats_server: { address: 'west.example:4222', name: 'west', round_trip_ms } });
const apart = (round_trip_ms: number) => ({ n2: { round_trip_ms }, n3: { round_trip_ms } });
const findingsOf = (changes: Changes) => diagnose(examined(changes)).findings;
const found = (changes: Changes): string[] =>
  findingsOf(changes).map(({ kind, members }) => `${kind} ${members.join()}`);
const stepsOf = (changes: Changes): string =>
  findingsOf(changes)
    .flatMap(({ remedy }) => remedy)
    .join(' ');

test('slow round trips are blamed on distant NATS servers, without advice on the election timeout', () => {
  for (const link_ms of [40, 150]) {
    const changes = { statuses: { n1: at(link_ms), n2: at(link_ms), n3: at(link_ms) }, peers: apart(3 * link_ms) };
    assert.deepEqual(found(changes), ['far-nats-server n1', 'far-nats-server n2', 'far-nats-server n3']);
    assert.doesNotMatch(stepsOf(changes), /election-timeout/);
  }
});

test('a leader with a distant NATS server is reported as that, not as a slow link', () => {
  assert.deepEqual(found({ statuses: { n1: at(150) }, peers: apart(300) }), ['far-nats-server n1']);
});

test('a slow network between nearby NATS servers is reported as a slow link', () => {
  const changes = { peers: { n2: { round_trip_ms: 300 } } };
  assert.deepEqual(found(changes), ['slow-link n2']);
  assert.match(stepsOf(changes), /between the NATS servers.*--election-timeout/);
});

test('a distant NATS server and a slow link are both reported', () => {
  const changes = { statuses: { n2: at(20) }, peers: { n2: { round_trip_ms: 500 } } };
  assert.deepEqual(found(changes), ['far-nats-server n2', 'slow-link n2']);
});

test('a member with a slow link and an unknown NATS server is told to check that server first', () => {
  const changes = { statuses: { n2: { nats_server: null } }, peers: { n2: { round_trip_ms: 300 } } };
  assert.deepEqual(found(changes), ['slow-link n2']);
  assert.match(stepsOf(changes), /^Check that n2 uses a NATS server at its site(?!.*election-timeout)/);
});

const harmless: Readonly<Record<string, Changes>> = {
  'a server in the next zone': { statuses: { n2: at(2) }, peers: apart(4) },
  'regions with a server each': { peers: apart(80) },
  'distant members with a suitably long election timeout': {
    peers: apart(200),
    reports: { n1: { election_timeout_ms: 2_500 } },
  },
  'a busy member': { statuses: { n2: at(30) }, vitals: { n2: { event_loop_delay_p99_ms: 45 } } },
  'a busy built-in NATS server': { statuses: { n2: { ...at(30), own_nats: true } } },
};

for (const [what, changes] of Object.entries(harmless)) {
  test(`no finding for ${what}`, () => assert.deepEqual(found(changes), []));
}

test('the facts list each known NATS server and round trip', () => {
  const n1 = { ...at(0.24), peers: [{ id: 2n, name: 'n2', round_trip_ms: 40.2 }] };
  const { facts } = diagnose(examined({ statuses: { n1, n2: at(0), n3: { nats_server: null } } }));
  assert.deepEqual(
    facts.filter((fact) => /^n\d /.test(fact)),
    [
      'n1 uses the NATS server west (west.example:4222), 0.2 ms away',
      'n2 uses the NATS server west (west.example:4222), and is 40 ms from the leader',
    ],
  );
});

/** The doctor names the clients that slow the cluster down or fill it, and reports on the limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { type Changes, examined } from './examined.js';
import { limited, topOf } from './loads.js';

const MiB = 1024 * 1024;
const verdictOf = (changes: Changes): string => diagnose(examined(changes)).verdict;
const kindsOf = (changes: Changes): string[] => diagnose(examined(changes)).findings.map(({ kind }) => kind);
const shop = { name: 'shop', user: 'blue', prefix: Buffer.from('/blue/'), reads: 40, writes: 20 };
const late = { n1: { event_loop_delay_p50_ms: 200 } };

for (const flood of [
  { writes: 5_000 },
  { reads: 5, bytes_out: 50 * MiB },
  { watchers: 20_000 },
  { reads: 10, bytes_scanned: 20 * MiB },
]) {
  test(`a client with ${JSON.stringify(flood)} is named before the symptoms`, () => {
    const changes = { top: { top: topOf(shop, flood) }, vitals: late };
    assert.deepEqual(kindsOf(changes), ['busy-client', 'late-event-loop']);
    assert.match(
      verdictOf(changes),
      /client "importer" of user "red" causes 9\d % of the load, mostly under "\/red\/"/,
    );
  });
}

test('load from many processes is blamed on their user, or else on their prefix', () => {
  const fleet = (user: string) => topOf(shop, ...['a', 'b', 'c'].map((name) => ({ name, user, writes: 900 })));
  assert.match(verdictOf({ top: { top: fleet('red'), read_ms: 300 } }), /and user "red" causes/);
  assert.match(verdictOf({ top: { top: fleet(''), read_ms: 300 } }), /the clients of "\/red\/" cause/);
});

test('a light load is not blamed, and a heavy load that causes no delay is only listed as a fact', () => {
  assert.deepEqual(kindsOf({ top: { top: topOf(shop) }, vitals: late }), ['late-event-loop']);
  const { health, facts } = diagnose(examined({ top: { top: topOf({ writes: 5_000 }) } }));
  assert.equal(health, 'healthy');
  assert.match(facts.join(), /the busiest is client "importer"/);
});

test('a slow read is not blamed on the load if distance explains it', () => {
  const statuses = { n1: { peers: [{ id: 2n, name: 'n2', round_trip_ms: 70 }] } };
  const top = topOf({ writes: 5_000 });
  assert.deepEqual(kindsOf({ top: { top, read_ms: 210 }, statuses }), []);
  assert.deepEqual(kindsOf({ top: { top, read_ms: 400 }, statuses }), ['busy-client']);
});

test('a writer is named while it fills the quota, and its prefix once it has stopped', () => {
  const writing = (refusals: number) => ({
    top: { top: topOf(shop, { writes: 10, bytes_in: MiB, refusals }) },
    statuses: { n1: { db_size_in_use: 40 * MiB } },
  });
  assert.match(verdictOf(writing(0)), /may be full in 60 s, mostly because of client "importer"/);
  assert.deepEqual(kindsOf(writing(10)), []);
  const reports = { n1: { prefixes: [{ prefix: Buffer.from('/red/'), bytes: 80 * MiB }] } };
  assert.match(verdictOf({ reports, statuses: { n1: { db_size_in_use: 90 * MiB } } }), /the data is under "\/red\/"/);
});

test('a full quota is blamed only on a client that writes to the largest prefix', () => {
  const reports = { n1: { prefixes: [{ prefix: Buffer.from('/red/'), bytes: 50 * MiB }] } };
  const textOf = (used: number, ...flows: object[]): string =>
    JSON.stringify(
      diagnose(examined({ reports, statuses: { n1: { db_size_in_use: used } }, top: { top: topOf(...flows) } })),
    );
  assert.doesNotMatch(textOf(90 * MiB, shop), /shop/);
  assert.match(textOf(90 * MiB, shop, { writes: 1 }), /still being written by client ..importer/);
  assert.match(textOf(60 * MiB), /healthy.*largest prefixes: ..\/red/);
});

test('a cluster that responds too slowly to be examined is not reported as healthy', () => {
  assert.match(verdictOf({ top: { is_unfinished: true } }), /is up, but .* The leader responds too slowly/);
});

test('a thousand watchers count as a heavy load', () => {
  assert.deepEqual(kindsOf({ top: { top: topOf({ watchers: 1_000 }), read_ms: 300 } }), ['busy-client']);
});

test('a limit is reported once it is 80 % used, and while it rejects requests', () => {
  const at = (use: object): string => verdictOf({ answers: { n1: limited(use) } });
  assert.match(at({ used: 79 }), /healthy/);
  assert.match(at({ used: 500, limit: -1 }), /healthy/);
  assert.match(at({ used: 80 }), /The keys limit of prefix "\/red\/" is 80 % used/);
  assert.match(at({ refused: 3, refused_age_ms: 90_000 }), /healthy/);
  assert.match(at({ refused: 3, refused_age_ms: 0 }), /prefix "\/red\/" is rejecting requests/);
});

test('limits that differ between members, are not enforced or cannot be loaded are reported', () => {
  const withLeader = (n1: object): string => verdictOf({ answers: { n1, n2: limited({}), n3: limited({}) } });
  assert.match(withLeader(limited({})), /healthy/);
  assert.match(withLeader({ usage: undefined }), /healthy/);
  assert.match(withLeader(limited({}, { digest: 'other' })), /different limits/);
  assert.match(withLeader(limited({}, { digest: '' })), /The leader n1 enforces no limits/);
  assert.match(withLeader(limited({}, { idle_rules: ['no such user'] })), /rules that do not work as written/);
  assert.match(withLeader(limited({}, { lease_refusal: 'too many' })), /New leases are rejected/);
  assert.match(withLeader(limited({}, { file_error: 'line 3' })), /file of n1 cannot be used/);
});

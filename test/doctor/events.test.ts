/** A member remembers its notable log lines, and doctor and the inspector show them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS, HOUR_MS } from '../../common/text/durations.js';
import { recentEventLines } from '../../doctor/recent-events.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { Examiner, KnownEvents } from '../../inspector/examiner.js';
import { RecentLines } from '../../server/serve/recent-lines.js';
import { recordStart } from '../../server/serve/run-record.js';
import { manualClock } from '../client/manual-clock.js';
import { temporaryDirectory } from '../support/directories.js';
import { examined } from './examined.js';

const NOW_MS = 10 * DAY_MS;

function reportOf(...logged: readonly (readonly [age_ms: number, text: string, fields: Record<string, unknown>])[]) {
  const lines = new RecentLines();
  for (const [age_ms, text, fields] of logged) lines.add(NOW_MS - age_ms, 'warn', text, fields);
  return { wall_ms: NOW_MS, events: lines.events() };
}

test('a flood pushes out only its own kind, and the memory stays bounded', () => {
  const lines = new RecentLines();
  lines.add(0, 'warn', 'stepped down', { code: 'leader-lost' });
  lines.add(0, 'warn', 'NATS server exited');
  for (let n = 1; n <= 300; n++) {
    lines.add(n, 'warn', 'request denied', { times: n });
    lines.add(n, 'info', 'lease expired', { code: 'lease-expired', key: '€'.repeat(5_000) });
  }
  const warnings = lines.warnings().map(({ at_ms, text }) => `${at_ms} ${text}`);
  assert.deepEqual(warnings, ['0 stepped down', '0 NATS server exited', '300 request denied']);
  for (let n = 0; n < 1_000; n++) lines.add(n, 'warn', `n${n} may not join`);
  assert.equal(lines.events()[0]?.text, 'stepped down');
  assert.ok(Buffer.byteLength(JSON.stringify(lines.events())) < 70_000);
});

test('slow requests and stalls do not push out the warnings that doctor quotes', () => {
  const lines = new RecentLines();
  lines.add(0, 'warn', 'a peer was refused', { code: 'peer-refused' });
  for (const code of ['slow-request', 'slow-sync', 'event-loop-stalled', 'previous-run']) {
    for (let n = 0; n < 12; n++) lines.add(n, 'warn', `${code} ${n}`, { code });
  }
  assert.deepEqual(
    lines.warnings().map(({ code }) => code),
    ['peer-refused'],
  );
  assert.equal(lines.events().length, 49);
});

test('a line whose fields cannot be written is kept without them', () => {
  const fields: Record<string, unknown> = { code: 'overloaded' };
  fields['circle'] = fields;
  assert.equal(reportOf([0, 'any', fields]).events[0]?.code, 'overloaded');
});

test('a node remembers how its previous run ended, whatever its log level', async (t) => {
  const directory = temporaryDirectory();
  let now_ms = NOW_MS;
  t.mock.method(Date, 'now', () => now_ms++);
  const drop = (): void => undefined;
  const run = async (exit_code?: number, error = ''): Promise<string> => {
    const record = await recordStart(directory);
    record.logPreviousRun(record.recording({ info: drop, warn: drop, error: drop }));
    if (exit_code !== undefined) record.end(exit_code, error);
    return JSON.stringify(record.events());
  };
  assert.equal(await run(0), '[]');
  assert.match(await run(1, 'a bug'), /"info".*told to stop/);
  assert.match(await run(), /failed.*a bug/);
  assert.match(await run(), /killed/);
});

test('doctor lists the events of the members in order, escaped, and stays healthy', () => {
  const stall = { code: 'event-loop-stalled' };
  const n1 = reportOf(
    [2 * DAY_MS, 'too old', {}],
    [8 * HOUR_MS + 60_000, 'stalled', { ...stall, stalled_ms: 600 }],
    [8 * HOUR_MS, 'stalled', { ...stall, stalled_ms: 900 }],
    [9_000, 'role changed', { code: 'role-changed' }],
    [5_000, 'lease expired', { code: 'lease-expired', key: '\x1b[2J' }],
  );
  const { health, events = [] } = diagnose(examined({ reports: { n1 } }));
  assert.equal(health, 'healthy');
  assert.deepEqual(recentEventLines(events, []).slice(2), [
    '  8 h ago: n1 stalled for 900 ms (paused, starved of CPU or blocked in a system call). And 1 more like it.',
    '  5 s ago: The lease of the key \\x1b[2J expired: cause unknown.',
    '  1 older or less important incident left out.',
  ]);
});

test('doctor keeps a crash and a lost lock before slow requests, and says how much it left out', () => {
  const slow = Array.from({ length: 30 }, (_, n) => {
    return [(40 - n) * 20 * 60_000, 'slow request: waited for the store', { code: 'slow-request' }] as const;
  });
  const n1 = reportOf(
    [20 * HOUR_MS, 'restarted after the previous run failed', { code: 'previous-run', exit_code: 1 }],
    [19 * HOUR_MS, 'lease expired', { code: 'lease-expired', subcode: 'lock-expired', lock: 'nightly' }],
    ...slow,
  );
  const { events = [] } = diagnose(examined({ reports: { n1 } }));
  const lines = recentEventLines(events, []).slice(2);
  assert.match(lines[0] ?? '', /20 h ago: n1 crashed with exit code 1/);
  assert.match(lines[1] ?? '', /19 h ago: The lock nightly was lost/);
  assert.deepEqual(lines.slice(20), ['  12 older or less important incidents left out.']);
});

test('a crash whose line has no exit code is not told as a kill', () => {
  const n1 = reportOf([HOUR_MS, 'restarted after the previous run failed', { code: 'previous-run' }]);
  const { events = [] } = diagnose(examined({ reports: { n1 } }));
  assert.match(recentEventLines(events, []).join(), /n1 crashed in the previous run/);
});

test('the inspector keeps the events of a member that was killed, once each, until the cluster is another', () => {
  const known = new KnownEvents();
  const textsAfter = (given: Parameters<typeof examined>[0]): string[] => {
    const examination = examined(given);
    return known.update(examination, diagnose(examination).events ?? [], NOW_MS).map(({ text }) => text);
  };
  const n2 = reportOf([8_000, 'of n2', {}]);
  textsAfter({ reports: { n1: reportOf([9_000, 'first run', {}]), n2 } });
  assert.deepEqual(textsAfter({ reports: { n2 } }), ['first run', 'of n2']);
  const restarted = { reports: { n1: reportOf([1_000, 'second run', {}]), n2 } };
  textsAfter(restarted);
  assert.deepEqual(textsAfter(restarted), ['first run', 'of n2', 'second run']);
  assert.deepEqual(textsAfter({ answers: { n1: { cluster_id: 99n } } }), []);
});

test('the time line corrects the clock of a member', () => {
  const reports = {
    n1: { ...reportOf([-50_000, 'first', {}]), wall_ms: NOW_MS + 60_000 },
    n2: reportOf([0, 'second', {}]),
  };
  const { events = [] } = diagnose(examined({ reports, answers: { n1: { clock_offset_ms: 60_000 } } }));
  assert.deepEqual(
    events.map(({ at_ms }) => NOW_MS - at_ms),
    [10_000, 0],
  );
});

test('[safety] the events in the feed name no key, client, user or error', async () => {
  const names = ['key', 'range_end', 'client', 'user', 'busiest_client', 'lease', 'error', 'reason', 'a_later_field'];
  const secrets = Object.fromEntries(names.map((name) => [name, 'secret']));
  const n1 = reportOf(
    [0, 'slow', { op: 'kv.put', ...secrets, took_ms: 900, subcode: 'a', ends: 'b' }],
    [0, 'denied', { op: 'cluster.list', ...secrets }],
  );
  const sent: string[] = [];
  const examine = async () => examined({ reports: { n1 } });
  const examiner = new Examiner(examine, manualClock(), (message) => sent.push(JSON.stringify(message)));
  examiner.setWatched(true);
  await new Promise(setImmediate);
  assert.match(sent.join(), /op: kv.put, took_ms: 900, subcode: a, ends: b.*"areEventsRedacted":true/);
  assert.doesNotMatch(sent.join(), /secret|denied/);
  assert.match(examiner.unredactedEvents()[0]?.details ?? '', /key: secret/);
});

test('the list is complete since the latest gap of any member, and names the members that are missing', () => {
  const n1 = { ...reportOf([0, 'any', {}]), events_since_ms: NOW_MS - 8 * HOUR_MS, uptime_ms: 1_000 };
  const older = { ...reportOf(), uptime_ms: 3 * HOUR_MS };
  const { events = [], complete_since } = diagnose(examined({ down: ['n3'], reports: { n1, n2: older } }));
  assert.deepEqual(complete_since, { at_ms: NOW_MS - 3 * HOUR_MS, age_ms: 3 * HOUR_MS, without: ['n3'] });
  assert.equal(
    recentEventLines(events, [], complete_since).at(-1),
    '  The list is complete for the last 3 h, except for the lines of n3.',
  );
});

test('a line that is dropped takes the problem that it ended with it, and no problem that lasts', () => {
  const leftAfter = (text: string, fields: Record<string, unknown>): string[] => {
    const lines = new RecentLines();
    lines.add(0, 'warn', 'quota', { code: 'quota-full' });
    lines.add(0, 'warn', 'disk', { code: 'disk-slow' });
    lines.add(0, 'warn', 'n2', { code: 'member-silent', member: 'n2' });
    lines.add(0, 'warn', 'n3', { code: 'member-silent', member: 'n3' });
    lines.add(0, 'warn', 'leader', { code: 'leader-lost' });
    for (let n = 1; n < 1_000; n++) lines.add(n, 'info', text, fields);
    return lines.events().flatMap((each) => (each.at_ms === 0 ? each.text : []));
  };
  const code = 'recovered';
  assert.deepEqual(leftAfter('elected leader', { code: 'leader-elected' }), ['quota', 'disk', 'n2', 'n3']);
  assert.deepEqual(leftAfter('following', { code: 'leader-elected', subcode: 'leader-followed' }), ['quota', 'disk']);
  assert.deepEqual(leftAfter('the disk is fast again', { code, ends: 'disk-slow' }), ['quota', 'n2', 'n3', 'leader']);
  const back = { code, ends: 'member-silent', member: 'n2' };
  assert.deepEqual(leftAfter('member is reachable again', back), ['quota', 'disk', 'n3', 'leader']);
  assert.deepEqual(leftAfter('any text', { code, ends: 'quota-full' }), ['disk', 'n2', 'n3', 'leader']);
  const changed = { code: 'membership-changed', member: 'n2' };
  assert.deepEqual(leftAfter('', { ...changed, state: 'removed' }), ['quota', 'disk', 'n3', 'leader']);
  assert.deepEqual(leftAfter('', { ...changed, state: 'voter' }), ['quota', 'disk', 'n2', 'n3', 'leader']);
  assert.deepEqual(leftAfter('restarted', { code: 'previous-run' }), []);
});

/** The inspector's verdict: when the server examines, what it sends, and when the page may show it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { Examiner } from '../../inspector/examiner.js';
import type { DiagnosisMessage, Trouble } from '../../inspector/feed.js';
import { type Card, situationAfter } from '../../inspector/page/model/cards.js';
import type { Freshness } from '../../inspector/page/model/freshness.js';
import { healthOf } from '../../inspector/page/model/health.js';
import { realClock } from '../../server/system/clock.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import type { Examination } from '../../doctor/rules/examination.js';
import { type Changes, examined } from '../doctor/examined.js';
import { limited, topOf } from '../doctor/loads.js';

/** An examiner whose examinations and pauses end when the test says so. */
function startExaminer() {
  const sent: DiagnosisMessage[] = [];
  const begun: ((outcome: Examination | Promise<never>) => void)[] = [];
  const pauses = new Set<() => void>();
  const clock = {
    ...realClock,
    setTimeout: (run: () => void) => (pauses.add(run), run),
    clearTimeout: (run: unknown) => void pauses.delete(run as () => void),
  };
  const examine = () => new Promise<Examination>((resolve) => begun.push(resolve));
  const examiner = new Examiner(examine, clock, (message) => sent.push(message));
  const finish = async (outcome: Examination | Promise<never>): Promise<void> => {
    begun.at(-1)?.(outcome);
    await settled();
  };
  return { examiner, sent, begun, pauses, finish };
}

test('it examines one at a time, only while a page is open, and goes on after a failure', async () => {
  const { examiner, sent, begun, pauses, finish } = startExaminer();
  for (const anybody of [true, false, true]) examiner.setWatched(anybody);
  assert.equal(begun.length, 1);
  await finish(Promise.reject(new Error('torn')));
  assert.deepEqual([sent[0]?.diagnosis, sent[0]?.error, pauses.size], [null, 'the health check failed: torn', 1]);
  for (const run of pauses) run();
  examiner.setWatched(false);
  await finish(examined({}));
  assert.deepEqual([begun.length, sent.length, pauses.size, examiner.known()], [2, 1, 0, []]);
});

test('key prefixes stay out of the feed', async () => {
  const { examiner, sent, finish } = startExaminer();
  examiner.setWatched(true);
  const prefixes = [{ prefix: Buffer.from('payroll/'), bytes: 1 }];
  await finish(examined({ statuses: { n1: { db_size_in_use: 99 * 2 ** 20 } }, reports: { n1: { prefixes } } }));
  assert.deepEqual([sent[0]?.diagnosis?.findings[0]?.kind, sent[0]?.isRedacted], ['quota', true]);
  assert.doesNotMatch(JSON.stringify([sent, examiner.known()]), /payroll/);
  assert.match(JSON.stringify(examiner.unredactedFindings()), /payroll/);
});

test('so do the names of busy clients and of limits, while their findings stay', async () => {
  const { examiner, sent, finish } = startExaminer();
  examiner.setWatched(true);
  const answers = { n1: limited({ used: 90 }, { file_error: '/red/ is wrong' }) };
  await finish(examined({ top: { top: topOf({ writes: 5_000 }), read_ms: 500 }, answers }));
  assert.equal(sent[0]?.diagnosis?.findings.length, 3);
  assert.doesNotMatch(JSON.stringify(sent), /importer|\bred\b/);
  assert.match(JSON.stringify(examiner.unredactedFindings()), /importer/);
});

interface Seen {
  readonly now_ms?: number;
  readonly cards?: readonly Card[];
  readonly feed?: Freshness['state'];
  readonly trouble?: Trouble;
  readonly changed_ms?: number;
  readonly incidents?: readonly { isOpen: boolean; text: string }[];
}

function healthAt(changes: Changes, seen: Seen) {
  const { now_ms = 3_000, cards = [], feed = 'live', trouble, changed_ms = -1, incidents = [] } = seen;
  const message = { kind: 'diagnosis', error: '', isRedacted: false, age_ms: 0 } as const;
  const last = { ...message, diagnosis: diagnose(examined(changes)), at_ms: 0 };
  const freshness = { state: feed, since_ms: 0, ages_ms: new Map<string, number>() };
  return healthOf({ examined: last, freshness, cards, incidents, changed_ms, now_ms, trouble });
}

function card(role: string, kind: Card['status']['kind'] = 'reporting', term = 2): Card {
  return { name: 'n1', text: '', status: { kind, role, term, age_ms: 0, successor: null } };
}
const leaderless = { ...card('follower'), trouble: 'n1 has no leader.' };

test('a verdict holds until it is old, the server is lost, or the cards change', () => {
  assert.equal(healthAt({}, { cards: [card('leader')] }).state, 'healthy');
  const doubts: Seen[] = [
    { cards: [card('', 'unheard')] },
    { feed: 'silent' },
    { feed: 'broken' },
    { changed_ms: 1 },
    { now_ms: 11_000 },
  ];
  for (const seen of doubts) assert.equal(healthAt({}, seen).state, 'unknown', JSON.stringify(seen));
});

test('a card with trouble is a warning, which only a later examination may put into its own words', () => {
  const verdictOf = (changes: Changes, changed_ms: number) => {
    const { state, verdict } = healthAt(changes, { cards: [leaderless], changed_ms });
    return `${state}: ${verdict}`;
  };
  const full = { statuses: { n1: { db_size_in_use: 90 * 2 ** 20 } } };
  for (const changed_ms of [-1, 1]) assert.equal(verdictOf({}, changed_ms), 'warning: n1 has no leader.');
  assert.match(verdictOf(full, -1), /^warning: .*needs attention/);
  assert.equal(verdictOf(full, 1), 'warning: n1 has no leader.');
});

test('an incident is a warning while it lasts, although the examination has found nothing', () => {
  const stateOf = (isOpen: boolean) => healthAt({}, { incidents: [{ isOpen, text: 'The disk of n1 is slow.' }] }).state;
  assert.deepEqual([stateOf(true), stateOf(false)], ['warning', 'healthy']);
});

test('a new term or trouble is a change, and the leader that the page first finds is none', () => {
  const sinceOf = (...steps: Card[][]) =>
    steps.reduce((before, cards, now_ms) => situationAfter(before, cards, now_ms), situationAfter(undefined, [], 0))
      .since_ms;
  assert.equal(sinceOf([card('follower')], [card('leader')], [card('leader')]), -Infinity);
  assert.equal(sinceOf([card('leader')], [card('leader', 'reporting', 3)]), 1);
  assert.equal(sinceOf([card('leader')], [card('leader'), leaderless], [card('leader')]), 2);
});

test('what the page may not do is part of the one verdict, and is not taken for an outage', () => {
  const denied: Seen = { feed: 'silent', trouble: { text: 'denied', remedy: 'allow it' } };
  const { state, verdict, obstacle } = healthAt({}, denied);
  assert.deepEqual([state, obstacle?.evidence, obstacle?.remedy], ['warning', ['denied'], ['allow it']]);
  assert.match(verdict, /is up\. The inspector has no permission to inspect/);
  assert.equal(healthAt({ down: ['n1', 'n2'], top: { has_read: false } }, denied).state, 'down');
  const unexamined = { down: ['n1', 'n2', 'n3'], top: { has_read: false, denied: ['publish to q.x'] } };
  assert.equal(healthAt(unexamined, {}).state, 'unknown');
});

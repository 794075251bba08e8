/** What the Actors view concludes from the members' summaries: problems, rates, and the way of a write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ActorSummaries, AppliedSummary, WatcherSummary } from '../../common/api/actor-summaries.js';
import type { MemberSummaryReport } from '../../common/api/inspection.js';
import { ClientAliases } from '../../inspector/client-aliases.js';
import { arrows, idOf, trafficOf } from '../../inspector/page/actors/flow.js';
import { type CurrentStep, stepAt } from '../../inspector/page/actors/journey.js';
import { problemsOf } from '../../inspector/page/actors/problems.js';
import { figureText } from '../../inspector/page/actors/status.js';
import { afterFrame, type Member, unheard } from '../../inspector/page/model/member.js';
import { actor, counted, frame, summary } from './frames.js';

const streaming = { state: 'streaming', match: 1, next: 2, voter: true, responsive: true, round_trip_ms: 0 };
const peer = (name: string) => ({ ...streaming, name, id: name });
const leading = { role: 'leader', peers: [peer('n2'), peer('n3')] };

/** After one report each 200 ms, from 1,000 ms on. */
const memberAfter = (name: string, ...reports: Partial<MemberSummaryReport>[]): Member =>
  reports.reduce(
    (member, facts, n) => afterFrame(member, frame(name, n, 1_000 + n * 200, [summary(facts)])),
    unheard(name),
  );

function syncing(...times_ms: number[]): { actors: Partial<ActorSummaries> } {
  const batches = times_ms.map((sync_ms) => ({ at_ms: 900, entries: 1, sync_ms }));
  return { actors: { log: { queued: 0, entries: [], synced: 0, batches, usual_sync_ms: 1, syncing_ms: 0 } } };
}

function watching(watcher: Partial<WatcherSummary>): { actors: Partial<ActorSummaries> } {
  const slowest = [{ client: 'billing', keys: 'a*', phase: 'live', lag: 0, unread_bytes: 0, ...watcher } as const];
  return {
    actors: { watchHub: { queued: 0, streams: 1, live: 0, lagging: 0, catching_up: 0, events_sent: 0, slowest } },
  };
}

const hub = (live: number, events_sent: number): { actors: Partial<ActorSummaries> } => ({
  actors: { watchHub: { queued: 0, streams: live, live, lagging: 0, catching_up: 0, events_sent, slowest: [] } },
});

const found = (...members: Member[]): string[] =>
  problemsOf(members, (alias) => alias).map(({ member, title }) => `${member}: ${title}`);

test('a slow disk is blamed for slow writes only if they wait for it', () => {
  const cluster = (n1: number, n2: number, n3: number) =>
    found(
      memberAfter('n1', { ...leading, ...syncing(n1) }),
      memberAfter('n2', syncing(n2)),
      memberAfter('n3', syncing(n3)),
    );
  assert.deepEqual(cluster(400, 1, 1), ['n1: Writes are slow']);
  assert.deepEqual(cluster(1, 400, 1), ['n2: A disk is slow']);
  assert.deepEqual(cluster(1, 400, 400), ['n2: Writes are slow', 'n3: Writes are slow']);
  assert.deepEqual(found(memberAfter('n1', syncing(1, 1, 400))), [], 'one slow sync is no slow disk');
});

test('a paused watcher is a problem, unless the pause is brief', () => {
  const pausedFor = (paused_ms: number) => found(memberAfter('n1', watching({ phase: 'paused', paused_ms })));
  assert.deepEqual(pausedFor(3_000), ['n1: A client is not reading its events']);
  assert.deepEqual(pausedFor(50), []);
});

/** The steps of the replay that begins at 1,200 ms. */
function replayOf(member: Member, ...others: Member[]): CurrentStep[] {
  const steps = Array.from({ length: 20 }, (_, n) => stepAt(member, others, 1_200 + n * 600));
  return steps.flatMap((step, n) => (step === undefined || step.number === steps[n - 1]?.number ? [] : [step]));
}

const hopsOf = (member: Member): string[] => replayOf(member).map(({ hops }) => Object.keys(hops)[0] ?? '');
const captionsOf = (member: Member, ...others: Member[]): string =>
  replayOf(member, ...others)
    .map(({ text }) => text)
    .join(' ');

function applying(index: number, kind: string, outcome: Partial<AppliedSummary> = {}): Partial<MemberSummaryReport> {
  const commands = [{ index, term: 1, kind, subject: 'a', revision: 2, events: 1, error: '', ...outcome }];
  return {
    applied: index,
    revision: 2,
    actors: { apply: { queued: 0, flushed: 0, unflushed_bytes: 0, awaits_flush: false, commands } },
  };
}

test('a write is replayed along the way that it took at that member, and an earlier one is not', () => {
  const way = (role: object, kind: string) => hopsOf(memberAfter('n1', role, { ...role, ...applying(1, kind) }));
  const replicated = ['requests raft', 'raft log', 'log raft', 'others raft', 'raft apply', 'apply requests'];
  assert.deepEqual(way(leading, 'put'), ['clients requests', ...replicated, 'apply watchHub', 'requests clients']);
  assert.deepEqual(way(leading, 'lease.expire'), [
    'leaseTicker requests',
    ...replicated,
    'apply leaseTicker',
    'apply watchHub',
  ]);
  assert.deepEqual(way({}, 'put'), [
    'others raft',
    'raft log',
    'log raft',
    'peers others',
    'raft apply',
    'apply requests',
    'apply watchHub',
  ]);
  assert.deepEqual(hopsOf(memberAfter('n1', applying(1, 'put'), applying(1, 'put'))), []);
});

test('the captions say what the lease ticker does with a lease, and only if it does', () => {
  const granting = (role: object, error = '') =>
    captionsOf(memberAfter('n1', role, { ...role, ...applying(1, 'lease.grant', { events: 0, error }) }));
  assert.match(granting(leading), /apply has stored the lease\. leaseTicker starts the lease’s timer\. The client/);
  assert.match(granting({}), /only the leader times leases/);
  assert.match(granting(leading, 'LeaseExist'), /apply has rejected it: LeaseExist\. The client/);
});

const renewed = (renewed: number) => ({
  actors: { leaseTicker: { queued: 0, leases: 1, next: [], sampled: false, renewed, expired: 0 } },
});

test('a renewal and a new watch are replayed, although they make no entry', () => {
  const renewal = ['clients requests', 'requests raft', 'requests leaseTicker', 'requests clients'];
  assert.deepEqual(hopsOf(memberAfter('n1', renewed(4), renewed(5))), renewal);
  assert.match(captionsOf(memberAfter('n1', hub(0, 0), hub(1, 0))), /watchHub remembers the watcher/);
  assert.deepEqual(hopsOf(memberAfter('n1', hub(1, 0), hub(1, 0))), []);
});

test('a renewal is replayed rather than the checkpoint that it clears', () => {
  const checkpoint = applying(1, 'lease.checkpoint');
  const both = { ...checkpoint, actors: { ...checkpoint.actors, ...renewed(1).actors } };
  const member = memberAfter('n1', renewed(0), both);
  assert.equal(stepAt(member, [], member.at_ms)?.title, 'A lease is renewed');
});

test('what happened while another view was open is not shown as happening now', () => {
  const later = frame('n1', 1, 600_000, [summary({ applied: 90_000, ...hub(2, 90_000) })]);
  const member = afterFrame(memberAfter('n1', hub(1, 0)), later);
  assert.equal(stepAt(member, [], member.at_ms), undefined);
  assert.deepEqual(
    arrows.flatMap((arrow) => trafficOf(member, arrow, member.at_ms)),
    [],
  );
});

test('health checks are not said to come from clients', () => {
  const figure = (facts: Partial<MemberSummaryReport>) => figureText(memberAfter('n1', facts), 'requests', []);
  assert.equal(figure({ requests: 9, client_requests: 2 }), '2 from clients');
});

test('the captions say which member has sent a write to watchers', () => {
  const put = applying(1, 'put');
  const sending = (name: string, events: number, ...later: Partial<MemberSummaryReport>[]) =>
    memberAfter(name, hub(1, 0), { ...put, actors: { ...put.actors, ...hub(1, events).actors } }, ...later);
  assert.match(captionsOf(sending('n1', 1)), /watchHub sends the change/);
  assert.match(captionsOf(sending('n1', 0), sending('n2', 1), sending('n3', 0)), /from watchHub at n2, not here/);
  const withLaterEvent = sending('n1', 0, { ...hub(1, 1), applied: 2, revision: 3 });
  assert.match(captionsOf(withLaterEvent), /watchHub has no watcher/);
});

test('health checks are not drawn as the requests of clients', () => {
  const flowing = (client_requests: number) => {
    const waiting = { actors: { requests: { queued: 1, facts: {} } } };
    const member = memberAfter('n1', { client_requests: 0, ...waiting }, { requests: 9, client_requests });
    return arrows.flatMap((arrow) => trafficOf(member, arrow, 1_200).map((each) => [idOf(arrow), each.per_second]));
  };
  assert.deepEqual(flowing(0), []);
  assert.deepEqual(flowing(3), [
    ['clients requests', 2],
    ['requests clients', 2],
  ]);
});

test('a write that comes during a replay is shown after it', () => {
  const later = Array.from({ length: 32 }, () => applying(2, 'put'));
  const member = memberAfter('n1', {}, applying(1, 'lease.grant', { events: 0 }), ...later);
  assert.equal(stepAt(member, [], member.at_ms)?.title, 'Entry 2: put a');
});

test('a put interrupts the replay of a lease checkpoint', () => {
  const member = memberAfter('n1', {}, applying(1, 'lease.checkpoint'), applying(2, 'put'));
  assert.equal(stepAt(member, [], member.at_ms)?.title, 'Entry 2: put a');
});

test('messages to other members have a rate, and ticks do not pass for messages from them', () => {
  const sending = memberAfter('n1', { sent: { heartbeat: 2 } }, { sent: { heartbeat: 5 } });
  const member = afterFrame(sending, frame('n1', 3, 1_200, [actor('x:1', 'raft'), counted('x:1', 4)]));
  const flowing = arrows.flatMap((arrow) => trafficOf(member, arrow, 1_200).map((each) => [idOf(arrow), each]));
  assert.deepEqual(flowing, [['peers others', { message: 'heartbeat', per_second: 2 }]]);
});

test('the server’s feed calls a client by an alias, the same at every member', () => {
  const aliases = new ClientAliases();
  const texts = ['n1', 'n2'].map((name) => JSON.stringify(aliases.hide(frame(name, 1, 0, [summary(watching({}))]))));
  const [[alias, name] = ['', '']] = aliases.names();
  assert.equal(name, 'billing');
  assert.ok(texts.every((text) => text.includes(alias) && !text.includes('billing')));
});

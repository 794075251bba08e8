/** Which requests are logged, and what their lines say. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { RequestLog } from '../../../actors/shared/services/request-log.js';
import { badRequest, detailedError } from '../../../common/api/errors.js';
import { ANONYMOUS, MEMBER, userBy } from '../../../common/api/principal.js';
import { type Phase, RequestTrace } from '../../../common/api/trace.js';
import { fromText } from '../../../common/base/bytes.js';
import { DelayHistory } from '../../../common/base/delay-history.js';
import { startMemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import type { FinishedRequest, Operation, Request } from '../../../transport/ports/client-api.js';
import { decodeRequest } from '../../../transport/wire/codec.js';
import { manualClock, turn } from '../../client/manual-clock.js';
import { silentLogger } from '../test-ports.js';

type Line = Record<string, unknown>;

const requestOf = (op: Operation, body: object): Request =>
  decodeRequest(op, fromText(JSON.stringify(body)), true).request;
const put = (key: string): Request => requestOf('kv.put', { key, value: 'secret' });

function collect() {
  const lines: Line[] = [];
  const warn = (text: string, fields: Line = {}): void => {
    if (fields['code'] === 'slow-request') lines.push({ text, ...fields });
  };
  return { lines, logger: { ...silentLogger, warn } };
}

function open() {
  const clock = manualClock();
  const delays = new DelayHistory(clock);
  const { lines, logger } = collect();
  const log = new RequestLog({ clock, logger, delays });
  /** A request ends now, after it has spent all of its time in one phase. */
  const finish = (
    request: Request,
    phase: Phase,
    took_ms: number,
    more: Partial<FinishedRequest> = {},
    examined_bytes = 0,
  ) => {
    const trace = new RequestTrace(clock, clock.now_ms() - took_ms);
    trace.enter(phase, trace.arrived_ms);
    trace.tally.examined_bytes = examined_bytes;
    log.note({ op: request.op, request, principal: ANONYMOUS, origin: '|billing|', trace, ...more });
  };
  const linesAfter = (wait_ms = 10_000): Line[] => {
    clock.stall(wait_ms);
    log.tick(clock.now_ms());
    return lines.splice(0);
  };
  return { clock, delays, log, finish, linesAfter };
}

test('applying and reading have a lower threshold than the whole request', () => {
  const { finish, linesAfter } = open();
  finish(put('a'), 'raft', 300);
  finish(put('a'), 'apply', 100);
  assert.deepEqual(linesAfter(), []);
  finish(put('a'), 'raft', 301);
  finish(put('a'), 'apply', 101);
  assert.deepEqual(
    linesAfter().map(({ took_ms }) => took_ms),
    [301, 101],
  );
});

test("a wait on purpose and the member's own request are not slow", () => {
  const { finish, linesAfter } = open();
  const hold = (wait_ms: number) => requestOf('lock.lock', { name: 'a', holder: 'h', ttl_ms: 5_000, wait_ms });
  finish(requestOf('lock.lock', { name: 'a', lease: '1' }), 'raft', 900);
  finish(requestOf('snapshot.begin', {}), 'read', 900);
  finish(requestOf('maintenance.profile', {}), 'read', 900);
  finish(hold(900), 'raft', 900);
  finish(put('a'), 'raft', 900, { principal: MEMBER });
  assert.deepEqual(linesAfter(), []);
  finish(hold(0), 'raft', 900);
  assert.equal(linesAfter().length, 1);
});

test('the probe that a write waits for in its client is logged too', () => {
  const { finish, linesAfter } = open();
  finish(requestOf('kv.range', { key: '\0', keys_only: true, limit: 1 }), 'raft', 900);
  assert.deepEqual(
    linesAfter().map(({ op, key, client }) => [op, key, client]),
    [['probe', undefined, 'billing']],
  );
});

test('the probes of many clients hide no request that has a key', () => {
  const { finish, linesAfter } = open();
  const probe = requestOf('kv.range', { key: '\0', keys_only: true, limit: 1 });
  for (let at = 0; at < 20; at++) finish(probe, 'raft', 900, { origin: `|client ${at}|` });
  finish(put('a'), 'raft', 800);
  assert.deepEqual(
    linesAfter().map(({ op, times }) => [op, times]),
    [
      ['probe', 20],
      ['kv.put', 1],
    ],
  );
});

test('a group logs its slowest request once per period, and at the end', () => {
  const { finish, linesAfter, log } = open();
  finish(put('first'), 'raft', 400);
  assert.equal(linesAfter(50).length, 1);
  for (const took_ms of [400, 900, 500]) finish(put(`k${took_ms}`), 'raft', took_ms);
  assert.deepEqual(linesAfter(5_000), []);
  log.close();
  assert.deepEqual(
    linesAfter(0).map(({ key, times, ago_ms }) => [key, times, ago_ms]),
    [['k900', 3, 5_000]],
  );
});

test('a thousand slower victims neither hide nor delay the line of the culprit', () => {
  const { finish, linesAfter } = open();
  const finishVictims = (): void => {
    for (let at = 0; at < 1_000; at++) finish(put('victim'), 'apply', 900, { origin: `|client ${at}|` });
  };
  finishVictims();
  assert.equal(linesAfter(50).length, 9);
  finish(requestOf('kv.delete', { key: 'a/', range_end: 'a0' }), 'apply', 500, {}, 5_000_000);
  finishVictims();
  assert.deepEqual(
    linesAfter(50).map(({ text, key, range_end }) => [text, key, range_end]),
    [['slow request: it read or changed a lot of data', 'a/', 'a0']],
  );
});

test('a sync is blamed while it lasts, but not once it is over', () => {
  const { clock, delays, finish, linesAfter } = open();
  delays.begin('log_sync', clock.now_ms() - 800);
  finish(put('a'), 'raft', 900);
  assert.match(JSON.stringify(linesAfter()), /slow to sync.*"log_sync_ms":800/);
  delays.end('log_sync', clock.now_ms() - 1_000);
  finish(put('a'), 'raft', 900);
  assert.doesNotMatch(JSON.stringify(linesAfter()[0]), /sync/);
});

test('a stall is blamed instead of the sync that it spans, also for a request that lay unread', async () => {
  const { clock, delays, finish, linesAfter } = open();
  delays.noteRun(0);
  delays.begin('log_sync', clock.now_ms());
  clock.stall(900);
  delays.end('log_sync', clock.now_ms());
  finish(put('under way'), 'raft', 900);
  delays.noteRun(Infinity);
  finish(put('unread'), 'queue', 0);
  await turn();
  const [underWay, unread] = linesAfter().map((line) => JSON.stringify(line));
  assert.match(String(underWay), /event loop was blocked.*"event_loop_delay_ms":900,"ago_ms"/);
  assert.match(String(unread), /event loop was blocked.*"unread_ms_max":900/);
  finish(put('later'), 'queue', 0);
  assert.deepEqual(linesAfter(), []);
});

test('names are escaped and shortened, and no value, token or free text of an error is logged', () => {
  const { finish, linesAfter } = open();
  finish(put(`\n${'k'.repeat(500)}`), 'raft', 900, {
    principal: userBy('nats', 'a\x1b'),
    answer: { ok: false, error: badRequest('"secret" given') },
  });
  finish(put('a'), 'queue', 900, {
    principal: { type: 'token', token: 'secret' },
    answer: { ok: false, error: detailedError('NoLeader', 'secret') },
  });
  const lines = linesAfter();
  assert.deepEqual(
    lines.map(({ key, user, outcome }) => [key, user, outcome]),
    [
      [`\\x0a${'k'.repeat(119)}…`, 'a\\x1b', 'InvalidArgument'],
      ['a', undefined, 'etcdserver: no leader'],
    ],
  );
  assert.doesNotMatch(JSON.stringify(lines), /secret/);
});

/** Sends a request to the leader of a cluster in memory whose disks are slow to sync. */
async function lineOnSlowDisks(t: TestContext, timeout_ms: number): Promise<Line> {
  const { lines, logger } = collect();
  const cluster = await startMemoryCluster({ members: 1, seed: 1, logger: () => logger });
  t.after(() => cluster.close());
  await cluster.advance(500);
  const leader = cluster.member('leader');
  leader.slowDisk(2_000);
  leader.node?.request([
    { request: put('a'), principal: ANONYMOUS, id: null, term: null, timeout_ms, answer: () => undefined },
  ]);
  await cluster.advance(5_000);
  assert.equal(lines.length, 1);
  return lines[0] as Line;
}

test("a member counts the wait for a commit as Raft's time, also if the write times out", async (t) => {
  const applied = await lineOnSlowDisks(t, 5_000);
  assert.deepEqual([applied['outcome'], applied['changed_keys']], ['ok', 1]);
  const expired = await lineOnSlowDisks(t, 400);
  assert.equal(expired['outcome'], 'etcdserver: request timed out');
  for (const { raft_ms } of [applied, expired]) assert.ok(Number(raft_ms) >= 400);
});

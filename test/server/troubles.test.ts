/** The parts of a node's report and log that need no cluster: NATS, the disk, certificates and claimed senders. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { logStorageProblems } from '../../actors/compactor/compactor.js';
import { Departures } from '../../actors/peers/departures.js';
import { Observer } from '../../actors/peers/observer.js';
import { RoleLog } from '../../actors/peers/role-log.js';
import { StallLog } from '../../actors/peers/stall-log.js';
import { logDroppedFrames } from '../../actors/shared/logging/peer-warnings.js';
import { NatsProblems } from '../../actors/shared/services/nats-problems.js';
import { memberId } from '../../common/raft-types.js';
import { openRuntimeStats } from '../../server/metrics/runtime.js';
import { hostFacts } from '../../server/serve/host-facts.js';
import { routeCertificates } from '../../server/tls/certificate.js';
import { stillVitals } from '../../test-kit/testing/simulated/still-vitals.js';
import { reportFailedDial } from '../../transport/nats/errors.js';
import { claimedSender, createFrameAuth, seal } from '../../transport/peers/frame-auth.js';
import { LinkError } from '../../transport/ports/link.js';
import { statusReport, storeAt, testInput, testPorts, testSelf, testSettings } from '../actors/test-ports.js';
import { manualClock } from '../client/manual-clock.js';
import { temporaryDirectory } from '../support/directories.js';

function recorder() {
  const lines: string[] = [];
  const write = (what: string): void => void lines.push(what);
  const time = { now_ms: 0 };
  const clock = { ...manualClock(), now_ms: () => time.now_ms };
  const vitals = stillVitals(clock);
  /** The event loop stands still, and its timer has not yet run again. */
  const stall = (for_ms: number) => {
    vitals.delays.noteRun(0);
    time.now_ms += for_ms;
    return { from_ms: time.now_ms - for_ms, to_ms: time.now_ms };
  };
  return { lines, time, clock, vitals, stall, logger: { info: write, warn: write, error: write } };
}

const LINKS = ['control', 'bulk', 'snapshot', 'door'] as const;

test('a NATS outage is logged once for all connections and dials, and is not counted as a refusal', () => {
  const { lines, clock, logger } = recorder();
  const nats = new NatsProblems(clock, logger);
  for (const link of LINKS) nats.linkChanged(link, 'silent');
  for (let dial = 0; dial < 50; dial++)
    reportFailedDial(new LinkError('disconnected', 'CONNECTION_REFUSED'), nats.refused);
  assert.deepEqual([lines, nats.refusals()], [['NATS is unreachable'], []]);
  for (const link of LINKS) nats.linkChanged(link, 'heard');
  assert.deepEqual(lines, ['NATS is unreachable', 'NATS is reachable again']);
});

test('a refused NATS connection is logged as a refusal, and as an outage 10 s later', () => {
  const { lines, time, clock, logger } = recorder();
  const nats = new NatsProblems(clock, logger);
  nats.linkChanged('door', 'silent');
  reportFailedDial(new LinkError('disconnected', 'maximum connections exceeded'), nats.refused);
  time.now_ms += 5_000;
  nats.tick();
  assert.deepEqual([lines, nats.refusals()], [['NATS refused an operation'], ['maximum connections exceeded']]);
  time.now_ms += 5_000;
  nats.tick();
  assert.deepEqual([lines, nats.refusals()], [['NATS refused an operation', 'NATS is unreachable'], []]);
});

test('a leader that loses its quorum and then NATS is reported as having lost NATS', () => {
  const { id } = testSelf.member;
  const departures = new Departures(recorder(), id, 1_000, () => 0);
  departures.statusChanged(statusReport({ role: 'leader', leader: id }), undefined);
  departures.statusChanged(statusReport({ cause: { why: 'quorumLost', by: null } }), undefined);
  assert.match(departures.noteWithoutNats()?.text ?? '', /connection to NATS/);
  assert.equal(departures.noteWithoutNats(), null);
  assert.equal(departures.report()[0]?.why, 'lost NATS');
});

test('a leader without NATS blames its own delay only if that lasted for an election timeout', () => {
  const causeAfter = (late_ms: number) => {
    const { id } = testSelf.member;
    const { stall, ...ports } = recorder();
    const departures = new Departures(ports, id, 1_000, () => 0);
    departures.statusChanged(statusReport({ role: 'leader', leader: id }), undefined);
    stall(late_ms);
    departures.noteWithoutNats();
    return departures.statusChanged(statusReport({ cause: { why: 'quorumLost', by: null } }), undefined)?.why;
  };
  assert.deepEqual([700, 9_000].map(causeAfter), ['lost NATS', 'event loop late']);
});

test('a handover that elects nobody is logged as a lost leader, once', () => {
  const { lines, time, ...ports } = recorder();
  const log = new RoleLog(ports, 1_000);
  log.statusChanged(statusReport({ leader: null }), { leader: 'n2', why: 'handed over', text: '', isOrderly: true });
  for (; time.now_ms < 5_000; time.now_ms += 100) log.tick();
  assert.deepEqual(lines, ['the leader is changing', 'no leader: no successor was elected in time']);
});

test('short stalls hide no long one, and the CPU time tells work from a pause', () => {
  const { clock, logger, vitals, stall } = recorder();
  const lines: string[] = [];
  const warn = (_: string, fields?: object): void => void lines.push(JSON.stringify(fields));
  let cpu_ms = 0;
  const log = new StallLog({ clock, vitals: { ...vitals, cpu_ms: () => cpu_ms }, logger: { ...logger, warn } }, 1_000);
  for (const late_ms of [400, 600, 700, 800]) log.check(stall(late_ms));
  cpu_ms += 4_900;
  log.check(stall(5_000));
  assert.match(lines.join('\n'), /^.*paused.*"stalled_ms":600.*\n.*busy.*"stalled_ms":5000,"cpu_ms":4900}$/);
});

test('a single slow sync is logged once, unless the process was paused during it', () => {
  const { lines, time, clock, logger, vitals } = recorder();
  const { delays } = vitals;
  const check = logStorageProblems({ ...testPorts({ kv: storeAt(1) }), clock, vitals, logger }, testSettings());
  const linesAfterSync = (took_ms: number, paused_ms: number): string[] => {
    delays.begin('log_sync', time.now_ms);
    delays.noteRun(took_ms - paused_ms);
    delays.end('log_sync', (time.now_ms += took_ms));
    delays.noteRun(Infinity);
    check((time.now_ms += 20_000));
    return lines.splice(0);
  };
  assert.deepEqual(linesAfterSync(800, 0), ['a sync of the Raft log was slow']);
  assert.deepEqual(linesAfterSync(100, 0), []);
  assert.deepEqual(linesAfterSync(800, 750), []);
});

test('a slow disk is detected after three writes, logged once, and cleared when it is idle', (t) => {
  const { lines, time, logger } = recorder();
  t.mock.method(performance, 'now', () => time.now_ms);
  const vitals = { ...openRuntimeStats(), delays: stillVitals(manualClock()).delays };
  const check = logStorageProblems({ ...testPorts({ kv: storeAt(1) }), vitals, logger }, testSettings());
  const write = (count: number, took_ms: number): void => {
    for (let n = 0; n < count; n++) {
      const ended = vitals.begin('log');
      time.now_ms += took_ms;
      ended();
      check(time.now_ms);
    }
  };
  write(1_000, 1);
  write(2, 400);
  assert.ok(vitals.read().log_sync_p50_ms < 2, 'two slow writes may be chance');
  write(1, 400);
  assert.equal(vitals.read().log_sync_p50_ms, 400);
  write(20, 400);
  assert.deepEqual(lines, ['the disk is slow']);
  check((time.now_ms += 60_000));
  assert.deepEqual(lines, ['the disk is slow', 'the disk is fast again']);
});

test('a frame’s claimed sender is read with or without a key, but only if it is a valid name', () => {
  const frameOf = (name: string, key: Uint8Array | null): Uint8Array =>
    seal(
      createFrameAuth({ ...testSelf, member: { id: memberId(3n), name } }, key),
      'messages',
      memberId(1n),
      Uint8Array.of(),
    ).subarray(1);
  const signed = frameOf('n3', new Uint8Array(32));
  assert.deepEqual([signed, frameOf('n3', null), frameOf('a\nb', null)].map(claimedSender), ['n3', 'n3', undefined]);
  for (let at = 0; at < signed.length; at++) {
    assert.doesNotThrow(() => claimedSender(signed.subarray(0, at)));
    for (let byte = 0; byte < 256; byte++) assert.doesNotThrow(() => claimedSender(signed.with(at, byte)));
  }
  const warn = (_what: string, fields = {}): void => void logged.push(Object.keys(fields).join());
  const logged: string[] = [];
  logDroppedFrames(testPorts({ logger: { warn } }), 'n1')('signature', 'n3');
  assert.deepEqual(logged, ['reason,unverified_sender,meaning']);
});

test("forged sender names are capped, never displace a member's name, and expire after a minute", () => {
  const { time, clock } = recorder();
  const meters = { members: new Map(), heartbeats_unsent: 0, links: [] };
  const ports = testPorts({ clock, peers: { meters } });
  const observer = new Observer(testInput(ports), { get: () => undefined });
  observer.statusChanged(statusReport({ configuration: { voters: [{ id: memberId(3n), name: 'n3' }], learners: [] } }));
  for (let n = 0; n < 100; n++) observer.wrongKey(`x${n}`);
  observer.wrongKey('n3');
  assert.deepEqual(observer.report().wrong_key_from.slice(15), ['x15', 'n3']);
  time.now_ms += 60_000;
  assert.deepEqual(observer.report().wrong_key_from, []);
});

test('the host reports its disk space, its open listeners and its readable certificates', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'cert.pem');
  writeFileSync(file, routeCertificates(new Uint8Array(32), ['localhost']).cert);
  const listeners = ['http://0.0.0.0:2379', 'http://127.0.0.1:2379'].map((url) => ({
    url,
    tls: null,
    namesUser: false,
  }));
  const host = hostFacts(
    directory,
    { 'cert-file': file, cacert: file, cert: directory, 'peer-cert-file': `${file}.gone` },
    listeners,
  );
  assert.deepEqual(host.open_listeners, ['http://0.0.0.0:2379']);
  const space = await host.diskSpace();
  assert.ok(space !== undefined && space.free_bytes > 0 && space.free_bytes <= space.total_bytes);
  const endYear = (left_ms: number): number => new Date(Date.now() + left_ms - 86_400_000).getUTCFullYear();
  const found = (await host.certificates()).map(({ flag, left_ms }) => `${flag} ${endYear(left_ms)}`);
  assert.deepEqual(found, ['cert-file 9999', 'cacert 9999']);
});

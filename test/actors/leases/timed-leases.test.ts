/** A leader's leases on a model of its log, which applies, rejects and delays each proposal as the seed says. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimedLeases } from '../../../actors/lease-ticker/timed-leases.js';
import type { InternalProposal, ProposalResult } from '../../../actors/shared/messages/proposals.js';
import { errorOf } from '../../../common/api/errors.js';
import type { Lease } from '../../../common/api/leases.js';
import { STEADY } from '../../../machines/lease-checkpoints.js';
import type { KvStore } from '../../../store/ports.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { manualClock } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';
import { testPorts } from '../test-ports.js';

const TTL_MS = 1_000;
const APPLIED: ProposalResult = { ok: true, entry: only({}) };
const REJECTED: ProposalResult = { ok: false, error: errorOf('RequestTooManyRequests') };
const IN_DOUBT: ProposalResult = { ok: false, error: errorOf('Timeout', true) };
const ignore = (): void => undefined;

interface Entry {
  readonly operation: InternalProposal['operation'] | { readonly type: 'grant' | 'revoke'; readonly id: bigint };
  done: InternalProposal['done'];
}

function runSeed(seed: number): void {
  const chance = createChance(seed);
  const clock = manualClock();
  const ids = seed % 2 === 0 ? [1n] : [1n, 2n];
  const stored = new Map<bigint, Lease>();
  /** Until when each lease's holder may rely on it. */
  const promised_ms = new Map<bigint, number>();
  const log: Entry[] = [];
  /** The outcomes of an earlier term's proposals, which are not reported yet. */
  const late: (() => void)[] = [];
  const unanswered = new Set<object>();
  const kv = only<KvStore>({ leases: only({ all: () => [...stored.values()] }) });
  const ports = { kv, clock, vitals: testPorts().vitals };
  const leases = new TimedLeases(ports, (proposals) => void log.push(...proposals), { expired: ignore });
  leases.start(STEADY);

  const change = (id: bigint, after: Lease | null): void => {
    const before = stored.get(id) ?? null;
    if (after === null) stored.delete(id);
    else stored.set(id, after);
    if (after === null || before === null) promised_ms.set(id, after === null ? 0 : clock.now_ms() + TTL_MS);
    if (before !== after) leases.applied([{ id, before, after }]);
  };
  const apply = ({ operation }: Entry): void => {
    if (operation.type === 'grant' && !stored.has(operation.id)) {
      change(operation.id, { id: operation.id, ttl_ms: TTL_MS, remaining_ms: 0 } as Lease);
    }
    if (operation.type === 'lease.revoke') {
      assert.ok(clock.now_ms() >= (promised_ms.get(operation.id) ?? 0), 'no lease expires early');
    }
    if (operation.type === 'revoke' || operation.type === 'lease.revoke') change(operation.id, null);
    if (operation.type !== 'lease.checkpoint') return;
    for (const { id, remaining_ms } of operation.leases) {
      const lease = stored.get(id);
      if (lease !== undefined) change(id, { ...lease, remaining_ms });
    }
  };
  const applyNext = (): void => {
    const entry = log.shift();
    if (entry !== undefined) apply(entry);
    entry?.done(APPLIED);
  };
  const rejectNext = (): void => {
    if (log[0]?.done !== ignore) log.shift()?.done(REJECTED);
  };
  /** The entry stays in the log. */
  const timeOut = (): void => {
    const entry = log.find(({ done }) => done !== ignore);
    if (entry === undefined) return;
    const { done } = entry;
    entry.done = ignore;
    done(IN_DOUBT);
  };
  const isAwaited = (id: bigint): boolean =>
    log.some(({ operation }) => operation.type === 'revoke' && operation.id === id);
  const tick = (): void => {
    clock.stall(chance.pick([50, 300, 600]));
    leases.expire(clock.now_ms(), isAwaited);
  };
  const grant = (id = chance.pick(ids)): void => void log.push({ operation: { type: 'grant', id }, done: ignore });
  const grantAgain = (): void => {
    const id = chance.pick(ids);
    log.push({ operation: { type: 'revoke', id }, done: ignore });
    grant(id);
  };
  const renew = (): void => {
    const asked = chance.shuffled(ids).slice(chance.below(0, ids.length));
    const until_ms = clock.now_ms() + TTL_MS;
    const sure = new Set(asked.filter((id) => stored.has(id)));
    const renewal = {};
    unanswered.add(renewal);
    leases.renew(asked, {
      reject: () => void unanswered.delete(renewal),
      resolve: (result) => {
        // Only the first response counts.
        if (!unanswered.delete(renewal)) return;
        for (const { id, ttl_ms } of result.leases) {
          if (ttl_ms > 0 && stored.has(id)) promised_ms.set(id, Math.max(promised_ms.get(id) ?? 0, until_ms));
          if (asked.length === 1) assert.equal(ttl_ms, sure.has(id) && stored.has(id) ? TTL_MS : 0);
        }
      },
    });
  };
  const changeLeader = (): void => {
    leases.discard();
    assert.equal(unanswered.size, 0, 'a deposed leader keeps no renewal waiting');
    const kept = chance.below(0, log.length + 1);
    for (const [at, entry] of log.splice(0).entries()) {
      if (at < kept) apply(entry);
      late.push(() => entry.done(at < kept ? APPLIED : REJECTED));
    }
    leases.start(STEADY);
  };
  const reportLate = (): void => late.shift()?.();
  const handOver = (): void => leases.handOver(isAwaited, () => undefined);
  const usual = [tick, tick, renew, renew, applyNext, applyNext, applyNext, grant];
  const rare = [rejectNext, rejectNext, timeOut, timeOut, grantAgain, grantAgain, changeLeader, reportLate, handOver];

  for (let step = 0; step < 400; step++) {
    chance.pick(chance.happens(0.3) ? rare : usual)();
    for (const { id, remaining_ms } of stored.values()) {
      const left_ms = (promised_ms.get(id) ?? 0) - clock.now_ms();
      assert.ok(leases.timeToLive(id).ttl_ms >= left_ms, 'this leader keeps its promise');
      assert.ok((remaining_ms || TTL_MS) >= left_ms, 'the next leader would keep it too');
    }
  }
  for (let ticks = 0; ticks < 25; ticks++) {
    while (log.length > 0) applyNext();
    assert.equal(unanswered.size, 0, 'a renewal waits only for the log');
    clock.stall(50);
    leases.expire(clock.now_ms(), isAwaited);
  }
  assert.equal(stored.size, 0, 'a lease that nobody renews ends');
}

test('[safety] whatever becomes of its proposals, a lease lasts as long as was promised, and then ends', () =>
  forSeeds(200, runSeed));

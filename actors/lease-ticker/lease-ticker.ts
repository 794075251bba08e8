/**
 * The actor that times leases. While this member leads, it renews them, revokes the expired ones and checkpoints the
 * remaining TTL of the others (machines/lease-timers.ts). Followers do not time leases (B-47).
 */
import { fromCallback } from 'xstate';
import { errorOf } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import type { Term } from '../../common/raft-types.js';
import {
  addLease,
  dropLease,
  holdsBack,
  type LeaseTimers,
  remainingOf,
  startTimers,
  reviveLease,
  turnWheel,
} from '../../machines/lease-timers.js';
import type { LeaseChange } from '../../store/ports.js';
import { post } from '../shared/messages/dispatch.js';
import type { LeaseTickerMessage } from '../shared/messages/lease-ticker.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import { checkpoint, type LeaseTickerInput, type LeaseTickerState, resumeAll } from './state.js';
import { renewAll, timeToLive } from './renewals.js';

export const leaseTickerActor = fromCallback<LeaseTickerMessage, LeaseTickerInput>((actor) => {
  const state: LeaseTickerState = {
    ...actor.input,
    system: actor.system,
    serving: null,
    timers: null,
    since_ms: 0,
    awaited: new Map(),
    unsettled: [],
    waiting: new Map(),
    pulse: { ticked_ms: actor.input.ports.clock.now_ms(), held_ms: null },
  };
  actor.receive((message) => handle(state, message));
});

function handle(state: LeaseTickerState, message: LeaseTickerMessage): void {
  switch (message.type) {
    case 'startServing':
      state.serving = message.term;
      return;
    case 'stopServing':
      return stepDown(state);
    case 'applied':
      return applied(state, message.term, message.leases);
    case 'awaited':
      for (const id of message.ids) state.awaited.set(id, (state.awaited.get(id) ?? 0) + 1);
      return;
    case 'answered':
      return message.mayBeLogged ? releaseOnceApplied(state, message.ids) : release(state, message.ids);
    case 'renew':
      return renewAll(state, message.ids, message);
    case 'timeToLive':
      return timeToLive(state, message.id, message);
    case 'times': {
      const { timers, since_ms, ports } = state;
      if (timers === null) return message.reject(errorOf('LeaderChanged'));
      return message.resolve({ since_ms, remaining_ms: (id) => remainingOf(timers, id, ports.clock.now_ms()) });
    }
    case 'tick':
      return tick(state, message.now_ms);
    default:
      return unreachable(message);
  }
}

/** [safety] A deposed leader's deadlines are void, and waiting renewals fail with LeaderChanged. */
function stepDown(state: LeaseTickerState): void {
  state.serving = null;
  state.timers = null;
  const { waiting } = state;
  state.waiting = new Map();
  for (const list of waiting.values()) for (const resume of list) resume(errorOf('LeaderChanged'));
}

/** [safety] Timing starts with an entry of the leader's own term, so no earlier leader's renewal is missed. */
function applied(state: LeaseTickerState, term: Term, leases: readonly LeaseChange[]): void {
  const { ports, timers } = state;
  if (state.serving === null) return;
  const now_ms = ports.clock.now_ms();
  if (timers === null) {
    state.since_ms = now_ms;
    if (term >= state.serving) state.timers = startTimers(ports.kv.leases.all(), now_ms);
    return;
  }
  for (const { id, before, after } of leases) {
    if (after === null) {
      dropLease(timers, id);
      resumeAll(state, id, 'gone');
    } else if (before === null) addLease(timers, after, now_ms);
  }
}

/** An empty checkpoint is applied behind everything that this leader has logged before it. */
function releaseOnceApplied(state: LeaseTickerState, ids: readonly bigint[]): void {
  // A later lease ticker begins with all earlier entries applied.
  if (state.serving === null) return release(state, ids);
  checkpoint(state, [], (outcome) => {
    if (outcome.ok) release(state, ids);
    else state.unsettled.push(ids);
  });
}

function release(state: LeaseTickerState, ids: readonly bigint[]): void {
  for (const id of ids) {
    const count = (state.awaited.get(id) ?? 0) - 1;
    if (count > 0) state.awaited.set(id, count);
    else state.awaited.delete(id);
  }
}

/* ---- expiry ----------------------------------------------------------------------------------------------------- */

/** No lease expires right after a stall: renewals that arrived during it go first. */
function tick(state: LeaseTickerState, now_ms: number): void {
  const { timers, settings } = state;
  const held = holdsBack(state.pulse, now_ms, settings.tick_ms);
  if (state.unsettled.length > 0) releaseOnceApplied(state, state.unsettled.splice(0).flat());
  if (timers === null || held) return;
  const { expired, notes } = turnWheel(timers, now_ms, (id) => state.awaited.has(id));
  if (notes.length > 0) checkpoint(state, notes, () => undefined);
  if (expired.length > 0) revoke(state, timers, expired);
}

function revoke(state: LeaseTickerState, timers: LeaseTimers, ids: readonly bigint[]): void {
  const { serving, system } = state;
  if (serving === null) return;
  const proposals = ids.map((id) => ({
    operation: { type: 'lease.revoke', id, expired: true } as const,
    term: serving,
    done: (outcome: ProposalResult): void => {
      if (outcome.ok) state.ports.vitals.counts.leases_expired++;
      if (outcome.ok || state.timers !== timers) return;
      // [safety] The revocation may still be applied, so renewals wait for it as long as this member leads.
      if (outcome.error.maybe_applied) return;
      reviveLease(timers, id);
      resumeAll(state, id, outcome.error);
    },
  }));
  post(system, 'requests', { type: 'propose', proposals });
}

/**
 * The actor that times leases. While this member leads, it renews them, revokes the expired ones and checkpoints the
 * remaining TTL of the others (machines/lessor.ts). Followers do not time leases (B-47).
 */
import { fromCallback } from 'xstate';
import type { LeaseCheckpoint } from '../../machines/common/leases.js';
import { errorOf, type QuorateError } from '../../machines/common/errors.js';
import { unreachable } from '../../machines/common/invariant.js';
import type { Term } from '../../machines/common/raft-types.js';
import {
  addLease,
  confirmCleared,
  dropLease,
  holdsBack,
  type Lessor,
  openLessor,
  type Pulse,
  remainingOf,
  renewLease,
  reviveLease,
  ttlOf,
  turnWheel,
} from '../../machines/lessor.js';
import type { LeaseChange } from '../../store/ports.js';
import { post, type System } from '../dispatch.js';
import type { LeaseAnswer, LeaseQuestion, LessorMessage, Outcome } from '../messages.js';
import type { NodePorts, NodeSettings } from '../ports.js';

export interface LessorInput {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
}

/** A renewal that waits: for its lease's revocation, or for a checkpoint to be cleared. */
type Waiting = (outcome: 'gone' | 'cleared' | QuorateError) => void;

interface LessorState extends LessorInput {
  readonly system: System;
  /** The term being served. Leases are timed once an entry of it is applied. */
  serving: Term | null;
  lessor: Lessor | null;
  /** Renewals and revocations that have arrived and are not settled. */
  readonly awaited: Map<bigint, number>;
  /** Revocations whose outcome is still unknown. The next tick tries again. */
  readonly unsettled: (readonly bigint[])[];
  waiting: Map<bigint, Waiting[]>;
  readonly pulse: Pulse;
}

export const lessorActor = fromCallback<LessorMessage, LessorInput>((actor) => {
  const state: LessorState = {
    ...actor.input,
    system: actor.system,
    serving: null,
    lessor: null,
    awaited: new Map(),
    unsettled: [],
    waiting: new Map(),
    pulse: { ticked_ms: actor.input.ports.clock.now_ms(), held_ms: null },
  };
  actor.receive((message) => handle(state, message));
});

function handle(state: LessorState, message: LessorMessage): void {
  switch (message.type) {
    case 'openDoor':
      state.serving = message.term;
      return;
    case 'closeDoor':
      return stepDown(state);
    case 'decided':
      return decided(state, message.term, message.leases);
    case 'awaited':
      for (const id of message.ids) state.awaited.set(id, (state.awaited.get(id) ?? 0) + 1);
      return;
    case 'answered':
      return message.mayBeLogged ? releaseOnceApplied(state, message.ids) : release(state, message.ids);
    case 'confirmed':
      return confirmed(state, message.question, message.answer);
    case 'tick':
      return tick(state, message.now_ms);
    default:
      return unreachable(message);
  }
}

/** [safety] A deposed leader's deadlines are void, and waiting renewals fail with LeaderChanged. */
function stepDown(state: LessorState): void {
  state.serving = null;
  state.lessor = null;
  const { waiting } = state;
  state.waiting = new Map();
  for (const list of waiting.values()) for (const resume of list) resume(errorOf('LeaderChanged'));
}

/** [safety] Timing starts with an entry of the leader's own term, so no earlier leader's renewal is missed. */
function decided(state: LessorState, term: Term, leases: readonly LeaseChange[]): void {
  const { ports, lessor } = state;
  if (state.serving === null) return;
  const now_ms = ports.clock.now_ms();
  if (lessor === null) {
    if (term >= state.serving) state.lessor = openLessor(ports.kv.leases.all(), now_ms);
    return;
  }
  for (const { id, before, after } of leases) {
    if (after === null) {
      dropLease(lessor, id);
      resumeAll(state, id, 'gone');
    } else if (before === null) addLease(lessor, after, now_ms);
  }
}

/** An empty checkpoint is applied behind everything that this leader has logged before it. */
function releaseOnceApplied(state: LessorState, ids: readonly bigint[]): void {
  // A later lessor begins with all earlier entries applied.
  if (state.serving === null) return release(state, ids);
  checkpoint(state, [], (outcome) => {
    if (outcome.ok) release(state, ids);
    else state.unsettled.push(ids);
  });
}

function release(state: LessorState, ids: readonly bigint[]): void {
  for (const id of ids) {
    const count = (state.awaited.get(id) ?? 0) - 1;
    if (count > 0) state.awaited.set(id, count);
    else state.awaited.delete(id);
  }
}

function resumeAll(state: LessorState, id: bigint, outcome: Parameters<Waiting>[0]): void {
  const list = state.waiting.get(id);
  state.waiting.delete(id);
  for (const resume of list ?? []) resume(outcome);
}

/* ---- renewals --------------------------------------------------------------------------------------------------- */

function confirmed(state: LessorState, question: LeaseQuestion, answer: (answer: LeaseAnswer) => void): void {
  const { lessor, ports } = state;
  if (lessor === null) return answer({ ok: false, error: errorOf('LeaderChanged') });
  if (question.op === 'lease.keepalive') return renewAll(state, lessor, question.body.ids, answer);
  const { id } = question.body;
  const remaining_ms = remainingOf(lessor, id, ports.clock.now_ms());
  const body = {
    id,
    ttl_ms: remaining_ms === undefined ? -1 : Math.floor(remaining_ms),
    granted_ttl_ms: ttlOf(lessor, id),
    keys: [],
  };
  answer({ ok: true, result: { op: 'lease.timetolive', body } });
}

/** Answers once all of them are renewed or gone. */
function renewAll(
  state: LessorState,
  lessor: Lessor,
  ids: readonly bigint[],
  answer: (answer: LeaseAnswer) => void,
): void {
  const now_ms = state.ports.clock.now_ms();
  const leases = ids.map((id) => ({ id, ttl_ms: 0 }));
  const toClear: bigint[] = [];
  let open = 1;
  let failed = false;
  const close = (): void => {
    if (--open === 0 && !failed) answer({ ok: true, result: { op: 'lease.keepalive', body: { leases } } });
  };
  ids.forEach((id, n) => {
    const renewed = (): void => {
      state.ports.vitals.counts.leases_renewed++;
      leases[n] = { id, ttl_ms: ttlOf(lessor, id) };
    };
    const renewal = renewLease(lessor, id, now_ms);
    if (renewal === 'renewed') return renewed();
    if (renewal === 'gone') return;
    open++;
    if (renewal === 'clear' && !state.waiting.has(id)) toClear.push(id);
    wait(state, id, (outcome) => {
      if (outcome === 'cleared') renewed();
      else if (outcome !== 'gone' && !failed) {
        failed = true;
        answer({ ok: false, error: outcome });
      }
      close();
    });
  });
  clear(state, lessor, toClear);
  close();
}

function wait(state: LessorState, id: bigint, resume: Waiting): void {
  const list = state.waiting.get(id);
  if (list === undefined) state.waiting.set(id, [resume]);
  else list.push(resume);
}

/** [safety] The next leader would start from the checkpoint, so a renewal counts only once that is cleared. */
function clear(state: LessorState, lessor: Lessor, ids: readonly bigint[]): void {
  if (ids.length === 0) return;
  const timers = ids.map((id) => lessor.rows.get(id));
  checkpoint(
    state,
    ids.map((id) => ({ id, remaining_ms: 0 })),
    (outcome) => {
      if (state.lessor !== lessor) return;
      const now_ms = state.ports.clock.now_ms();
      // [safety] A lease that was granted again meanwhile has a new timer, and its own checkpoint to clear.
      for (const id of ids.filter((each, n) => lessor.rows.get(each) === timers[n])) {
        if (outcome.ok) resumeAll(state, id, confirmCleared(lessor, id, now_ms) ? 'cleared' : 'gone');
        else {
          reviveLease(lessor, id);
          resumeAll(state, id, outcome.error);
        }
      }
    },
  );
}

/* ---- expiry ----------------------------------------------------------------------------------------------------- */

/** No lease expires right after a stall: renewals that arrived during it go first. */
function tick(state: LessorState, now_ms: number): void {
  const { lessor, settings } = state;
  const held = holdsBack(state.pulse, now_ms, settings.tick_ms);
  if (state.unsettled.length > 0) releaseOnceApplied(state, state.unsettled.splice(0).flat());
  if (lessor === null || held) return;
  const { expired, notes } = turnWheel(lessor, now_ms, (id) => state.awaited.has(id));
  if (notes.length > 0) checkpoint(state, notes, () => undefined);
  if (expired.length > 0) revoke(state, lessor, expired);
}

function checkpoint(state: LessorState, leases: readonly LeaseCheckpoint[], done: (outcome: Outcome) => void): void {
  const { serving, system } = state;
  if (serving === null) return;
  const operation = { type: 'lease.checkpoint', leases } as const;
  post(system, 'requests', { type: 'propose', proposals: [{ operation, term: serving, done }] });
}

function revoke(state: LessorState, lessor: Lessor, ids: readonly bigint[]): void {
  const { serving, system } = state;
  if (serving === null) return;
  const proposals = ids.map((id) => ({
    operation: { type: 'lease.revoke', id, expired: true } as const,
    term: serving,
    done: (outcome: Outcome): void => {
      if (outcome.ok) state.ports.vitals.counts.leases_expired++;
      if (outcome.ok || state.lessor !== lessor) return;
      // [safety] The revocation may still be applied, so renewals wait for it as long as this member leads.
      if (outcome.error.maybe_applied) return;
      reviveLease(lessor, id);
      resumeAll(state, id, outcome.error);
    },
  }));
  post(system, 'requests', { type: 'propose', proposals });
}

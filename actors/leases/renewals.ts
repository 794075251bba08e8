/** Answers renewals and questions about a lease's time, once a quorum has confirmed that this member leads. */
import { errorOf } from '../../machines/common/api/errors.js';
import {
  confirmCleared,
  type Lessor,
  remainingOf,
  renewLease,
  reviveLease,
  ttlOf,
} from '../../machines/lease-timers.js';
import type { LeaseAnswer, LeaseQuestion } from './messages.js';
import { checkpoint, type LessorState, resumeAll, type Waiting } from './state.js';

export function confirmed(state: LessorState, question: LeaseQuestion, answer: (answer: LeaseAnswer) => void): void {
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

/** Answers renewals and questions about a lease's time, once a quorum has confirmed that this member leads. */
import { errorOf } from '../../machines/common/api/errors.js';
import {
  confirmCleared,
  type LeaseTimers,
  remainingOf,
  renewLease,
  reviveLease,
  ttlOf,
} from '../../machines/lease-timers.js';
import type { LeaseAnswer, LeaseQuestion } from './messages.js';
import { checkpoint, type LeaseTickerState, resumeAll, type Waiting } from './state.js';

export function confirmed(
  state: LeaseTickerState,
  question: LeaseQuestion,
  answer: (answer: LeaseAnswer) => void,
): void {
  const { timers, ports } = state;
  if (timers === null) return answer({ ok: false, error: errorOf('LeaderChanged') });
  if (question.op === 'lease.keepalive') return renewAll(state, timers, question.body.ids, answer);
  const { id } = question.body;
  const remaining_ms = remainingOf(timers, id, ports.clock.now_ms());
  const body = {
    id,
    ttl_ms: remaining_ms === undefined ? -1 : Math.floor(remaining_ms),
    granted_ttl_ms: ttlOf(timers, id),
    keys: [],
  };
  answer({ ok: true, result: { op: 'lease.timetolive', body } });
}

/** Answers once all of them are renewed or gone. */
function renewAll(
  state: LeaseTickerState,
  timers: LeaseTimers,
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
      leases[n] = { id, ttl_ms: ttlOf(timers, id) };
    };
    const renewal = renewLease(timers, id, now_ms);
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
  clear(state, timers, toClear);
  close();
}

function wait(state: LeaseTickerState, id: bigint, resume: Waiting): void {
  const list = state.waiting.get(id);
  if (list === undefined) state.waiting.set(id, [resume]);
  else list.push(resume);
}

/** [safety] The next leader would start from the checkpoint, so a renewal counts only once that is cleared. */
function clear(state: LeaseTickerState, timers: LeaseTimers, ids: readonly bigint[]): void {
  if (ids.length === 0) return;
  const cleared = ids.map((id) => timers.rows.get(id));
  checkpoint(
    state,
    ids.map((id) => ({ id, remaining_ms: 0 })),
    (outcome) => {
      if (state.timers !== timers) return;
      const now_ms = state.ports.clock.now_ms();
      // [safety] A lease that was granted again meanwhile has a new timer, and its own checkpoint to clear.
      for (const id of ids.filter((each, n) => timers.rows.get(each) === cleared[n])) {
        if (outcome.ok) resumeAll(state, id, confirmCleared(timers, id, now_ms) ? 'cleared' : 'gone');
        else {
          reviveLease(timers, id);
          resumeAll(state, id, outcome.error);
        }
      }
    },
  );
}

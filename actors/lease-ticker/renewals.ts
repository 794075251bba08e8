/** Answers renewals and questions about a lease's time, once a quorum has confirmed that this member leads. */
import { errorOf } from '../../common/api/errors.js';
import {
  confirmCleared,
  type LeaseTimers,
  remainingOf,
  renewLease,
  reviveLease,
  ttlOf,
} from '../../machines/lease-timers.js';
import type { Reply } from '../shared/messages/lease-ticker.js';
import { checkpoint, type LeaseTickerState, resumeAll, type Waiting } from './state.js';

export function timeToLive({ timers, ports }: LeaseTickerState, id: bigint, reply: Reply<'lease.timetolive'>): void {
  if (timers === null) return reply.reject(errorOf('LeaderChanged'));
  const ttl_ms = Math.floor(remainingOf(timers, id, ports.clock.now_ms()) ?? -1);
  reply.resolve({ id, ttl_ms, granted_ttl_ms: ttlOf(timers, id), keys: [] });
}

/** Answers once all of them are renewed or gone. */
export function renewAll(state: LeaseTickerState, ids: readonly bigint[], reply: Reply<'lease.keepalive'>): void {
  const { timers } = state;
  if (timers === null) return reply.reject(errorOf('LeaderChanged'));
  const now_ms = state.ports.clock.now_ms();
  const leases = ids.map((id) => ({ id, ttl_ms: 0 }));
  const toClear: bigint[] = [];
  let open = 1;
  const close = (): void => {
    open--;
    if (open === 0) reply.resolve({ leases });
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
      else if (outcome !== 'gone') reply.reject(outcome);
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

/** The actor that sends a periodic tick to every actor that keeps time. */
import { fromCallback } from 'xstate';
import type { Clock } from '../machines/common/clock.js';
import { post } from './dispatch.js';
import type { Tick } from './messages.js';
import type { RuntimeStats } from './ports.js';

export interface TickerInput {
  readonly clock: Clock;
  readonly tick_ms: number;
  readonly vitals: Pick<RuntimeStats, 'noteDelay'>;
}

export const tickerActor = fromCallback<Tick, TickerInput>(({ input: { clock, tick_ms, vitals }, system }) => {
  let timer: unknown;
  let stopped = false;

  /** Ticks missed in a stall are not made up for. Messages that arrived during it are handled first. */
  const arm = (): void => {
    const due_ms = clock.now_ms() + tick_ms;
    timer = clock.setTimeout(() => {
      // Measured here because a timer of its own would wake an idle node more often than all its work does.
      vitals.noteDelay(clock.now_ms() - due_ms);
      clock.soon(sendTick);
    }, tick_ms);
  };
  const sendTick = (): void => {
    if (stopped) return;
    arm();
    const tick: Tick = { type: 'tick', now_ms: clock.now_ms() };
    for (const address of [
      'raft',
      'state',
      'requests',
      'peers',
      'members',
      'snapshot',
      'backupSchedule',
      'compactor',
      'hashCheck',
      'leaseTicker',
      'coordination',
      'watchHub',
      'eventFeed',
    ] as const) {
      if (!stopped) post(system, address, tick);
    }
  };

  arm();
  return () => {
    stopped = true;
    clock.clearTimeout(timer);
  };
});

/** The actor that sends a periodic tick to every actor that keeps time. */
import { fromCallback } from 'xstate';
import type { Clock } from '../machines/common/clock.js';
import { post } from './dispatch.js';
import type { Tick } from './messages.js';

export interface TickerInput {
  readonly clock: Clock;
  readonly tick_ms: number;
}

export const tickerActor = fromCallback<Tick, TickerInput>(({ input: { clock, tick_ms }, system }) => {
  let timer: unknown;
  let stopped = false;

  /** Ticks missed in a stall are not made up for. Messages that arrived during it are handled first. */
  const arm = (): void => {
    timer = clock.setTimeout(() => clock.soon(sendTick), tick_ms);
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

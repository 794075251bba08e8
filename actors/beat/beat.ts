/** The actor that sends a periodic tick to the actors that keep time. */
import { fromCallback } from 'xstate';
import type { Clock } from '../../common/base/clock.js';
import { durationText } from '../../common/text/durations.js';
import { post } from '../shared/messages/dispatch.js';
import type { BeatMessage, Tick } from '../shared/messages/tick.js';
import type { NodeSettings, RuntimeStats } from '../shared/ports.js';
import { isDormant } from '../shared/views/dormant.js';
import { offerSummary } from '../shared/views/summaries.js';

export interface BeatInput {
  readonly clock: Clock;
  readonly vitals: Pick<RuntimeStats, 'noteDelay'>;
  readonly settings: Pick<NodeSettings, 'tick_ms' | 'event_feed' | 'backup_schedule'>;
}

/** Actors that are dormant, or whose work is not urgent, get one tick in this many. */
const SLOW_TICKS = 4;
/** A tick makes the state actor flush. That costs as much as several puts, so flushes are this many ticks apart. */
const FLUSH_TICKS = 10;
/** With long ticks they are fewer, because a snapshot's installation and a full log wait for the flush. */
const FLUSH_MS_MAX = 500;
/** A timer that is later than this shows a stall. */
const STALL_MS = 5;

/** The actors that may need this tick. Ticks are most of an idle node's work, so dormant ones are left out later. */
function receiversOf({ settings }: BeatInput, isSlowTick: boolean, isFlushDue: boolean) {
  // False stands for an actor that does not get this tick.
  return [
    'raft',
    isFlushDue && 'state',
    'requests',
    'peers',
    'members',
    isSlowTick && 'snapshot',
    isSlowTick && 'compactor',
    isSlowTick && 'hashCheck',
    settings.backup_schedule !== undefined && 'backupSchedule',
    'leaseTicker',
    'coordination',
    'watchHub',
    settings.event_feed && 'eventFeed',
  ] as const;
}

export const beatActor = fromCallback<BeatMessage, BeatInput>(({ input, system, receive }) => {
  const { clock, vitals, settings } = input;
  const flush_ticks = Math.min(FLUSH_TICKS, FLUSH_MS_MAX / settings.tick_ms);
  let timer: unknown;
  let ticks = 0;
  let lastFlushTick = -Infinity;
  let hasUnflushed = false;
  let stopped = false;

  /** Ticks missed in a stall are not made up for. Messages that arrived during it are handled first. */
  const arm = (): void => {
    const due_ms = clock.now_ms() + settings.tick_ms;
    timer = clock.setTimeout(() => {
      const late_ms = clock.now_ms() - due_ms;
      // Measured here because a timer of its own would wake an idle node more often than all its work does.
      vitals.noteDelay(late_ms);
      if (late_ms > STALL_MS) clock.soon(sendTick);
      else sendTick();
    }, settings.tick_ms);
  };
  const sendTick = (): void => {
    if (stopped) return;
    arm();
    const tick: Tick = { type: 'tick', now_ms: clock.now_ms() };
    const isSlowTick = ticks % SLOW_TICKS === 0;
    const isFlushDue = hasUnflushed && ticks - lastFlushTick >= flush_ticks;
    if (isFlushDue) lastFlushTick = ticks;
    ticks++;
    for (const address of receiversOf(input, isSlowTick, isFlushDue)) {
      if (address === false || stopped) continue;
      if (isSlowTick || !isDormant(system, address)) post(system, address, tick);
    }
  };

  // The apply actor reports how many batches wait for a flush.
  receive(({ batches }) => {
    hasUnflushed = batches > 0;
  });
  offerSummary(system, 'beat', () => ({
    state: 'ticking',
    queued: 0,
    facts: {
      'tick every': durationText(settings.tick_ms),
      'ticks sent': ticks,
    },
  }));
  arm();
  return () => {
    stopped = true;
    clock.clearTimeout(timer);
  };
});

/** The actor that sends a periodic tick to the actors that keep time. */
import { fromCallback } from 'xstate';
import type { Clock } from '../machines/common/base/clock.js';
import type { FlushBarrier } from './apply/apply.js';
import { post, type System } from './dispatch.js';
import type { Tick } from './tick.js';
import type { NodeSettings, RuntimeStats } from './ports.js';
import { raftNow } from './raft/raft.js';
import type { LeaseView } from '../store/ports.js';

export interface TickerInput {
  readonly clock: Clock;
  readonly kv: { readonly leases: Pick<LeaseView, 'size'> };
  readonly vitals: Pick<RuntimeStats, 'noteDelay'>;
  readonly settings: Pick<
    NodeSettings,
    'tick_ms' | 'heartbeat_ticks' | 'single_ticks' | 'event_feed' | 'backup_schedule'
  >;
  readonly barrier: Pick<FlushBarrier, 'hasUnwritten'>;
}

/** Actors whose deadlines are seconds or hours away get one tick in this many. */
const SLOW_TICKS = 4;
/** An idle node has no messages waiting, unless its timer is later than this. */
const STALL_MS = 5;

/** Ticks are most of an idle node's work, so none goes to an actor that has nothing to wait for. */
function receiversOf({ settings, barrier }: TickerInput, number: number) {
  return [
    'raft',
    barrier.hasUnwritten() && 'state',
    'requests',
    'peers',
    'members',
    ...(number % SLOW_TICKS === 0 ? (['snapshot', 'compactor', 'hashCheck'] as const) : []),
    settings.backup_schedule !== undefined && 'backupSchedule',
    'leaseTicker',
    'coordination',
    'watchHub',
    settings.event_feed && 'eventFeed',
  ] as const;
}

/**
 * Whether nothing here needs a tick before the next heartbeat. Being woken costs an idle node more than the ticks do,
 * so it then gets those of one heartbeat interval together. A follower that misses a heartbeat counts singly again.
 */
function isIdle({ settings, barrier, kv }: TickerInput, system: System): boolean {
  const raft = raftNow(system)?.context;
  if (raft === undefined || raft.leader === null || settings.single_ticks === true || barrier.hasUnwritten())
    return false;
  if (raft.leader === raft.self) return kv.leases.size === 0 && !settings.event_feed;
  return raft.ticks - raft.heard_tick < settings.heartbeat_ticks;
}

export const tickerActor = fromCallback<Tick, TickerInput>(({ input, system }) => {
  const { clock, vitals, settings } = input;
  let timer: unknown;
  let ticks = 0;
  let stopped = false;

  /** Ticks missed in a stall are not made up for. Messages that arrived during it are handled first. */
  const arm = (count: number): void => {
    const due_ms = clock.now_ms() + count * settings.tick_ms;
    timer = clock.setTimeout(() => {
      const late_ms = clock.now_ms() - due_ms;
      // Measured here because a timer of its own would wake an idle node more often than all its work does.
      vitals.noteDelay(late_ms);
      if (count > 1 && late_ms < STALL_MS) sendTicks(count);
      else clock.soon(() => sendTicks(count));
    }, count * settings.tick_ms);
  };
  const sendTicks = (count: number): void => {
    if (stopped) return;
    arm(isIdle(input, system) ? settings.heartbeat_ticks : 1);
    const tick: Tick = { type: 'tick', now_ms: clock.now_ms() };
    for (let sent = 0; sent < count; sent++) {
      for (const address of receiversOf(input, ticks++)) if (address !== false && !stopped) post(system, address, tick);
    }
  };

  arm(1);
  return () => {
    stopped = true;
    clock.clearTimeout(timer);
  };
});

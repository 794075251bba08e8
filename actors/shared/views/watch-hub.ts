/** What other actors may read of the watch hub. */
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface WatcherMemoryUse {
  readonly watcher_memory_in_use: number;
  /** The limit for new watchers. Resuming watchers, and those of clients with few watchers, may exceed it. */
  readonly watcher_memory_limit: number;
}

/** This member's watch statistics. */
export interface WatchStats extends WatcherMemoryUse {
  readonly watch_streams: number;
  readonly watchers: number;
  /** Watchers that are not live. */
  readonly watchers_behind: number;
  /** Events that wait to be sent. */
  readonly events_pending: number;
  readonly events_sent: number;
}

const noWatchers: WatchStats = {
  watch_streams: 0,
  watchers: 0,
  watchers_behind: 0,
  events_pending: 0,
  events_sent: 0,
  watcher_memory_in_use: 0,
  watcher_memory_limit: 0,
};

export const watchStatsNow = (system: System): WatchStats =>
  viewOf<() => WatchStats>(system, 'watchHub')?.() ?? noWatchers;

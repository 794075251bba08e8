/** What other actors may read of the watch hub. */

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

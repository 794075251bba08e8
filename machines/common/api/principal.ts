/** On whose behalf a request, a watcher, an inspection or a drill is served. */

export type Principal =
  /** A client that has not said who it is. */
  | { readonly type: 'anonymous' }
  /** The member itself: lease expiry, compaction, health checks, scheduled backups. */
  | { readonly type: 'member' };

export const ANONYMOUS: Principal = { type: 'anonymous' };

/** [safety] Only the node's own code names it. No decoder returns it, so no message can claim it. */
export const MEMBER: Principal = { type: 'member' };

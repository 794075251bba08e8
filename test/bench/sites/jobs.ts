/**
 * What a caller at a site is asked to do. It reads one job from each line of its input, and prints one line with the
 * milliseconds of the job's calls. `caller.ts` and `etcd-load/site.go` do the same, each with its own client.
 */

export interface Job {
  /**
   * - `watch` ends when the watcher is created, and `lock` after the unlock.
   * - `handover` lasts from the start of an unlock until a second client, which has waited, has the lock.
   * - `listen` starts a watcher. `events` ends it, and gives the time from the start of each put to its event.
   * - Only etcd's client has `service-handover`, by etcd's lock service, and `dial`, which opens a TCP connection.
   */
  readonly call:
    | 'put'
    | 'get'
    | 'get-serializable'
    | 'watch'
    | 'lock'
    | 'handover'
    | 'service-handover'
    | 'listen'
    | 'events'
    | 'dial';
  readonly count: number;
  /** Before each call. */
  readonly pause_ms?: number;
  /** Calls do not wait for each other, and their pauses vary by half, so that they fall in step with no timer. */
  readonly steady?: boolean;
  /** What `dial` connects to. */
  readonly address?: string;
}

export const SITE_KEY = 'key';
export const SITE_VALUE_BYTES = 100;
/** No lease is renewed during a run. */
export const SITE_TTL_MS = 600_000;

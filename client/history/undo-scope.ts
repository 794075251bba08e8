/** What the parts of an undo share: the range, the client, and the way to send a request. */
import { clockOf } from '../clock.js';
import { isLimitedForNow, pause } from '../connection/wait.js';
import type { Leases } from '../lease-types.js';
import type { CallOptions, Kv } from '../types.js';

const RETRY_MS = 250;

/** All that the undo of one key needs of a client. */
export interface UndoClient {
  readonly kv: Kv;
  readonly lease: Pick<Leases, 'timeToLive'>;
}

export interface Scope {
  readonly client: UndoClient;
  readonly key: Uint8Array;
  /** Undefined for a single key. */
  readonly rangeEnd: Uint8Array | undefined;
  readonly options: CallOptions;
  readonly report: (progress: string) => void;
}

/**
 * The undo of a prefix waits for rate limits, so that it does not stop halfway. A request that a rate limit has refused
 * was not applied, so it is safe to send it again.
 */
export async function paced<T>(scope: Scope, request: () => Promise<T>, signal = scope.options.signal): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (scope.rangeEnd === undefined || !isLimitedForNow(error)) throw error;
      scope.report(`waiting: ${(error as Error).message}`);
      await pause(clockOf(scope.client), RETRY_MS, signal);
    }
  }
}

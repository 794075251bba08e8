/** A key that exists as long as its process runs: it is on a lease, and is put again if that or the key is lost. */
import { isAboutRights, isError, QuorateError } from '../../common/api/errors.js';
import { type OptionNames, optionsOf } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { type Closing, disposable } from '../disposable.js';
import { keyMissing, op } from '../txn.js';
import type { Bytes, Client } from '../types.js';
import { type Inspect, openSession, type Session } from './session.js';
import { shutdownOf } from './shutdown.js';
import { awaitDeletion } from './wait-for-event.js';
import { onAbort, pause, withinLimits } from '../connection/wait.js';

/** Options of a key that exists as long as this process runs. */
export interface PresenceOptions {
  /** How long the key outlives a process that died; default 10,000. */
  readonly ttlMs?: number | undefined;
  readonly inspect?: Inspect | undefined;
}

/** `await using` leaves. */
export interface Presence extends Closing {
  /**
   * Whether the key exists, as far as this process knows; its value may be that of another process with the same key.
   * A deletion is seen, and repaired, only by a user who may read the key.
   */
  readonly here: boolean;
  /** Puts another value. */
  update(value: Bytes): Promise<void>;
  /** Revokes the lease, which deletes the key. The event's `cause` distinguishes this from an expiry. */
  leave(): Promise<void>;
}

const OPTIONS: OptionNames<PresenceOptions> = { ttlMs: true, inspect: true };
const DEFAULT_TTL_MS = 10_000;
const PAUSE_MS = 500;

/**
 * Resolves when the key is put, and rejects if that fails. Later losses are repaired silently. `atClose` says what
 * becomes of the key when the client closes.
 */
export async function openPresence(
  client: Client,
  key: string,
  value: Bytes,
  options: PresenceOptions = {},
  atClose: 'leaves' | 'expires' = 'leaves',
): Promise<Presence> {
  const { ttlMs = DEFAULT_TTL_MS, inspect } = optionsOf('register, join or startWork', options, OPTIONS);
  const shutdown = shutdownOf(client);
  const gone = new AbortController();
  let now = value;
  let tenure: Tenure;
  const arrive = async (): Promise<void> => {
    const session = await openSession(client, { ttlMs, inspect, signal: gone.signal });
    const own: Tenure = { session, exists: false };
    tenure = own;
    try {
      const put = () => client.kv.put(key, now, { lease: session.lease });
      const { header } = await shutdown.waitFor(withinLimits(client, put));
      void keepKey(own, key, () => now, header.revision);
    } catch (error) {
      // The put may have been applied.
      session.close().catch(() => undefined);
      throw error;
    }
    void session.lost.then(comeBack);
  };
  const comeBack = async (): Promise<void> => {
    while (!gone.signal.aborted) {
      try {
        return await arrive();
      } catch (error) {
        if (isCanceled(error)) return;
        await pause(clockOf(client), PAUSE_MS, gone.signal).catch(() => undefined);
      }
    }
  };
  await arrive();
  if (atClose === 'leaves') {
    const unhook = shutdown.onBegin(() => gone.abort());
    onAbort(gone.signal, unhook);
  }
  const presence: Omit<Presence, keyof Closing> = {
    get here() {
      return tenure.exists && tenure.session.alive;
    },
    update: async (next) => {
      now = next;
      await withinLimits(client, () => client.kv.put(key, now, { lease: tenure.session.lease }));
    },
    leave: async () => {
      gone.abort();
      await tenure.session.close();
    },
  };
  return disposable(presence, async () => {
    gone.abort();
    await tenure.session[Symbol.asyncDispose]();
  });
}

/** The time of one lease. */
interface Tenure {
  readonly session: Session;
  exists: boolean;
}

/** The client is closed, or the session has ended. */
const isCanceled = (error: unknown): boolean => error instanceof QuorateError && error.code === 'Canceled';

/**
 * Puts the key again whenever it is deleted after `revision`, until the session ends. It never replaces a value, so two
 * processes with one key do not take turns. Attempts are PAUSE_MS apart, in case another program keeps deleting it.
 */
async function keepKey(tenure: Tenure, key: string, value: () => Bytes, revision: number): Promise<void> {
  const { client, lease, signal } = tenure.session;
  const clock = clockOf(client);
  let due_ms = 0;
  tenure.exists = true;
  while (!signal.aborted) {
    try {
      if (tenure.exists) await awaitDeletion(client, key, revision + 1, signal);
    } catch (error) {
      if (isAboutRights(error)) return;
    }
    tenure.exists = false;
    try {
      if (clock.now_ms() < due_ms) await pause(clock, due_ms - clock.now_ms(), signal);
      if (signal.aborted) return;
      due_ms = clock.now_ms() + PAUSE_MS;
      const put = op.put(key, value(), { lease });
      ({ revision } = (await client.kv.txn().if(keyMissing(key)).then(put).commit({ signal })).header);
      tenure.exists = true;
    } catch (error) {
      // Without the lease, the session reports its loss at the next renewal.
      if (isCanceled(error) || isError(error, 'LeaseNotFound')) return;
    }
  }
}

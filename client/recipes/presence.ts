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
/** The pause between two tries to put the key again. */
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
  const leaving = new AbortController();
  let latestValue = value;
  let registration: Registration;
  const register = async (): Promise<void> => {
    const session = await openSession(client, { ttlMs, inspect, signal: leaving.signal });
    const registered: Registration = { session, exists: false };
    registration = registered;
    try {
      const put = () => client.kv.put(key, latestValue, { lease: session.lease });
      const { header } = await shutdown.waitFor(withinLimits(client, put));
      void keepKey(registered, key, () => latestValue, header.revision);
    } catch (error) {
      // The put may have been applied.
      session.close().catch(() => undefined);
      throw error;
    }
    void session.lost.then(registerAgain);
  };
  const registerAgain = async (): Promise<void> => {
    while (!leaving.signal.aborted) {
      try {
        return await register();
      } catch (error) {
        if (isCanceled(error)) return;
        await pause(clockOf(client), PAUSE_MS, leaving.signal).catch(() => undefined);
      }
    }
  };
  await register();
  if (atClose === 'leaves') {
    const unhook = shutdown.onBegin(() => leaving.abort());
    onAbort(leaving.signal, unhook);
  }
  const presence: Omit<Presence, keyof Closing> = {
    get here() {
      return registration.exists && registration.session.alive;
    },
    update: async (next) => {
      latestValue = next;
      await withinLimits(client, () => client.kv.put(key, latestValue, { lease: registration.session.lease }));
    },
    leave: async () => {
      leaving.abort();
      await registration.session.close();
    },
  };
  return disposable(presence, async () => {
    leaving.abort();
    await registration.session[Symbol.asyncDispose]();
  });
}

/** The key's state under one session. A lost session is replaced, together with this record. */
interface Registration {
  readonly session: Session;
  /** Whether the key exists, as far as this process knows. */
  exists: boolean;
}

/** The client is closed, or the session has ended. */
const isCanceled = (error: unknown): boolean => error instanceof QuorateError && error.code === 'Canceled';

/**
 * Puts the key again whenever it is deleted after `revision`, until the session ends. It never replaces a value, so two
 * processes with one key do not take turns. Attempts are PAUSE_MS apart, in case another program keeps deleting it.
 */
async function keepKey(registration: Registration, key: string, value: () => Bytes, revision: number): Promise<void> {
  const { client, lease, signal } = registration.session;
  const clock = clockOf(client);
  let due_ms = 0;
  registration.exists = true;
  while (!signal.aborted) {
    try {
      if (registration.exists) await awaitDeletion(client, key, revision + 1, signal);
    } catch (error) {
      // A user who may not read the key cannot watch it. After any other error, the key is put if it is missing.
      if (isAboutRights(error)) return;
    }
    registration.exists = false;
    try {
      if (clock.now_ms() < due_ms) await pause(clock, due_ms - clock.now_ms(), signal);
      if (signal.aborted) return;
      due_ms = clock.now_ms() + PAUSE_MS;
      const put = op.put(key, value(), { lease });
      const { header } = await client.kv.txn().if(keyMissing(key)).then(put).commit({ signal });
      revision = header.revision;
      registration.exists = true;
    } catch (error) {
      // Without the lease, the session reports its loss at the next renewal.
      if (isCanceled(error) || isError(error, 'LeaseNotFound')) return;
    }
  }
}

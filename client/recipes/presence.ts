/** A key that exists as long as its process runs: it is on a lease, and is put again if that or the key is lost. */
import { isAboutRights, isError, QuorateError } from '../../common/api/errors.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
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

const OPTIONS: OptionKinds<PresenceOptions> = { ttlMs: 'number', inspect: 'inspector' };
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
): Promise<Presence & { readonly mayHavePutAfter: (revision: number) => boolean }> {
  const { ttlMs = DEFAULT_TTL_MS, inspect } = optionsOf('register, join or startWork', options, OPTIONS);
  const leaving = new AbortController();
  const kept = new KeptKey(client, key, value, { ttlMs, inspect, signal: leaving.signal });
  await kept.register();
  if (atClose === 'leaves') {
    const unhook = shutdownOf(client).onBegin(() => leaving.abort());
    onAbort(leaving.signal, unhook);
  }
  const leave = (): Promise<void> => {
    leaving.abort();
    return kept.revoke();
  };
  const presence = {
    get here() {
      return kept.exists;
    },
    update: (next: Bytes) => kept.update(next),
    mayHavePutAfter: (revision: number) => kept.mayHavePutAfter(revision),
    leave,
  };
  // Disposal never throws: a lease that cannot be revoked expires.
  return disposable(presence, () => leave().catch(() => undefined));
}

/** Keeps a key on the lease of one session after another, until the sessions' signal aborts. */
class KeptKey {
  #value: Bytes;
  /** Set by the first `register`, which comes before any other use. */
  #current!: Registration;
  /** The puts that are open, or have failed with an unknown outcome. */
  #putsInDoubt = 0;
  #lastPutRevision = 0;

  constructor(
    private readonly client: Client,
    private readonly key: string,
    value: Bytes,
    private readonly sessionOptions: PresenceOptions & { readonly signal: AbortSignal },
  ) {
    this.#value = value;
  }

  get exists(): boolean {
    return this.#current.exists && this.#current.session.alive;
  }

  mayHavePutAfter(revision: number): boolean {
    return this.#putsInDoubt > 0 || this.#lastPutRevision > revision;
  }

  /** Puts the key under a new session, which is replaced when it is lost. */
  async register(): Promise<void> {
    const session = await openSession(this.client, this.sessionOptions);
    this.#current = { session, exists: false };
    try {
      const revision = await shutdownOf(this.client).waitFor(this.#put());
      void keepKey(this.#current, this.key, () => this.#value, revision);
    } catch (error) {
      // The put may have been applied.
      session.close().catch(() => undefined);
      throw error;
    }
    void session.lost.then(() => this.#replaceSession());
  }

  async update(value: Bytes): Promise<void> {
    this.#value = value;
    await this.#put();
  }

  revoke(): Promise<void> {
    return this.#current.session.close();
  }

  /** Waits out a rate limit, and returns the revision of the put. */
  async #put(): Promise<number> {
    const put = () => this.client.kv.put(this.key, this.#value, { lease: this.#current.session.lease });
    this.#putsInDoubt++;
    const { header } = await withinLimits(this.client, put).catch((error: unknown) => {
      if (error instanceof QuorateError && !error.maybe_applied) this.#putsInDoubt--;
      throw error;
    });
    this.#putsInDoubt--;
    this.#lastPutRevision = Math.max(this.#lastPutRevision, header.revision);
    return header.revision;
  }

  async #replaceSession(): Promise<void> {
    const { signal } = this.sessionOptions;
    while (!signal.aborted) {
      try {
        return await this.register();
      } catch (error) {
        if (isCanceled(error)) return;
        await pause(clockOf(this.client), PAUSE_MS, signal).catch(() => undefined);
      }
    }
  }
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

/** A key that exists as long as its process runs: it is on a lease, and is put again if that or the key is lost. */
import { isAboutRights, isError, QuorateError } from '../../common/api/errors.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { type Closing, disposable } from '../convert/disposable.js';
import { keyMissing, op } from '../txn.js';
import type { Bytes, CallOptions, Client } from '../types.js';
import { Lapse } from '../values/lapse.js';
import { type Inspect, openSession, type Session } from './session.js';
import { awaitDeletion } from './wait-for-event.js';
import { isFinal, onAbort, pause, whenAborted } from '../connection/wait.js';
import { clockOf, shutdownOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';
import { callOptionsOf } from '../arguments/option-names.js';

/** Options of a key that exists as long as this process runs. */
export interface PresenceOptions {
  /** How long the key outlives a process that died; default 10,000. */
  readonly ttlMs?: number | undefined;
  /** Removes the key when it aborts, also while the key is being put. */
  readonly signal?: AbortSignal | undefined;
  readonly inspect?: Inspect | undefined;
}

/** `await using` leaves. */
export interface Presence extends Closing {
  /**
   * Whether the key exists, as far as this process knows; its value may be that of another process with the same key.
   * A deletion is seen at once, and repaired, only by a user who may read the key.
   */
  readonly here: boolean;
  /** Puts another value. If this rejects, the value is not put later either, unless the error has `maybe_applied`. */
  update(value: Bytes, options?: CallOptions): Promise<void>;
  /** Revokes the lease, which deletes the key. The event's `cause` distinguishes this from an expiry. */
  leave(): Promise<void>;
}

const OPTIONS: OptionKinds<PresenceOptions> = { ttlMs: 'number', signal: 'signal', inspect: 'inspector' };
const DEFAULT_TTL_MS = 10_000;
/** The pause between two tries to put the key again. */
const PAUSE_MS = 500;
/** The pause after a refused watch of the key doubles up to this, since the user may never get to read it. */
const REFUSED_PAUSE_MAX_MS = 60_000;

/**
 * Resolves when the key is put, and rejects if that fails. Later losses are repaired, and logged if that fails or takes
 * long. `atClose` says what becomes of the key when the client closes.
 */
export async function openPresence(
  client: Client,
  key: string,
  value: Bytes,
  options: PresenceOptions = {},
  atClose: 'leaves' | 'expires' = 'leaves',
): Promise<Presence & { readonly mayHavePutAfter: (revision: number) => boolean }> {
  const { ttlMs = DEFAULT_TTL_MS, signal, inspect } = optionsOf('register, join or startWork', options, OPTIONS);
  const leaving = new AbortController();
  const ended = signal ? AbortSignal.any([signal, leaving.signal]) : leaving.signal;
  const kept = new KeptKey(client, key, value, { ttlMs, inspect, signal: ended });
  await kept.register();
  if (atClose === 'leaves') {
    const unhook = shutdownOf(client).onBegin(() => leaving.abort());
    whenAborted(ended, unhook);
  }
  const leave = (): Promise<void> => {
    leaving.abort();
    return kept.revoke();
  };
  const presence = {
    get here() {
      return kept.exists;
    },
    update: async (next: Bytes, call?: CallOptions) => kept.update(next, callOptionsOf('update or report', call)),
    mayHavePutAfter: (revision: number) => kept.mayHavePutAfter(revision),
    leave,
  };
  // Disposal never throws: a lease that cannot be revoked expires.
  return disposable(presence, () => leave().catch(() => undefined));
}

/** Keeps a key on the lease of one session after another, until the sessions' signal aborts. */
class KeptKey {
  /** The value that was put last, and then those of the updates that are under way. The newest is what is put. */
  #values: { readonly value: Bytes }[];
  readonly #lapse: Lapse;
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
    this.#values = [{ value }];
    this.#lapse = new Lapse(client, `the key ${JSON.stringify(String(key))} of this process`);
  }

  get #value(): Bytes {
    return this.#values.at(-1)?.value ?? '';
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
      const revision = await shutdownOf(this.client).waitFor(this.#put({ signal: this.sessionOptions.signal }));
      this.#lapse.end();
      void keepKey(this.#current, this.key, () => this.#value, revision, this.#lapse);
    } catch (error) {
      // The put may have been applied.
      session.close().catch(() => undefined);
      throw error;
    }
    void session.lost.then(() => this.#replaceSession());
  }

  async update(value: Bytes, call: CallOptions): Promise<void> {
    const update = { value };
    this.#values.push(update);
    try {
      await this.#put(call);
    } catch (error) {
      const mayBeApplied = error instanceof QuorateError && error.maybe_applied;
      if (!mayBeApplied) this.#values = this.#values.filter((each) => each !== update);
      throw error;
    } finally {
      this.#values = this.#values.slice(Math.max(0, this.#values.indexOf(update)));
    }
  }

  revoke(): Promise<void> {
    return this.#current.session.close();
  }

  /** Returns the revision of the put. */
  async #put(options: CallOptions): Promise<number> {
    const { lease } = this.#current.session;
    const scope = Scope.ofCall(this.client, options).with({ line: this.key });
    const putting = scope.send(({ kv }, call) => kv.put(this.key, this.#value, { lease, ...call }));
    this.#putsInDoubt++;
    const { header } = await putting.catch((error: unknown) => {
      if (error instanceof QuorateError && !error.maybe_applied) this.#putsInDoubt--;
      throw error;
    });
    this.#putsInDoubt--;
    this.#lastPutRevision = Math.max(this.#lastPutRevision, header.revision);
    return header.revision;
  }

  async #replaceSession(): Promise<void> {
    const { signal } = this.sessionOptions;
    this.#lapse.begin();
    while (!signal.aborted) {
      try {
        return await this.register();
      } catch (error) {
        if (isCanceled(error)) break;
        noteFailure(this.#lapse, error);
        await pause(clockOf(this.client), PAUSE_MS, signal).catch(() => undefined);
      }
    }
    this.#lapse.stopTimer();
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

/** A lease without keys shows that even to a user who may not read them. */
const mayHaveKeys = (scope: Scope, id: bigint): Promise<boolean> =>
  scope
    .send(({ lease }, call) => lease.timeToLive(id, { keys: true, ...call }))
    .then(
      ({ keys }) => keys.length > 0,
      () => true,
    );

/** A lease that has just ended is replaced by the next try. */
function noteFailure(lapse: Lapse, error: unknown): void {
  if (isFinal(error) && !isError(error, 'LeaseNotFound')) lapse.report(error);
  else lapse.begin(error);
}

/**
 * Puts the key again whenever it is deleted after `revision`, until the session ends. It never replaces a value, so two
 * processes with one key do not take turns. Attempts are PAUSE_MS apart, in case another program keeps deleting it.
 */
async function keepKey(
  registration: Registration,
  key: string,
  value: () => Bytes,
  revision: number,
  lapse: Lapse,
): Promise<void> {
  const { client, lease, signal } = registration.session;
  // Each try puts the latest value, so one must not outlast an outage.
  const scope = Scope.ofCall(client, { signal }).with({ line: key });
  const { clock } = scope;
  let due_ms = 0;
  let refused_ms = PAUSE_MS;
  onAbort(signal, () => lapse.stopTimer());
  registration.exists = true;
  while (!signal.aborted) {
    try {
      if (registration.exists) await awaitDeletion(scope, key, revision + 1);
    } catch (error) {
      // A user who may not read the key cannot watch it. After any other error, the key is put if it is missing.
      if (isAboutRights(error)) {
        refused_ms = Math.min(2 * refused_ms, REFUSED_PAUSE_MAX_MS);
        await scope.pause(refused_ms, 'background').catch(() => undefined);
        if (await mayHaveKeys(scope, lease)) continue;
      }
    }
    registration.exists = false;
    try {
      if (clock.now_ms() < due_ms) await scope.pause(due_ms - clock.now_ms());
      if (signal.aborted) return;
      due_ms = clock.now_ms() + PAUSE_MS;
      const { header } = await scope.commit([keyMissing(key)], [op.put(key, value(), { lease })]);
      revision = header.revision;
      registration.exists = true;
      lapse.end();
    } catch (error) {
      // Without the lease, the session reports its loss at the next renewal.
      if (isCanceled(error) || isError(error, 'LeaseNotFound')) return;
      noteFailure(lapse, error);
    }
  }
}

/** A key that exists as long as its process runs: it is on a lease, and is put again if the lease is lost. */
import { QuorateError } from '../../machines/common/api/errors.js';
import { clockOf } from '../clock.js';
import type { Bytes, Client } from '../types.js';
import { type Inspect, openSession, type Session } from './session.js';
import { pause } from './wait.js';

export interface PresenceOptions {
  /** How long the key outlives a process that died; default 10,000. */
  readonly ttlMs?: number | undefined;
  readonly inspect?: Inspect | undefined;
}

export interface Presence {
  /** Whether the key exists, as far as this process knows. */
  readonly here: boolean;
  /** Puts another value. */
  update(value: Bytes): Promise<void>;
  /** Revokes the lease, which deletes the key. The event's `cause` distinguishes this from an expiry. */
  leave(): Promise<void>;
}

const DEFAULT_TTL_MS = 10_000;
const PAUSE_MS = 500;

/** Resolves when the key is put, and rejects if that fails. Later losses are repaired silently. */
export async function openPresence(
  client: Client,
  key: string,
  value: Bytes,
  options: PresenceOptions = {},
): Promise<Presence> {
  const { ttlMs = DEFAULT_TTL_MS, inspect } = options;
  const gone = new AbortController();
  let now = value;
  let session: Session;
  const put = async (): Promise<void> => void (await client.kv.put(key, now, { lease: session.lease }));
  const arrive = async (): Promise<void> => {
    const opened = await openSession(client, { ttlMs, inspect });
    session = opened;
    try {
      await put();
    } catch (error) {
      opened.orphan();
      throw error;
    }
    void opened.lost.then(() => void comeBack());
  };
  const comeBack = async (): Promise<void> => {
    while (!gone.signal.aborted) {
      try {
        await arrive();
        if (gone.signal.aborted) await session.close();
        return;
      } catch (error) {
        if (error instanceof QuorateError && error.code === 'Canceled') return; // the client is closed
        await pause(clockOf(client), PAUSE_MS, gone.signal).catch(() => undefined);
      }
    }
  };
  await arrive();
  return {
    get here() {
      return session.alive;
    },
    update: async (next) => {
      now = next;
      await put();
    },
    leave: async () => {
      gone.abort();
      await session.close();
    },
  };
}

/** The loop of a caller, and a put that is recorded. */
import { type Client, QuorateError } from '../../../../client/index.js';
import { pause } from '../../../../server/process/clock.js';
import { PAUSE_AFTER_FAILURE_MS } from '../patience.js';
import { now_ms } from '../record.js';
import type { Round } from '../round.js';

/** Repeats a step until the round ends. Calls may fail under faults, so only other errors end it. */
export async function repeat({ signal }: Round, pause_ms: number, step: () => Promise<unknown>): Promise<void> {
  while (!signal.aborted) {
    try {
      await step();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      await pause(PAUSE_AFTER_FAILURE_MS);
    }
    await pause(pause_ms);
  }
}

export async function recordedPut({ record }: Round, client: Client, key: string, value: string): Promise<void> {
  const began_ms = now_ms();
  const { header } = await client.kv.put(key, value);
  record.writes.push({ revision: header.revision, key, value, began_ms, ended_ms: now_ms() });
}

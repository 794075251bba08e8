/** The loop of a caller, and a put that is recorded. */
import { type Client, QuorateError } from '../../../../client/index.js';
import { MINUTE_MS } from '../../../../common/text/durations.js';
import { pause } from '../../../../server/system/clock.js';
import { PAUSE_AFTER_FAILURE_MS } from '../patience.js';
import { now_ms } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { isGrpcError } from './grpc.js';

/** On a slow machine, work of many calls may fail for a whole round. */
const SUCCESS_AGE_MS_MAX = 5 * MINUTE_MS;

type Step = () => Promise<unknown>;

/** Repeats a step until the round ends. Calls may fail under faults, so only other errors end it. */
export async function repeat({ signal }: Round, pause_ms: number, step: Step): Promise<void> {
  while (!signal.aborted) {
    try {
      await step();
    } catch (error) {
      if (!(error instanceof QuorateError || isGrpcError(error))) throw error;
      await pause(PAUSE_AFTER_FAILURE_MS);
    }
    await pause(pause_ms);
  }
}

/** Like `repeat`, for work that must succeed now and then. Otherwise its check would pass without seeing anything. */
export function keepWorking(round: Round, work: string, pause_ms: number, step: Step): Promise<void> {
  const { successes } = round;
  if (!successes.has(work)) successes.set(work, 0);
  return repeat(round, pause_ms, async () => {
    await step();
    successes.set(work, now_ms());
  });
}

/** Resolves when each kind of work has succeeded since then, by default lately. */
export async function untilAllWork({ successes }: Round, since_ms = now_ms() - SUCCESS_AGE_MS_MAX): Promise<void> {
  for (const work of successes.keys()) await until(`${work} succeeds`, () => (successes.get(work) ?? 0) > since_ms);
}

export async function recordedPut({ record }: Round, client: Client, key: string, value: string): Promise<void> {
  const began_ms = now_ms();
  const { header } = await client.kv.put(key, value);
  record.writes.push({ revision: header.revision, key, value, began_ms, ended_ms: now_ms() });
}

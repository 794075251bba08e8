/** Two tenants under the same limits. One stays far below them, and the other exceeds each of them. */
import { QuorateError } from '../../../../client/index.js';
import { now_ms } from '../record.js';
import type { Round } from '../round.js';
import { keepWorking, recordedPut, repeat } from './repeat.js';

const FLOODING_CALLERS = 24;

/** At most ten small calls a second, one at a time. */
export async function callWithinLimits(round: Round): Promise<void> {
  const { deployment, record, chance } = round;
  const client = await deployment.connect('quiet');
  await keepWorking(round, 'a call of the quiet tenant', 100, async () => {
    const key = `tenants/quiet/${chance.below(0, 20)}`;
    const began_ms = now_ms();
    const call = chance.happens(0.5) ? client.kv.get(key) : recordedPut(round, client, key, `${began_ms}`);
    const error = await call.then(() => '', String);
    record.quietCalls.push({ caller: 'quiet', error, began_ms, ended_ms: now_ms() });
    await call;
  });
  await deployment.disconnect(client);
}

/** Its writers and its readers have a client each, since the calls of one client wait for each other. */
export async function flood(round: Round): Promise<void> {
  const { deployment, record, chance } = round;
  const writer = await deployment.connect('flood');
  const reader = await deployment.connect('flood');
  const write = (): Promise<unknown> => {
    const key = `tenants/flood/${chance.below(0, 1_000)}`;
    if (chance.happens(0.1)) return writer.kv.delete(key, { prefix: true });
    return recordedPut(round, writer, key, chance.bytes(chance.below(8, 2_000)).toHex());
  };
  const read = (): Promise<unknown> => reader.kv.get('tenants/flood/', { prefix: true });
  const countRefusal = (error: unknown): void => {
    if (!(error instanceof QuorateError)) throw error;
    if (error.code === 'ResourceExhausted') record.floodRefusals++;
  };
  const calls = Array.from({ length: FLOODING_CALLERS }, () => [write, read]).flat();
  await Promise.all(calls.map((call) => repeat(round, 50, () => call().catch(countRefusal))));
  await deployment.disconnect(writer);
  await deployment.disconnect(reader);
}

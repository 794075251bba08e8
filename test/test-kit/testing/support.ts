/** What the suites of `quorate/testing` share, and their seed unless one is given. */
import { setImmediate as turn } from 'node:timers/promises';
import { type Client, createMutex, type Lock, openSession } from '../../../client/index.js';

process.env['QUORATE_TEST_SEED'] ??= '1';

export async function valueOf(client: Client, key: string): Promise<string | undefined> {
  const [found] = (await client.kv.get(key)).kvs;
  return found && new TextDecoder().decode(found.value);
}

export const mutexOf = async (client: Client, ttlMs = 10_000): Promise<Lock> =>
  createMutex(await openSession(client, { ttlMs }), 'lock');

/** Leaves the cluster alone, as a test does that waits for a file or a socket. */
export async function doSomethingElse(): Promise<void> {
  for (let turns = 0; turns < 20; turns++) await turn();
}

/** Finds the member that leads a cluster of processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../../client/index.js';

/** The first of these members to say that it leads. Waits out an election, and passes over those that do not answer. */
export async function leaderOf(client: Client, names: readonly string[]): Promise<string> {
  for (;;) {
    for (const name of names) {
      const status = await client.maintenance.status(name, { timeoutMs: 1_000 }).catch(() => undefined);
      if (status?.role === 'leader') return name;
    }
    await sleep(50);
  }
}

/** What the tests of a leader's death share. They go by the members' logs and terms, not by a clock. */
import assert from 'node:assert/strict';
import type { Client } from '../../../client/index.js';
import { leaderOf, type ProcessCluster } from '../support/cluster.js';
import { assertKept, startLoad } from '../support/load.js';

/** Longer than `CALL_MAX_MS`: a leader that is replaced within one call was not replaced by the timeout. */
export const NO_TIMEOUT = { 'election-timeout': '50s' };
export const CALL_MAX_MS = 30_000;

export const CONNECTION_CLOSED = /the leader's connection closed/;
export const TIMED_OUT = /"why":"election timeout"/;

export const termOf = async (client: Client): Promise<number> => (await client.kv.put('term', '')).header.raftTerm;

/**
 * Kills the leader under load, and checks that every put is acknowledged and applied once. Returns the survivors and
 * what they have logged since the kill.
 */
export async function killLeaderUnderLoad(cluster: ProcessCluster, client: Client) {
  const leader = await leaderOf(client, cluster.names);
  const survivors = cluster.names.filter((name) => name !== leader);
  const load = startLoad(client);
  await load.more(80);
  const logged = survivors.map((name) => cluster.output(name).length);
  await cluster.kill(leader);
  try {
    await termOf(client);
    await load.more(80);
  } finally {
    await load.stop();
  }
  assert.deepEqual(load.failures, []);
  await assertKept(client, load);
  const { kvs } = await client.kv.get('load/', { prefix: true });
  assert.equal(kvs.filter(({ version }) => version !== 1).length, 0, 'keys whose put was applied twice');
  return { survivors, log: survivors.map((name, at) => cluster.output(name).slice(logged[at])).join('') };
}

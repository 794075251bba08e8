/** What a control request answers with: the time, the members, the endpoints and, on request, the leases. */
import type { ServedCluster } from './served-cluster.js';

/** Each lease in the list costs a call. */
const LEASES_MAX = 10_000;

export const stateOf = ({ core, endpoints }: ServedCluster) => ({
  seed: core.scheduler.world.seed,
  now_ms: Math.round(core.now_ms),
  leader: core.leader()?.name ?? null,
  members: core.members.map((member) => member.status()),
  endpoints: [...endpoints].map(([name, { host, port }]) => ({ name, url: port.url, faults: host.faults() })),
});

/** Null while no leader answers. */
export async function listLeases(served: ServedCluster) {
  const found = await served.call(async ({ lease }, options) => {
    const { leases } = await lease.list(options);
    return Promise.all(leases.slice(0, LEASES_MAX).map((id) => lease.timeToLive(id, { ...options, keys: true })));
  });
  if (found === null) return null;
  return found.map(({ id, ttlMs, grantedTtlMs, keys }) => ({
    id: String(id),
    ttl_ms: grantedTtlMs,
    remaining_ms: ttlMs,
    keys: keys.map((key) => Buffer.from(key).toString()),
    kept_by: [...served.endpoints].find(([, { leases }]) => leases.has(id))?.[0] ?? null,
  }));
}

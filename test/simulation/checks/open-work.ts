/** What is still under way at a member. Some time after its clients have left, there must be nothing. */
import { actorNow, viewOf, type WatchStats } from '../../../actors/shared/views/views.js';
import type { BriefSummary } from '../../../common/api/actor-summaries.js';
import type { ClusterMember } from '../engine/cluster.js';

const ACTORS = ['requests', 'log', 'apply', 'state', 'leaseTicker', 'watchHub', 'coordination', 'members', 'snapshot'];

/** By name, the amounts that are not 0. */
export function openWork({ node, kv, apiWitness, clientApi, storage }: ClusterMember): Record<string, number> {
  if (node === null || kv === null) return { down: 1 };
  const { system } = node;
  const requests = actorNow(system, 'requests');
  if (requests === undefined) return { starting: 1 };
  const { facts } = requests.summary?.() as BriefSummary;
  const hub = viewOf<() => WatchStats>(system, 'watchHub')?.();
  const amounts = {
    ...Object.fromEntries(ACTORS.map((actor) => [actor, actorNow(system, actor)?.summary?.().queued])),
    'pending writes': facts['pending writes'],
    'pending reads': facts['pending reads'],
    'unanswered requests': apiWitness?.unanswered.length,
    'watch streams': hub?.watch_streams,
    watchers: hub?.watchers,
    'memory of watchers': hub?.watcher_memory_in_use,
    'events to send': hub?.events_pending,
    sessions: clientApi?.hasSessions,
    'unflushed bytes': kv.unflushed_bytes,
    'keys of leases': kv.leases.attached_keys,
    'other states': storage?.open.filter((path) => /^store\/[^/]+$/.test(path)).slice(1).length,
  };
  const numbers = Object.entries(amounts).map(([what, amount]) => [what, Number(amount ?? 0)] as const);
  return Object.fromEntries(numbers.filter(([, amount]) => amount !== 0));
}

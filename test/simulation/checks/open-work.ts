/** What is still under way at a member. Some time after its clients have left, there must be nothing. */
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { actorNow, viewOf, type WatchStats } from '../../../actors/shared/views/views.js';
import type { BriefSummary } from '../../../common/api/actor-summaries.js';
import type { ClusterMember } from '../engine/cluster.js';

const ACTORS = ['requests', 'log', 'apply', 'state', 'leaseTicker', 'watchHub', 'coordination', 'members', 'snapshot'];

/** By name, the amounts that are not 0. */
export function openWork({ node, kv, apiWitness, clientApi, storage }: ClusterMember): Record<string, number> {
  if (node === null || kv === null) return { down: 1 };
  if (actorNow(node.system, 'requests') === undefined) return { starting: 1 };
  return withoutZeros({
    ...workOfActors(node.system),
    'unanswered requests': apiWitness?.unanswered.length,
    sessions: clientApi?.hasSessions,
    'unflushed bytes': kv.unflushed_bytes,
    'keys of leases': kv.leases.attached_keys,
    'other states': storage?.open.filter((path) => /^store\/[^/]+$/.test(path)).slice(1).length,
  });
}

export function workOfActors(system: System): Record<string, number> {
  const { facts } = actorNow(system, 'requests')?.summary?.() as BriefSummary;
  const hub = viewOf<() => WatchStats>(system, 'watchHub')?.();
  return withoutZeros({
    ...Object.fromEntries(ACTORS.map((actor) => [actor, actorNow(system, actor)?.summary?.().queued])),
    'pending writes': facts['pending writes'],
    'pending reads': facts['pending reads'],
    'watch streams': hub?.watch_streams,
    watchers: hub?.watchers,
    'memory of watchers': hub?.watcher_memory_in_use,
    'events to send': hub?.events_pending,
  });
}

function withoutZeros(amounts: Record<string, unknown>): Record<string, number> {
  const numbers = Object.entries(amounts).map(([what, amount]) => [what, Number(amount ?? 0)] as const);
  return Object.fromEntries(numbers.filter(([, amount]) => amount !== 0));
}

/** An actor in a few words: its state, its queue, and the one figure that matters most. */
import type { ActorSummaries, Summary, WatchHubSummary } from '../../../common/api/actor-summaries.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { roundTripText } from '../../../common/text/durations.js';
import { watchersIn } from '../model/activity.js';
import { valueText } from '../model/chart/chart.js';
import type { Actor, Member } from '../model/member.js';
import { infoOf } from './catalog.js';
import { syncTimeOf } from './problems.js';

export const summariesOf = (member: Member): Partial<ActorSummaries> => member.summary?.actors ?? {};

/** The newest actor with this name. A repair restarts all actors, so stopped ones may have the same name. */
export const actorNamed = (member: Member, name: string): Actor | undefined =>
  [...member.actors.values()].findLast((actor) => actor.name === name);

export function summaryOf(member: Member, { name }: Actor): Summary | undefined {
  const all: Readonly<Record<string, Summary | undefined>> = summariesOf(member);
  return all[name];
}

export function stateText(member: Member, actor: Actor): string {
  if (actor.status !== 'active') return actor.status;
  return valueText(actor.value) || (summaryOf(member, actor)?.state ?? 'running');
}

/** Raft's queue is its entries that are not committed yet. */
export function queueOf(member: Member, actor: Actor): number | undefined {
  const { summary } = member;
  if (actor.name === 'raft' && summary !== null) return Math.max(0, summary.last - summary.commit);
  return summaryOf(member, actor)?.queued;
}

export const queueText = (name: string, queued: number): string => counted(queued, ...infoOf(name).unit);

/** The figure in the actor's box; '' if there is none. `reporting`: all members that are reachable. */
export function figureText(member: Member, name: string, reporting: readonly Member[]): string {
  const { summary } = member;
  if (summary === null) return '';
  const { log, apply, leaseTicker, watchHub } = summariesOf(member);
  if (name === 'requests') return `${grouped(summary.client_requests)} from clients`;
  if (name === 'raft') return `term ${summary.term} · commit ${grouped(summary.commit)}`;
  if (name === 'peers') return peersText(member);
  if (name === 'apply') return `revision ${grouped(summary.revision)}`;
  if (name === 'state' && apply) return `flushed to ${grouped(apply.flushed)}`;
  if (name === 'leaseTicker' && leaseTicker) return counted(leaseTicker.leases, 'lease');
  if (name === 'log' && log) {
    const sync_ms = syncTimeOf(log, member.at_ms);
    return sync_ms > 0 ? `${roundTripText(sync_ms)} per sync` : `synced to ${grouped(log.synced)}`;
  }
  return name === 'watchHub' && watchHub ? watchersText(watchHub, reporting) : '';
}

export const watchersAt = (member: Member): number => watchersIn(summariesOf(member).watchHub);

/** Names other members in a short space. */
export const whereText = ([first, second]: readonly Member[]): string =>
  first !== undefined && second === undefined ? `at ${first.name}` : 'elsewhere';

/** A client may watch at any member, so a user who has just started a watch may be looking at the wrong one. */
function watchersText(hub: WatchHubSummary, reporting: readonly Member[]): string {
  const here = watchersIn(hub);
  if (hub.lagging > 0) return `${grouped(hub.lagging)} of ${grouped(here)} lagging`;
  const paused = hub.slowest.filter(({ phase }) => phase === 'paused').length;
  if (paused > 0) return `${counted(here, 'watcher')}, ${paused} paused`;
  const serving = reporting.filter((member) => watchersAt(member) > 0);
  if (here > 0 || serving.length === 0) return counted(here, 'watcher');
  const all = serving.reduce((sum, member) => sum + watchersAt(member), 0);
  return `${counted(all, 'watcher')} ${whereText(serving)}`;
}

function peersText({ summary }: Member): string {
  if (summary?.role !== 'leader') return summary?.leader ? `talks to ${summary.leader}` : 'knows no leader';
  const responsive = summary.peers.filter((peer) => peer.responsive);
  return summary.peers.length === 0 ? 'no other member' : `${responsive.length} of ${summary.peers.length} responding`;
}

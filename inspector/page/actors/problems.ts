/** Finds in the actors' summaries why writes are slow, and which clients do not read their events. */
import type { LogSummary, WatcherSummary } from '../../../common/api/actor-summaries.js';
import { counted } from '../../../common/text/amounts.js';
import { durationText } from '../../../common/text/durations.js';
import { countdownText } from '../model/format.js';
import type { Member } from '../model/member.js';

export interface Problem {
  readonly member: string;
  /** The actor whose panel has the details. */
  readonly actor: 'requests' | 'log' | 'apply' | 'watchHub';
  readonly title: string;
  readonly text: string;
}

/** The same threshold as `quoratectl doctor` has. */
export const slow_sync_ms = 100;
/** One slow sync does not prove that the disk is slow, so this many batches are judged together. */
const judged_batches = 3;
const batch_age_ms_max = 30_000;
/** A sync that is still under way counts once it is this old. */
const stalled_ms = 1_000;

/** How long a sync takes now: the median of the last batches, or else the member's own median. */
export function syncTimeOf({ batches, usual_sync_ms, syncing_ms }: LogSummary, now_ms: number): number {
  const recent = batches.filter(({ at_ms }) => now_ms - at_ms < batch_age_ms_max).slice(-judged_batches);
  const times = recent.map(({ sync_ms }) => sync_ms).sort((a, b) => a - b);
  const usual_ms = times[Math.floor((times.length - 1) / 2)] ?? usual_sync_ms;
  return syncing_ms >= stalled_ms ? Math.max(usual_ms, syncing_ms) : usual_ms;
}

function slowSyncOf({ summary, at_ms }: Member): number {
  const log = summary?.actors.log;
  const sync_ms = log === undefined ? 0 : syncTimeOf(log, at_ms);
  return sync_ms >= slow_sync_ms ? sync_ms : 0;
}

/** `members`: those that are reporting. Problems that delay writes come first. */
export function problemsOf(members: readonly Member[], clientName: (alias: string) => string): readonly Problem[] {
  const leaderFirst = members.toSorted((a, b) => Number(isLeader(b)) - Number(isLeader(a)));
  const overloads = leaderFirst.flatMap(overload);
  // An overload makes any disk look slow.
  const judged = overloads.length === 0 ? leaderFirst : leaderFirst.filter(hasStalledSync);
  return [
    ...overloads,
    ...judged.flatMap((member) => slowDisk(member, members)),
    ...leaderFirst.flatMap(slowFlush),
    ...members.flatMap((member) => slowReader(member, clientName)),
  ];
}

const isLeader = ({ summary }: Member): boolean => summary?.role === 'leader';

const hasStalledSync = ({ summary }: Member): boolean => (summary?.actors.log?.syncing_ms ?? 0) >= stalled_ms;

function overload({ name, summary }: Member): readonly Problem[] {
  if (summary?.actors.requests?.state !== 'overloaded') return [];
  const text = `${name} gets more requests than it can serve, and rejects some. The Clients tab shows who sends them.`;
  return [{ member: name, actor: 'requests', title: 'A member is overloaded', text }];
}

function slowDisk(member: Member, members: readonly Member[]): readonly Problem[] {
  const sync_ms = slowSyncOf(member);
  if (sync_ms === 0) return [];
  const fact = `${member.name} takes ${durationText(sync_ms)} to sync its log.`;
  const problem = (title: string, effect: string): readonly Problem[] => [
    { member: member.name, actor: 'log', title, text: `${fact} ${effect}` },
  ];
  if (isLeader(member)) return problem('Writes are slow', 'It is the leader, so every write waits for its disk.');
  if (isNeededForQuorum(member, members)) return problem('Writes are slow', 'There is no quorum of faster disks.');
  return problem('A disk is slow', 'Writes do not wait for it while the others form a quorum.');
}

function isNeededForQuorum(member: Member, members: readonly Member[]): boolean {
  const voters = members.find(isLeader)?.summary?.peers.filter(({ voter }) => voter) ?? [];
  const slow = new Set(members.filter((each) => slowSyncOf(each) > 0).map(({ name }) => name));
  const fast = voters.filter(({ name, responsive }) => responsive !== false && !slow.has(name));
  // The leader is a voter too, and is not among its peers.
  const hasFastQuorum = 2 * (fast.length + 1) > voters.length + 1;
  return !hasFastQuorum && voters.some(({ name }) => name === member.name);
}

function slowFlush(member: Member): readonly Problem[] {
  const apply = member.summary?.actors.apply;
  if (apply?.awaits_flush !== true) return [];
  const title = isLeader(member) ? 'Writes are slow' : 'A member is behind';
  const backlog = counted(apply.queued, 'more entry', 'more entries');
  const text = `${member.name} must flush its store before it applies ${backlog}.`;
  return [{ member: member.name, actor: 'apply', title, text }];
}

/** A client that reads a burst of events pauses too, but only briefly. */
const brief_pause_ms = 1_000;

export const notReading = ({ phase, paused_ms = 0 }: WatcherSummary): boolean =>
  phase === 'lagging' || paused_ms >= brief_pause_ms;

function slowReader(member: Member, clientName: (alias: string) => string): readonly Problem[] {
  const [slowest, ...others] = member.summary?.actors.watchHub?.slowest.filter(notReading) ?? [];
  if (slowest === undefined) return [];
  const { client, keys, lag, paused_ms } = slowest;
  const what =
    paused_ms === undefined
      ? `is ${counted(lag, 'revision')} behind in its watch of ${keys}.`
      : `paused its watch of ${keys} ${countdownText(paused_ms)} ago, with a full buffer.`;
  const title = others.some((other) => other.client !== client)
    ? 'Several clients are not reading events'
    : 'A client is not reading its events';
  return [{ member: member.name, actor: 'watchHub', title, text: `${clientName(client)} ${what}` }];
}

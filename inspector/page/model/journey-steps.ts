/** The steps by which a write, a renewal or a new watch travels through a member: their arrows, and a sentence each. */
import type { AppliedSummary } from '../../../common/api/actor-summaries.js';
import { grouped, listed } from '../../../common/text/amounts.js';

type MainActor = 'requests' | 'raft' | 'log' | 'peers' | 'apply' | 'state' | 'leaseTicker' | 'watchHub';
export type End = MainActor | 'clients' | 'others';
export type ArrowId = `${End} ${End}`;

export interface Write {
  readonly type: 'write';
  readonly index: number;
  /** Undefined if no summary has reported it. */
  readonly entry: AppliedSummary | undefined;
  readonly isLeader: boolean;
  readonly hasFollowers: boolean;
}

/** What is replayed. A renewal and a new watch make no log entry. */
export type Journey = Write | { readonly type: 'renewal' | 'watch' };

/** Which members have sent a write's events to watchers. */
export interface Delivery {
  readonly isHere: boolean;
  readonly elsewhere: readonly string[];
}

export interface Step {
  readonly text: string;
  /** The message on each arrow. */
  readonly hops: Partial<Record<ArrowId, string>>;
  readonly duration_ms: number;
}

/** The steps of replication are the same for every write, so they pass quickly. */
const brief = (text: string, hops: Step['hops']): Step => ({ text, hops, duration_ms: 600 });
const slow = (text: string, hops: Step['hops']): Step => ({ text, hops, duration_ms: 1_800 });

/** The duration does not depend on the delivery, which changes only the text of a step. */
export const durationOf = (journey: Journey): number =>
  stepsOf(journey, { isHere: false, elsewhere: [] }).reduce((sum, step) => sum + step.duration_ms, 0);

export function stepsOf(journey: Journey, delivery: Delivery): readonly Step[] {
  if (journey.type === 'write') return stepsOfWrite(journey, delivery);
  return journey.type === 'renewal' ? renewal : newWatch;
}

const arrival = brief('A client’s request arrives.', { 'clients requests': 'arrived' });
const proposal = brief('requests proposes it to raft.', { 'requests raft': 'propose' });
const answer = brief('The client gets its answer.', { 'requests clients': 'answer' });

const renewal: readonly Step[] = [
  arrival,
  slow('raft confirms that this member still leads.', { 'requests raft': 'clientRead' }),
  slow('leaseTicker restarts the lease’s timer, in memory.', { 'requests leaseTicker': 'renew' }),
  answer,
];

const newWatch: readonly Step[] = [
  slow('A client asks for the changes of some keys.', { 'clients watchHub': 'received' }),
  slow('watchHub remembers the watcher. Neither raft nor the log takes part.', { 'clients watchHub': 'received' }),
];

const atLeader: readonly Step[] = [
  brief('raft hands it to log and to peers at once.', { 'raft log': 'persist', 'raft peers': 'send' }),
  brief('log syncs it, while the followers receive it.', {
    'log raft': 'log.persisted',
    'peers others': 'appendEntries',
  }),
  brief('A quorum has synced it, so it is committed.', { 'others raft': 'appendEntriesResponse' }),
];

const atLoneLeader: readonly Step[] = [
  brief('raft hands it to log.', { 'raft log': 'persist' }),
  brief('log has synced it, so it is committed.', { 'log raft': 'log.persisted' }),
];

const atFollower: readonly Step[] = [
  brief('It arrives from the leader.', { 'others raft': 'appendEntries' }),
  brief('raft hands it to log.', { 'raft log': 'persist' }),
  brief('log has synced it, and releases the response.', { 'log raft': 'log.persisted', 'log peers': 'send' }),
  brief('peers sends the response to the leader.', { 'peers others': 'appendEntriesResponse' }),
];

function stepsOfWrite({ entry, isLeader, hasFollowers }: Write, delivery: Delivery): readonly Step[] {
  const beginning = isLeader ? beginningOf(entry?.kind ?? '') : [];
  const atThisLeader = hasFollowers ? atLeader : atLoneLeader;
  return [
    ...beginning,
    ...(isLeader ? atThisLeader : atFollower),
    brief('raft hands the committed entry to apply.', { 'raft apply': 'apply' }),
    brief(appliedText(entry), { 'apply requests': 'applied', 'apply state': 'applied' }),
    ...(entry?.error === '' ? leaseSteps(entry.kind, isLeader) : []),
    ...(entry?.events ? [watchStep(delivery)] : []),
    ...(beginning.includes(arrival) ? [answer] : []),
  ];
}

/** A compaction may come from a client or from the compactor, so its journey begins at the proposal. */
function beginningOf(kind: string): readonly Step[] {
  const fromTicker = (text: string) => [slow(text, { 'leaseTicker requests': 'propose' }), proposal];
  if (kind === 'lease.expire') return fromTicker('Time is up, so leaseTicker asks to revoke the lease.');
  if (kind === 'lease.checkpoint') return fromTicker('leaseTicker logs the time left, for the next leader.');
  if (kind === 'no-op' || kind === 'configuration') return [];
  return /^(put$|delete$|txn$|lease\.|auth\.)/.test(kind) ? [arrival, proposal] : [proposal];
}

function appliedText(entry: AppliedSummary | undefined): string {
  if (entry?.error) return `apply has rejected it: ${entry.error}.`;
  const revision = entry?.events ? `, making revision ${grouped(entry.revision)}` : '';
  if (entry?.kind === 'lease.grant') return 'apply has stored the lease.';
  if (entry?.kind === 'lease.checkpoint') return 'apply has stored the time left.';
  if (!isRevocation(entry?.kind)) return `apply has run it${revision}.`;
  return revision === '' ? 'apply has deleted the lease.' : `apply has deleted its keys${revision}.`;
}

const isRevocation = (kind = ''): boolean => kind === 'lease.revoke' || kind === 'lease.expire';

function leaseSteps(kind: string, isLeader: boolean): readonly Step[] {
  const step = (text: string) => [slow(text, { 'apply leaseTicker': 'applied' })];
  if (kind === 'no-op' && isLeader) return step('leaseTicker starts the timers of all leases.');
  if (kind !== 'lease.grant' && !isRevocation(kind)) return [];
  if (!isLeader) return step('leaseTicker is inactive: only the leader times leases.');
  return step(
    kind === 'lease.grant' ? 'leaseTicker starts the lease’s timer.' : 'leaseTicker drops the lease’s timer.',
  );
}

function watchStep({ isHere, elsewhere }: Delivery): Step {
  const hops = { 'apply watchHub': 'applied' };
  if (isHere) return slow('watchHub sends the change to its watchers.', { ...hops, 'watchHub clients': 'events' });
  if (elsewhere.length > 0) return slow(`Watchers get it from watchHub at ${listed(elsewhere)}, not here.`, hops);
  return slow('watchHub has no watcher for the changed keys.', hops);
}

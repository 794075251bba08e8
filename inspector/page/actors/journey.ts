/** The steps by which a write travels through a member: the arrows that carry it, and a sentence for each. */
import { grouped } from '../../../common/text/amounts.js';
import { type Journey, step_ms } from '../model/activity.js';
import type { Member } from '../model/member.js';
import type { ArrowId } from './flow.js';

interface Step {
  readonly text: string;
  /** The message on each arrow. */
  readonly hops: Partial<Record<ArrowId, string>>;
}

export interface CurrentStep extends Step {
  /** Names the write, such as "Entry 7: put greeting". */
  readonly title: string;
  /** Counted from 1. */
  readonly number: number;
  readonly of: number;
}

/** Undefined while no write is being replayed. */
export function stepAt(member: Member, at_ms: number): CurrentStep | undefined {
  const { journey, events } = member.activity;
  if (journey === null) return undefined;
  const hasEvents = journey.entry?.events !== 0 && events.at_ms > journey.since_ms;
  const steps = stepsOf(journey, hasEvents);
  const position = Math.floor((at_ms - journey.at_ms) / step_ms);
  const step = steps[position];
  if (step === undefined) return undefined;
  const { index, entry } = journey;
  const title = `Entry ${grouped(index)}${entry === undefined ? '' : `: ${entry.kind} ${entry.subject}`}`;
  return { ...step, title: title.trimEnd(), number: position + 1, of: steps.length };
}

type Origin = 'client' | 'leaseTicker' | 'requests' | 'raft';

/** A compaction may come from a client or from the compactor, so its journey begins where both ways meet. */
function originOf(kind = ''): Origin {
  if (kind === 'lease.expire' || kind === 'lease.checkpoint') return 'leaseTicker';
  if (kind === 'no-op' || kind === 'configuration') return 'raft';
  return /^(put$|delete$|txn$|lease\.|auth\.)/.test(kind) ? 'client' : 'requests';
}

const proposal: Step = { text: 'requests proposes it to raft.', hops: { 'requests raft': 'propose' } };

const beginnings: Readonly<Record<Origin, readonly Step[]>> = {
  client: [{ text: 'A client’s request arrives.', hops: { 'clients requests': 'arrived' } }, proposal],
  leaseTicker: [{ text: 'A lease’s timer calls for it.', hops: { 'leaseTicker requests': 'propose' } }, proposal],
  requests: [proposal],
  raft: [],
};

const atLeader: readonly Step[] = [
  { text: 'raft hands it to log and to peers at once.', hops: { 'raft log': 'persist', 'raft peers': 'send' } },
  {
    text: 'log syncs it, while the followers receive it.',
    hops: { 'log raft': 'log.persisted', 'peers others': 'appendEntries' },
  },
  { text: 'A quorum has synced it, so it is committed.', hops: { 'others raft': 'appendEntriesResponse' } },
];

const atLoneLeader: readonly Step[] = [
  { text: 'raft hands it to log.', hops: { 'raft log': 'persist' } },
  { text: 'log has synced it, so it is committed.', hops: { 'log raft': 'log.persisted' } },
];

const atFollower: readonly Step[] = [
  { text: 'It arrives from the leader.', hops: { 'others raft': 'appendEntries' } },
  { text: 'raft hands it to log.', hops: { 'raft log': 'persist' } },
  { text: 'log has synced it, and releases the response.', hops: { 'log raft': 'log.persisted', 'log peers': 'send' } },
  { text: 'peers sends the response to the leader.', hops: { 'peers others': 'appendEntriesResponse' } },
];

function stepsOf({ entry, isLeader, hasFollowers }: Journey, hasEvents: boolean): readonly Step[] {
  const origin = originOf(entry?.kind);
  const isForTicker = /^(lease\.|no-op$)/.test(entry?.kind ?? '');
  const applied: Step = {
    text: `apply has run it${entry?.events ? `, making revision ${grouped(entry.revision)}` : ''}.`,
    hops: {
      'apply requests': 'applied',
      'apply watchHub': 'applied',
      'apply state': 'applied',
      ...(isForTicker && { 'apply leaseTicker': 'applied' }),
    },
  };
  return [
    ...(isLeader ? [...beginnings[origin], ...(hasFollowers ? atLeader : atLoneLeader)] : atFollower),
    { text: 'raft hands the committed entry to apply.', hops: { 'raft apply': 'apply' } },
    applied,
    ...endings(isLeader && origin === 'client', hasEvents),
  ];
}

function endings(hasAnswer: boolean, hasEvents: boolean): readonly Step[] {
  const answer = { 'requests clients': 'answer' };
  const events = { 'watchHub clients': 'events' };
  if (hasAnswer && hasEvents) {
    return [{ text: 'The client gets its answer, and watchers their events.', hops: { ...answer, ...events } }];
  }
  if (hasAnswer) return [{ text: 'The client gets its answer.', hops: answer }];
  return hasEvents ? [{ text: 'Watchers get their events.', hops: events }] : [];
}

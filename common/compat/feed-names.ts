/** Maps internal message names to the names in the inspection feed, and back. The feed's names are documented. */
import type { RaftEventType } from '../raft-types.js';

interface Message {
  readonly type: string;
  readonly [field: string]: unknown;
}
type Names = Readonly<Record<string, string>> & { readonly type: string };

/** By a message's type: its type in the feed, and the names of its fields there. */
const feedMessages = {
  preVote: { type: 'preVote.asked', lastLog: 'last' },
  preVoteResponse: { type: 'preVote.answered', voteGranted: 'granted' },
  requestVote: { type: 'vote.asked', lastLog: 'last', leaderTransfer: 'transfer' },
  requestVoteResponse: { type: 'vote.answered', voteGranted: 'granted' },
  appendEntries: { type: 'append.sent', prevLog: 'previous', leaderCommit: 'commit' },
  appendEntriesResponse: { type: 'append.accepted', matchIndex: 'upTo' },
  appendEntriesRejection: { type: 'append.refused', prevLogIndex: 'previous' },
  heartbeat: { type: 'heartbeat.sent', leaderCommit: 'commit' },
  heartbeatResponse: { type: 'heartbeat.answered' },
  installSnapshot: { type: 'snapshot.offered' },
  installSnapshotRejection: { type: 'snapshot.refused' },
  readIndex: { type: 'readIndex.asked' },
  readIndexResponse: { type: 'readIndex.answered' },
  timeoutNow: { type: 'campaign.asked' },
} as const satisfies Partial<Record<RaftEventType, Names>>;

/** The values of a peer's `state` in `quorate.standing`. */
export const feedProgressStates = { probe: 'probing', replicate: 'streaming', snapshot: 'snapshotting' } as const;

const toFeed = new Map<string, Names>(Object.entries(feedMessages));
const toRaft = new Map<string, Names>(
  [...toFeed].map(([type, { type: released, ...fields }]) => [
    released,
    { ...Object.fromEntries(Object.entries(fields).map(([name, old]) => [old, name])), type },
  ]),
);

function renamed(message: Message, names: Names | undefined): Message {
  if (names === undefined) return message;
  const { type, ...fieldNames } = names;
  const fields = Object.entries(message).map(([name, value]) => [fieldNames[name] ?? name, value] as const);
  return { ...Object.fromEntries(fields), type };
}

/** A peer message as `quorate.letter` shows it. */
export const inFeedWords = (message: Message): Message => renamed(message, toFeed.get(message.type));

/** A message of `quorate.letter`, as the running chart names it. */
export const inRaftWords = (message: Message): Message => renamed(message, toRaft.get(message.type));

/** The jobs of `log` and `apply`, which the feed wraps in `add`. */
const jobTypes = new Set(['persist', 'trimLog', 'install', 'apply', 'switch']);

/** A message to the actor with this system id, as the feed shows it. */
export function asFeedMessage(actor: string | undefined, message: { readonly type: string }): Message {
  const isJob = (actor === 'log' || actor === 'apply') && jobTypes.has(message.type);
  return isJob ? { type: 'add', items: [message] } : message;
}

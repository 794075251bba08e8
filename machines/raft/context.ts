/** The state of a Raft member (the chart's input and context), and the signature that all handlers share. */
import { invariant } from '../../common/base/invariant.js';
import type {
  Cause,
  Configuration,
  ConfigurationAt,
  Effect,
  Entry,
  Envelope,
  HardState,
  Index,
  LogView,
  LogPosition,
  MemberId,
  ReadId,
  Round,
  Term,
} from '../../common/raft-types.js';
import { index, term } from '../../common/raft-types.js';
import type { Progress } from './progress.js';
import { drawTimeout } from './election-timeout.js';

export interface RaftSettings {
  readonly heartbeat_ticks: number;
  readonly election_ticks: number;
  readonly log_entries_before_trim: number;
  readonly log_entries_kept: number;
  /** The memory that the log may take (default 1 GiB). */
  readonly log_bytes_max?: number;
  /** A read's heartbeat round and a new commit index do not wait for earlier responses (default false). */
  readonly pipelines?: boolean;
}

export interface RaftInput {
  readonly self: MemberId;
  /** The current term, the vote and the commit index, as last persisted. */
  readonly hardState: HardState;
  readonly log: LogView;
  /** The membership at the log's start first, then each configuration entry in the log. */
  readonly configurations: readonly ConfigurationAt[];
  /** The state machine is on disk up to here. */
  readonly flushedIndex: Index;
  /** Seeds the randomized election timeout. */
  readonly seed: number;
  /** The state is lost, or older than the log's start: a snapshot is installed before any entry is acknowledged. */
  readonly needsSnapshot: boolean;
  /** Campaigns are numbered from here on, so that no number is reused after a restart (default 0). */
  readonly campaign?: number;
  readonly settings: RaftSettings;
}

/**
 * The unstable entries, which may not be durable yet. `first` is the first entry's index, or the next index if empty.
 */
export interface Unstable {
  readonly first: Index;
  readonly entries: readonly Entry[];
}

/** A read that waits for a heartbeat round: local (`from` is this member) or forwarded by another member. */
export interface PendingRead {
  readonly id: ReadId;
  readonly from: MemberId;
  /** The round that was sent for this read while an earlier round was in flight. */
  readonly round?: Round;
}
/** Reads that share a quorum round: confirmed once a quorum has answered this round or a later one. */
interface ReadRound {
  readonly round: Round;
  readonly index: Index;
  readonly reads: readonly PendingRead[];
}
/** A read that this member forwarded to its leader, and the tick at which it did. */
interface ForwardedRead {
  readonly id: ReadId;
  readonly tick: number;
}

/** A part of the log that is not committed, for the bound on its bytes. */
interface UncommittedPart {
  readonly last: Index;
  readonly bytes: number;
}

/** When the leader last made progress; used to detect a stalled disk or stalled replication. */
export interface StallCheck {
  readonly persistedIndex: Index;
  readonly persisted_tick: number;
  /** Grows as the next commit comes closer (see `sumOfMatches` in extensions/stall-check.ts). */
  readonly matchSum: number;
  readonly match_tick: number;
}

/** The member to which leadership is being transferred. */
interface Transferee {
  readonly id: MemberId;
  readonly deadline_tick: number;
  readonly timeoutNowSent: boolean;
}

/** A leader that NATS has reported gone. */
export interface GoneLeader {
  readonly id: MemberId;
  readonly term: Term;
  /** The tick of the last hint, and the number of hints since the last message from a leader. */
  readonly tick: number;
  readonly hints: number;
}

/** What a member that may have lost the end of its log has learned since its start. */
export interface Doubt {
  /** Differs at each start. */
  readonly boot: number;
  /** A log that reaches this position has every committed entry that the member may have lost. */
  readonly floor: LogPosition;
  /** The latest answer of each member. */
  readonly logEnds: ReadonlyMap<MemberId, LogPosition>;
}

export interface RaftContext {
  /* ---- the Raft paper -------------------------------------------------------------------------------------------- */

  readonly self: MemberId;
  readonly settings: RaftSettings;
  /** `currentTerm`, `votedFor` and `commitIndex`: what is persisted beside the log. */
  readonly hardState: HardState;
  readonly log: LogView;
  /** The last index sent to the state machine in an `apply` effect. */
  readonly lastApplied: Index;
  /** The `nextIndex` and `matchIndex` of each other member, while this member leads. */
  readonly progress: ReadonlyMap<MemberId, Progress>;

  /** Ticks since this member started. */
  readonly ticks: number;
  /** The tick at which the election timer was last reset: by a leader's message, a vote or a campaign. */
  readonly election_reset_tick: number;
  /** The current randomized election timeout, in ticks. */
  readonly timeout_ticks: number;
  readonly randomState: number;
  readonly leader: MemberId | null;
  readonly votes: ReadonlyMap<MemberId, boolean>;

  /** The index of the no-op entry that this leader appended at the start of its term. */
  readonly noOpIndex: Index;
  readonly configurations: readonly ConfigurationAt[];
  /** The id of the snapshot that is being installed. */
  readonly incomingSnapshot: string | null;

  /* ---- Ongaro's thesis: transfer (§3.10), reads (§6.4), writing while replicating (§10.2.1) ---------------------- */

  readonly leaderTransferee: Transferee | null;
  /** The coming campaign is a leadership transfer. */
  readonly isTransferCampaign: boolean;

  /** The number of the last heartbeat round. */
  readonly round: Round;
  readonly readRound: ReadRound | null;
  readonly queuedReads: readonly PendingRead[];
  readonly forwardedReads: readonly ForwardedRead[];

  readonly unstable: Unstable;
  /** This member's own log is durable up to here. */
  readonly persistedIndex: Index;

  /* ---- ours: the state of extensions/, limits and reports -------------------------------------------------------- */

  /** The number of the last campaign. */
  readonly campaign: number;
  /** The last log position of each member that requested a pre-vote since this member last knew a leader. */
  readonly preCandidates: ReadonlyMap<MemberId, LogPosition>;
  readonly lastGone: GoneLeader | null;

  /** Set while `hardState.mayLackEntries` is. */
  readonly doubt: Doubt | null;

  readonly needsSnapshot: boolean;
  /** The tick at which a leader, this member included, was last known to be alive. */
  readonly leader_contact_tick: number;

  readonly stallCheck: StallCheck;
  /** The connections that are down: `client` carries client requests, `bulk` entries and snapshots. */
  readonly linksDown: ReadonlySet<'client' | 'bulk'>;
  /** The most up-to-date active voter at the moment this member stepped down. */
  readonly successor: MemberId | null;

  /** The state machine is on disk up to here. */
  readonly flushedIndex: Index;
  /** The index of the last `trimLog` effect. */
  readonly trimmedIndex: Index;

  readonly uncommitted: readonly UncommittedPart[];
  readonly uncommitted_bytes: number;

  /** This leader is serving client requests. */
  readonly isServing: boolean;
  readonly reportedStatus: Status | null;
  /** Why the member has its role. For logs and the inspector only: no decision depends on it. */
  readonly cause: Cause;
}

export const because = (why: Cause['why'], by: MemberId | null = null): Cause => ({ why, by });

interface Status {
  readonly term: Term;
  readonly leader: MemberId | null;
  readonly configuration: Configuration;
}

/** A handler's result: the context fields that change, and the effects to carry out. */
export interface Step {
  readonly next: Partial<RaftContext>;
  readonly out: readonly Effect[];
}
export type Handler<E> = (context: RaftContext, event: E) => Step;

export const nothing: Step = { next: {}, out: [] };

/** The step that only sends these messages. */
export const send = (...messages: readonly Envelope[]): Step => ({ next: {}, out: [{ type: 'send', messages }] });

export const updated = (c: RaftContext, next: Partial<RaftContext>): RaftContext => ({ ...c, ...next });

/** Chains two handlers: the second sees the context as the first left it. */
export function followedBy(context: RaftContext, first: Step, second: (c: RaftContext) => Step): Step {
  const then = second(updated(context, first.next));
  return { next: { ...first.next, ...then.next }, out: [...first.out, ...then.out] };
}

export function initialContext(input: RaftInput): RaftContext {
  const { self, settings, log, hardState, configurations, flushedIndex, needsSnapshot } = input;
  // An applied entry was committed, even if the hard state on disk does not record that yet.
  const commitIndex = index(Math.max(hardState.commitIndex, log.start.index, needsSnapshot ? 0 : flushedIndex));
  invariant(commitIndex <= log.last, 'what was committed is in the log', { commitIndex, last: log.last });
  invariant(configurations.length > 0, 'the membership at the start of the log is known', { configurations });
  invariant(
    needsSnapshot || flushedIndex >= log.start.index,
    'a state that ends before the log begins is replaced by a snapshot',
    {
      flushedIndex,
      start: log.start.index,
    },
  );
  return {
    self,
    settings,
    hardState: { ...hardState, commitIndex },
    log,
    lastApplied: needsSnapshot ? commitIndex : flushedIndex,
    progress: new Map(),
    ticks: 0,
    election_reset_tick: 0,
    ...drawTimeout(input.seed, settings.election_ticks),
    leader: null,
    votes: new Map(),
    noOpIndex: index(0),
    configurations,
    incomingSnapshot: null,
    leaderTransferee: null,
    isTransferCampaign: false,
    round: 0 as Round,
    readRound: null,
    queuedReads: [],
    forwardedReads: [],
    unstable: { first: index(log.last + 1), entries: [] },
    persistedIndex: log.last,
    campaign: input.campaign ?? 0,
    preCandidates: new Map(),
    lastGone: null,
    doubt: initialDoubt(input),
    needsSnapshot,
    leader_contact_tick: 0,
    stallCheck: { persistedIndex: index(0), persisted_tick: 0, matchSum: 0, match_tick: 0 },
    linksDown: new Set(),
    successor: null,
    flushedIndex,
    trimmedIndex: log.start.index,
    uncommitted: [],
    uncommitted_bytes: 0,
    isServing: false,
    reportedStatus: null,
    cause: because('started'),
  };
}

function initialDoubt({ hardState, campaign = 0 }: RaftInput): Doubt | null {
  if (!hardState.mayLackEntries) return null;
  const nextTerm = { index: index(0), term: term(hardState.currentTerm + 1) };
  return { boot: campaign, floor: nextTerm, logEnds: new Map() };
}

/** The approximate size of an entry on the wire. */
export const entryBytes = (entry: Entry): number => (entry.kind === 'command' ? entry.data.length + 32 : 128);

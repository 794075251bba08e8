/**
 * The Raft types that all layers share: terms, indexes, members, log entries, peer messages, and the chart's events
 * and effects.
 */

declare const unit: unique symbol;
type Count<Name extends string> = number & { readonly [unit]: Name };
type Id<Name extends string> = bigint & { readonly [unit]: Name };

/** A period of at most one leader (Raft §5.1). Starts at 1; 0 is "before any election". */
export type Term = Count<'Term'>;
/** A position in the log. Entries start at 1; 0 is "before the log". */
export type Index = Count<'Index'>;
/** The main part of an MVCC revision. A new store is at 1. */
export type Revision = Count<'Revision'>;
/** Numbers the quorum rounds of one leader; never reused within its term. */
export type Round = Count<'Round'>;
/**
 * Identifies one run of a data directory: its boot count (raised and synced before any peer message is received) and a
 * random part, so that starts on two copies of a directory have different, ordered epochs.
 */
export type Epoch = Count<'Epoch'>;
export const EPOCH_CHANCE = 1024;
/** How often the directory was started. */
export const bootCount = (epoch: Epoch): number => Math.floor(epoch / EPOCH_CHANCE);

/** A member's identity: 64 random bits, generated when its data directory is created. Never 0. */
export type MemberId = Id<'MemberId'>;
/** 64 bits of the hash of the cluster's first entry. */
export type ClusterId = Id<'ClusterId'>;

export const term = (n: number): Term => n as Term;
export const index = (n: number): Index => n as Index;
export const revision = (n: number): Revision => n as Revision;
export const memberId = (n: bigint): MemberId => n as MemberId;

/** An entry's position. Two logs with the same position hold the same entries up to it (Raft §5.3, Log Matching). */
export interface LogPosition {
  readonly index: Index;
  readonly term: Term;
}

export interface Member {
  readonly id: MemberId;
  /** Empty for a member that was announced by its peer URLs alone, until it starts. */
  readonly name: string;
  readonly peer_urls?: readonly string[];
  /** The member was announced, and no node has claimed it yet. */
  readonly unstarted?: true;
  /** The id that the data directory had generated for itself before it claimed this announced member. */
  readonly directory?: MemberId;
  /** A learner that the leader promotes once it has caught up. */
  readonly auto_promote?: true;
  /** The member that the leader removes once this member has caught up. */
  readonly replaces?: MemberId;
}

/** What a configuration remembers of the changes that led to it. */
export interface ChangeHistory {
  readonly removed: readonly MemberId[];
  /** The request ids of the latest commands, each with the member that it was about. */
  readonly requests: readonly { readonly request: string; readonly member: MemberId }[];
}

/** The members of the cluster. It takes effect as soon as it is appended (thesis §4.1). */
export interface Configuration {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /** Absent in format 1, which also stores none of a member's optional fields. */
  readonly history?: ChangeHistory;
}

/** A configuration and the index of the entry that contains it. */
export interface ConfigurationAt {
  readonly index: Index;
  readonly configuration: Configuration;
}

/**
 * One entry of the log. `command` carries a command of the store in its canonical bytes; `empty` is the
 * no-op entry with which a leader begins its term (Raft §8); `configuration` changes the membership.
 */
export type Entry =
  | { readonly index: Index; readonly term: Term; readonly kind: 'empty' }
  | { readonly index: Index; readonly term: Term; readonly kind: 'command'; readonly data: Uint8Array }
  | {
      readonly index: Index;
      readonly term: Term;
      readonly kind: 'configuration';
      readonly configuration: Configuration;
    };

/** Raft's persistent state (Raft, figure 2). `commitIndex` only saves work after a restart. */
export interface HardState {
  readonly currentTerm: Term;
  readonly votedFor: MemberId | null;
  readonly commitIndex: Index;
  /** The log may have lost acknowledged entries at its end (machines/raft/extensions/lost-tail.ts). */
  readonly mayLackEntries?: true;
}

/** Where a state ends and the log may begin: the state's applied index, that entry's term, and the membership there. */
export interface SnapshotMark extends LogPosition {
  readonly configuration: Configuration;
}

/** A leader's offer of its state; `id` names the stream that the follower pulls in chunks. */
export interface SnapshotOffer extends SnapshotMark {
  readonly id: string;
  readonly size_bytes: number;
}

/** A read-only, synchronous view of the durable log (store/log/raft-log.ts). Never holds what is not yet on disk. */
export interface LogView {
  /** The position before the first entry held: the end of the trimmed part, or of an installed snapshot. */
  readonly start: SnapshotMark;
  /** Index of the last durable entry; `start.index` when the log is empty. */
  readonly last: Index;
  /** Bytes of the entries held. */
  readonly bytes: number;
  /** The term of the entry at `index`, also at `start.index`; undefined outside. */
  termAt(index: Index): Term | undefined;
  /** Entries in [from, to], cut after the first entry with which the bytes pass `bytes_max` (always at least one). */
  slice(from: Index, to: Index, bytes_max: number): readonly Entry[];
}

/* ---- messages between members ------------------------------------------------------------------------------------ */

interface FromPeer {
  readonly from: MemberId;
  readonly term: Term;
}

/** Asks whether the receiver would vote in `term`, the sender's next term. Changes no state (thesis §9.6). */
export interface PreVote extends FromPeer {
  readonly type: 'preVote';
  readonly lastLog: LogPosition;
  /** Counts the sender's campaigns since it started. An answer repeats it. */
  readonly campaign: number;
}
/** If granted, `term` repeats the request's. If rejected, it is the sender's own. */
export interface PreVoteResponse extends FromPeer {
  readonly type: 'preVoteResponse';
  readonly campaign: number;
  readonly voteGranted: boolean;
}
/** RequestVote (Raft §5.2). `leaderTransfer`: the leader itself asked for this campaign (thesis §3.10). */
export interface RequestVote extends FromPeer {
  readonly type: 'requestVote';
  readonly lastLog: LogPosition;
  readonly campaign: number;
  readonly leaderTransfer: boolean;
}
export interface RequestVoteResponse extends FromPeer {
  readonly type: 'requestVoteResponse';
  readonly campaign: number;
  readonly voteGranted: boolean;
}
/** AppendEntries with or without entries (Raft §5.3). */
export interface AppendEntries extends FromPeer {
  readonly type: 'appendEntries';
  readonly prevLog: LogPosition;
  readonly entries: readonly Entry[];
  readonly leaderCommit: Index;
}
/** All entries up to `matchIndex` match the leader's and are durable. */
export interface AppendEntriesResponse extends FromPeer {
  readonly type: 'appendEntriesResponse';
  readonly matchIndex: Index;
}
/**
 * The entry before the append's did not match. `hint` is the last place where the logs may agree (thesis §5.3, conflict
 * hints); `needsSnapshot`: this member's state is gone and no append can help it.
 */
export interface AppendEntriesRejection extends FromPeer {
  readonly type: 'appendEntriesRejection';
  readonly prevLogIndex: Index;
  readonly hint: LogPosition;
  readonly needsSnapshot: boolean;
}
/** The leader's heartbeat. `leaderCommit` is at most the index that this follower has acknowledged in this term. */
export interface Heartbeat extends FromPeer {
  readonly type: 'heartbeat';
  readonly leaderCommit: Index;
  readonly round: Round;
}
export interface HeartbeatResponse extends FromPeer {
  readonly type: 'heartbeatResponse';
  readonly round: Round;
  /** Added by the leader's own transport: entries after this index are still crossing the link to the member. */
  readonly inTransitAfter?: Index;
}
/** InstallSnapshot (Raft §7): the follower pulls the stream, installs it, and answers `appendEntriesResponse`. */
export interface InstallSnapshot extends FromPeer {
  readonly type: 'installSnapshot';
  readonly snapshot: SnapshotOffer;
}
/** The offered stream could not be fetched or was damaged; the leader probes again. */
export interface InstallSnapshotRejection extends FromPeer {
  readonly type: 'installSnapshotRejection';
  readonly index: Index;
  readonly reason: string;
}
/** A follower asks for a read index (thesis §6.4). */
export interface ReadIndex extends FromPeer {
  readonly type: 'readIndex';
  readonly id: ReadId;
}
/** `index: null`: no answer can be given (not the leader, or not yet serving); ask again. */
export interface ReadIndexResponse extends FromPeer {
  readonly type: 'readIndexResponse';
  readonly id: ReadId;
  readonly index: Index | null;
}
/** TimeoutNow (thesis §3.10): campaign at once, without pre-vote. */
export interface TimeoutNow extends FromPeer {
  readonly type: 'timeoutNow';
}
/** A member that may have lost the end of its log asks where the receiver's log ends. */
export interface LogEnd extends FromPeer {
  readonly type: 'logEnd';
  /** Identifies the sender's run. An answer repeats it. */
  readonly boot: number;
}
export interface LogEndResponse extends FromPeer {
  readonly type: 'logEndResponse';
  readonly boot: number;
  readonly lastLog: LogPosition;
  readonly isLeader: boolean;
}

export type PeerMessage =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | AppendEntriesRejection
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotRejection
  | ReadIndex
  | ReadIndexResponse
  | TimeoutNow
  | LogEnd
  | LogEndResponse;

/**
 * The log writer's report: everything up to `lastLog` is persisted, and so is the hard state of `term`. [safety] Raft
 * ignores a report made in an earlier term, or whose `lastLog` is not what the log holds at that index now.
 */
export interface LogPersisted {
  readonly type: 'log.persisted';
  readonly term: Term;
  readonly lastLog: LogPosition;
}

/** A message for another member, or for this member itself (its own vote or acknowledgement). */
export type Envelope =
  | { readonly to: MemberId; readonly message: PeerMessage }
  | { readonly to: 'self'; readonly message: LogPersisted | RequestVoteResponse | PreVoteResponse };

/* ---- events ------------------------------------------------------------------------------------------------------ */

/** Numbers a node's read index requests. Never reused while it runs. */
export type ReadId = Count<'ReadId'>;
/** Numbers a node's proposals. Never reused while it runs. */
export type ProposalId = Count<'ProposalId'>;

export interface Proposal {
  readonly id: ProposalId;
  readonly data: Uint8Array;
}

export type ConfigurationChange =
  | { readonly type: 'addLearner'; readonly member: Member }
  | { readonly type: 'addVoter'; readonly member: Member }
  /** Replaces the fields of the member with this id. It never alters who votes. */
  | { readonly type: 'update'; readonly member: Member }
  | { readonly type: 'promote'; readonly member: MemberId }
  | { readonly type: 'remove'; readonly member: MemberId };

export type RaftEvent =
  | PeerMessage
  | LogPersisted
  /** One tick of the node's clock has passed; `now_ms` is its monotonic time, which leases need. */
  | { readonly type: 'tick'; readonly now_ms: number }
  /** Commands to replicate. `term` is the term in which the client API received them, or this node made them. */
  | { readonly type: 'propose'; readonly term: Term; readonly batch: readonly Proposal[] }
  /** A membership change to replicate, accepted in `term`. */
  | {
      readonly type: 'proposeConfChange';
      readonly id: ProposalId;
      readonly term: Term;
      readonly change: ConfigurationChange;
      /** The index of the configuration on which the change was decided. On any other, it is rejected. */
      readonly base?: Index;
      /** The history of the new configuration. By default it is kept as it is. */
      readonly history?: ChangeHistory;
    }
  /** Reads that share one id. */
  | { readonly type: 'clientRead'; readonly id: ReadId }
  /** Transfer leadership to `target`, or to the most up-to-date voter. */
  | { readonly type: 'transferLeadership'; readonly target: MemberId | null }
  /** The state machine is on disk up to `index`. */
  | { readonly type: 'state.flushed'; readonly index: Index }
  /** The snapshot actor has a consistent stream ready for `to`. */
  | { readonly type: 'snapshot.prepared'; readonly to: MemberId; readonly snapshot: SnapshotOffer }
  /** The stream for `to` ended without being installed: the follower is gone, or never pulled it. */
  | { readonly type: 'snapshot.dropped'; readonly to: MemberId }
  /** The offered snapshot is installed and synced; the log now starts at `lastIncluded` (or kept what follows it). */
  | { readonly type: 'snapshot.installed'; readonly lastIncluded: SnapshotMark }
  /** Fetching or installing the offered snapshot failed. */
  | { readonly type: 'snapshot.failed'; readonly index: Index; readonly reason: string }
  /** This member has known no leader since it started. */
  | { readonly type: 'discoverLeader' }
  /** NATS reports that nobody listens at the subject of this member's leader. A hint, which may be wrong. */
  | { readonly type: 'leader.gone'; readonly leader: MemberId; readonly term: Term }
  /** A connection of this node has been down for an election timeout, or works again. */
  | { readonly type: 'link.down'; readonly link: 'client' | 'bulk' }
  | { readonly type: 'link.up'; readonly link: 'client' | 'bulk' };

export type RaftEventType = RaftEvent['type'];
export type EventOf<T extends RaftEventType> = Extract<RaftEvent, { readonly type: T }>;

/* ---- effects ----------------------------------------------------------------------------------------------------- */

export type Role = 'follower' | 'learner' | 'preCandidate' | 'candidate' | 'leader' | 'removed';

/** Why a member has the role it has, and which other member brought that about. */
export interface Cause {
  readonly why:
    | 'started'
    | 'electionTimeout'
    | 'noLeader'
    | 'leaderGone'
    | 'preVoteWon'
    | 'electionWon'
    | 'electionLost'
    | 'timeoutNow'
    | 'newerTerm'
    | 'leaderDiscovered'
    | 'voteGranted'
    | 'quorumLost'
    | 'stalled'
    | 'membershipChanged'
    | 'removalCommitted';
  readonly by: MemberId | null;
}

export type RejectionReason =
  'notLeader' | 'staleTerm' | 'transferringLeadership' | 'tooManyUncommitted' | 'changeInProgress';

export type Effect =
  /**
   * Write hard state and entries with one sync; entries replace whatever the log holds from their first index on.
   * [safety] `messages` depend on this write, and are sent only once it is durable.
   */
  | {
      readonly type: 'persist';
      readonly hardState: HardState;
      readonly entries: readonly Entry[];
      readonly messages: readonly Envelope[];
    }
  /** Messages that depend on no pending write. */
  | { readonly type: 'send'; readonly messages: readonly Envelope[] }
  /** Committed entries, next in order, each durable in this node's own log. */
  | { readonly type: 'apply'; readonly entries: readonly Entry[] }
  /** The proposals are in the log from `first` on, in order. */
  | {
      readonly type: 'confirmAppended';
      readonly term: Term;
      readonly first: Index;
      readonly ids: readonly ProposalId[];
    }
  /** The proposals were not appended and never will be. */
  | { readonly type: 'rejectProposals'; readonly ids: readonly ProposalId[]; readonly reason: RejectionReason }
  /** A read asked under `id` may be answered from a state applied up to `index`. */
  | { readonly type: 'answerRead'; readonly id: ReadId; readonly index: Index }
  /** No read index for these: the leader is unknown, has changed, or does not serve yet. */
  | { readonly type: 'cancelReads'; readonly ids: readonly ReadId[] }
  /** Start serving clients as the leader of this term, whose no-op entry is at `firstIndex`. */
  | { readonly type: 'startServing'; readonly term: Term; readonly firstIndex: Index }
  /** Stop serving. Proposals of this term that are not answered "may have been applied". */
  | { readonly type: 'stopServing'; readonly term: Term }
  /** The role, the term, the known leader or the membership has changed. */
  | {
      readonly type: 'reportStatus';
      readonly role: Role;
      readonly cause: Cause;
      readonly term: Term;
      readonly leader: MemberId | null;
      readonly configuration: Configuration;
    }
  /** Make a consistent stream of the state for a follower that the log can no longer serve. */
  | { readonly type: 'prepareSnapshot'; readonly to: MemberId }
  /** The stream for this follower will not be pulled any more. */
  | { readonly type: 'dropSnapshot'; readonly to: MemberId }
  /** Pull the offered stream from `from`, verify it, and install it. */
  | { readonly type: 'fetchSnapshot'; readonly from: MemberId; readonly snapshot: SnapshotOffer }
  /**
   * The snapshot's stream is closed: stop fetching, and answer `snapshot.failed`. A snapshot that is already received
   * is still installed.
   */
  | { readonly type: 'abandonSnapshot' }
  /** The log before and at `lastIncluded` is no longer needed: a synced state covers it. */
  | { readonly type: 'trimLog'; readonly lastIncluded: SnapshotMark }
  /** This member is no longer part of the cluster. */
  | { readonly type: 'leaveCluster' };

export type EffectOf<T extends Effect['type']> = Extract<Effect, { readonly type: T }>;

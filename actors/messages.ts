/** The messages that each of a node's actors accepts. The inspection feed shows their types and field names. */
import type { BackupReport, StateHash } from '../machines/common/status.js';
import type { Operation } from '../machines/common/commands.js';
import type { CoordinationRequest } from '../machines/common/lock-types.js';
import type { QuorateError } from '../machines/common/errors.js';
import type { RequestBody, ResultBody } from '../machines/common/operations/registry.js';
import type { InspectionRequest } from '../machines/common/inspection.js';
import type {
  ClusterId,
  EffectOf,
  Index,
  Member,
  MemberId,
  RaftEvent,
  SnapshotMark,
  Term,
} from '../machines/common/raft-types.js';
import type { RevisionEvents, WatchRequest } from '../machines/common/watch-types.js';
import type {
  AppliedEntry,
  ExportResult,
  History,
  LeaseChange,
  Page,
  SnapshotSource,
  FlushResult,
} from '../store/ports.js';
import type {
  ClientAddresses,
  PendingRequest,
  InspectionStream,
  Request,
  Result,
  WatchOpening,
  WatchStream,
} from '../transport/ports.js';
import type { MemberState } from './member-state.js';
import type { Group, Transfer } from './watch/session.js';
import type { MembershipMessage } from '../machines/common/members.js';
import type { MemberOperation } from '../machines/members/types.js';

/** Work for the log writer, done in order. Consecutive `persist` jobs share one write and one sync. */
export type LogJob =
  | EffectOf<'persist'>
  | EffectOf<'trimLog'>
  | {
      readonly type: 'install';
      readonly mark: SnapshotMark;
      readonly stateDirectory: string;
      readonly cluster: ClusterId;
    };

/** Work for the apply actor, done in order. */
export type ApplyJob =
  | EffectOf<'apply'>
  /** The log has made this snapshot current, so the store switches to it. */
  | { readonly type: 'switch'; readonly mark: SnapshotMark; readonly stateDirectory: string };

export interface Tick {
  readonly type: 'tick';
  readonly now_ms: number;
}

export type RequestsMessage =
  | { readonly type: 'asked'; readonly requests: readonly PendingRequest[] }
  | { readonly type: 'propose'; readonly proposals: readonly OwnProposal[] }
  | { readonly type: 'flush' }
  | { readonly type: 'decided'; readonly decided: readonly AppliedEntry[] }
  | { readonly type: 'written'; readonly written: FlushResult }
  /** Watchers were sent the events up to this index, which may not be flushed yet. */
  | { readonly type: 'delivered'; readonly index: Index; readonly revision: number }
  | { readonly type: 'drain' }
  /** An update of the member state from another actor. */
  | {
      readonly type: 'noted';
      readonly facts: Partial<
        Pick<MemberState, 'backup' | 'catch_up' | 'client_urls' | 'corrupt' | 'leaderless_ticks' | 'peer_urls'>
      >;
    }
  /** A read or a compaction failed through a fault of the node, which ends the node. */
  | { readonly type: 'failed'; readonly error: unknown }
  | Tick
  | EffectOf<
      'confirmAppended' | 'refuseProposals' | 'answerRead' | 'voidReads' | 'openDoor' | 'closeDoor' | 'announce'
    >;

export type PeersMessage =
  | EffectOf<'send' | 'announce'>
  /** All members whose removal is committed. */
  | { readonly type: 'removed'; readonly ids: readonly MemberId[] }
  /** Watchers or serializable reads here wait for the leader's entries and its commit index. */
  | { readonly type: 'waiting' }
  | Tick;

export type MembersMessage =
  | { readonly type: 'command'; readonly pending: PendingRequest<MemberOperation> }
  | { readonly type: 'received'; readonly from: Member; readonly message: MembershipMessage }
  /** A request to join had a bad signature. */
  | { readonly type: 'wrongKey' }
  /** What each member last reported of itself. */
  | { readonly type: 'reported'; readonly reports: readonly ClientAddresses[] }
  | EffectOf<'openDoor' | 'closeDoor' | 'confirmAppended' | 'refuseProposals'>
  | Tick;

export type SnapshotMessage =
  | EffectOf<'prepareSnapshot' | 'dropSnapshot' | 'installSnapshot' | 'abandonSnapshot'>
  | {
      readonly type: 'pieceAsked';
      readonly from: MemberId;
      readonly id: string;
      readonly number: number;
      answer(piece: Uint8Array | null): void;
    }
  /** Results of the actor's own asynchronous work. */
  | { readonly type: 'prepared'; readonly to: MemberId; readonly source: SnapshotSource }
  | { readonly type: 'fetchFailed'; readonly index: Index; readonly reason: string }
  | { readonly type: 'failed'; readonly error: unknown }
  | Tick;

export type Reply<T> = (outcome: Promise<T>) => void;

export type BackupMessage =
  /** The steps of a client's download. The reply to `begin` is its id. */
  | { readonly type: 'begin'; readonly reply: Reply<string> }
  | {
      readonly type: 'read';
      readonly request: RequestBody<'snapshot.read'>;
      readonly reply: Reply<ResultBody<'snapshot.read'>>;
    }
  | { readonly type: 'end'; readonly id: string; readonly reply: Reply<void> }
  | { readonly type: 'write'; readonly path: string; readonly reply: Reply<ExportResult> };

export type StateWriterMessage =
  /** A batch was applied and awaits a flush. `unwritten_bytes` is the total over all such batches. */
  | { readonly type: 'decided'; readonly unwritten_bytes: number }
  /** A read, a watcher or a snapshot is waiting for the next flush. */
  | { readonly type: 'flushRequested' }
  | Tick;

/** The result of a catch-up read: a page of the initial state, a run of history, or that it is compacted. */
export type Reading =
  | { readonly type: 'page'; readonly page: Page }
  | { readonly type: 'history'; readonly history: History }
  | { readonly type: 'compacted' };

/** An actor's backlog has its next turn. */
type Continue = Readonly<Record<'type', 'continue'>>;

export type WatchHubMessage =
  | { readonly type: 'written'; readonly written: FlushResult }
  /** Applied up to this index, and possibly answered, but not flushed yet. */
  | { readonly type: 'decided'; readonly index: Index }
  | Continue
  /** The pause between two deliveries is over. */
  | { readonly type: 'rested' }
  /** A snapshot has replaced the state. */
  | { readonly type: 'switched'; readonly written: FlushResult }
  | { readonly type: 'opened'; readonly stream: WatchStream; readonly opening: WatchOpening }
  | { readonly type: 'asked'; readonly stream: WatchStream; readonly request: WatchRequest }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: WatchStream }
  /** Results of the hub's own reads from the store. */
  | { readonly type: 'read'; readonly group: Group; readonly reading: Reading }
  | { readonly type: 'partRead'; readonly transfer: Transfer; readonly reading: Reading }
  | { readonly type: 'responseSent'; readonly transfer: Transfer; readonly bytes: number }
  | { readonly type: 'previous'; readonly round: number; readonly writes: readonly RevisionEvents[] }
  | { readonly type: 'failed'; readonly error: unknown }
  | { readonly type: 'drain' }
  | EffectOf<'announce'>
  | Tick;

export type CompactorMessage = EffectOf<'announce'> | Tick;

export type HashCheckMessage =
  /** Another member's state hash. */
  { readonly type: 'hashed'; readonly from: MemberId; readonly told: StateHash } | EffectOf<'announce'> | Tick;

export type BackupScheduleMessage =
  | { readonly type: 'compared'; readonly corrupt: boolean }
  | { readonly type: 'reported'; readonly from: MemberId; readonly report: BackupReport }
  | EffectOf<'announce'>
  | Tick;

/** The result of a proposal. */
export type Outcome =
  { readonly ok: true; readonly entry: AppliedEntry } | { readonly ok: false; readonly error: QuorateError };

/** A proposal that the node makes itself. [safety] It names the term it was made in; Raft refuses it in another. */
export interface OwnProposal {
  readonly operation: Operation;
  readonly term: Term;
  readonly done: (outcome: Outcome) => void;
}

export type LessorMessage =
  /** The leader starts or stops serving. It times the leases from the first entry of its term on. */
  | EffectOf<'openDoor' | 'closeDoor'>
  /** Entries were applied: the term of the last one, and their changes to leases. */
  | { readonly type: 'decided'; readonly term: Term; readonly leases: readonly LeaseChange[] }
  /** A renewal or a revocation of these leases has arrived. */
  | { readonly type: 'awaited'; readonly ids: readonly bigint[] }
  /** It was answered, successfully or not. A revocation that timed out may still be in the log. */
  | { readonly type: 'answered'; readonly ids: readonly bigint[]; readonly mayBeLogged: boolean }
  /** A renewal or TTL request, confirmed by a quorum round that began after it arrived. */
  | { readonly type: 'confirmed'; readonly question: LeaseQuestion; readonly answer: (answer: LeaseAnswer) => void }
  | Tick;

export type LockServiceMessage =
  | EffectOf<'openDoor' | 'closeDoor'>
  | { readonly type: 'coordinate'; readonly pending: PendingRequest; readonly request: CoordinationRequest }
  | { readonly type: 'written'; readonly written: FlushResult }
  | Tick;

export type EventFeedMessage =
  EffectOf<'openDoor' | 'closeDoor'> | { readonly type: 'written'; readonly written: FlushResult } | Continue | Tick;

export type InspectorMessage =
  | { readonly type: 'opened'; readonly stream: InspectionStream; readonly request: InspectionRequest }
  /** The stream's client has gone. */
  | { readonly type: 'gone'; readonly stream: InspectionStream }
  | { readonly type: 'failed'; readonly error: unknown };

export type LeaseQuestion = Extract<Request, { readonly op: 'lease.keepalive' | 'lease.timetolive' }>;
export type LeaseAnswer =
  | { readonly ok: true; readonly result: Extract<Result, { readonly op: LeaseQuestion['op'] }> }
  | { readonly ok: false; readonly error: QuorateError };

/** The message type of each actor, by system id. */
export interface MessagesByActor {
  readonly raft: RaftEvent;
  readonly log: { readonly type: 'add'; readonly items: readonly LogJob[] };
  readonly apply: { readonly type: 'add'; readonly items: readonly ApplyJob[] };
  readonly state: StateWriterMessage;
  readonly requests: RequestsMessage;
  readonly peers: PeersMessage;
  readonly members: MembersMessage;
  readonly backup: BackupMessage;
  readonly snapshot: SnapshotMessage;
  readonly backupSchedule: BackupScheduleMessage;
  readonly compactor: CompactorMessage;
  readonly hashCheck: HashCheckMessage;
  readonly leaseTicker: LessorMessage;
  readonly coordination: LockServiceMessage;
  readonly watchHub: WatchHubMessage;
  readonly eventFeed: EventFeedMessage;
  readonly inspector: InspectorMessage;
  readonly node: { readonly type: 'retired' } | { readonly type: 'removed' } | { readonly type: 'drained' };
}
export type Address = keyof MessagesByActor;

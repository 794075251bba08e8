/**
 * The types of the inspection feed, all plain JSON. XState's events have the shape that `@statelyai/inspect` gives
 * them; Quorate's additions have types that begin with `quorate.`.
 */
import type { ActorSummaries } from './actor-summaries.js';

interface ActorEvent {
  /** The actor's id. Ids are counted per process, so they are unique only together with the frame's `life`. */
  readonly sessionId: string;
  readonly rootId?: string | undefined;
  /** Wall clock of the member, milliseconds, as text. */
  readonly createdAt: string;
  readonly id?: string | null;
  readonly _version: string;
}

/** Introduces an actor: all existing actors when the inspection starts, then each new actor. */
export interface ActorReport extends ActorEvent {
  readonly type: '@xstate.actor';
  readonly name: string;
  /** The configuration of its machine as JSON text; of an actor that is no machine only its id. */
  readonly definition?: string | undefined;
  readonly parentId?: string | undefined;
  readonly snapshot: SnapshotOf;
}
/** A message sent to an actor. Clock ticks are only counted, in the mailbox report. */
export interface EventReport extends ActorEvent {
  readonly type: '@xstate.event';
  readonly event: { readonly type: string; readonly [field: string]: unknown };
  readonly sourceId?: string | undefined;
}
/** An actor's state after a message. */
export interface SnapshotReport extends ActorEvent {
  readonly type: '@xstate.snapshot';
  readonly event: { readonly type: string; readonly [field: string]: unknown };
  readonly snapshot: SnapshotOf;
}
export interface SnapshotOf {
  readonly status?: string;
  /** The active state or nested states. Only machines have one. */
  readonly value?: StateValue;
  readonly context?: unknown;
}
export type StateValue = string | { readonly [state: string]: StateValue | undefined };

/** One step of a chart between a message and the next snapshot, with the transitions taken. */
export interface MicrostepReport extends ActorEvent {
  readonly type: 'quorate.microstep';
  readonly event: { readonly type: string };
  readonly value: StateValue;
  readonly transitions: readonly {
    /** Ids as XState gives them, such as `raft.follower.leaderless`. */
    readonly source: string;
    readonly targets: readonly string[];
    readonly guard: string;
    readonly actions: readonly string[];
  }[];
}

/** Counts all messages since the last such report, including those that were not reported individually. */
export interface MailboxesReport {
  readonly type: 'quorate.mailboxes';
  readonly createdAt: string;
  readonly boxes: readonly {
    readonly sessionId: string;
    /** Null: from outside the actors. */
    readonly sourceId: string | null;
    readonly letter: string;
    readonly count: number;
    /** The longest that the mailbox was when one of these messages arrived. */
    readonly waiting_max: number;
  }[];
}

/** A summary of the member's Raft and store state. */
export interface MemberSummaryReport {
  readonly type: 'quorate.standing';
  readonly createdAt: string;
  readonly role: string;
  readonly term: number;
  /** The leader's name; null if none is known. */
  readonly leader: string | null;
  readonly vote: string | null;
  readonly commit: number;
  readonly applied: number;
  /** The index of the last entry in the log. */
  readonly last: number;
  readonly revision: number;
  readonly db_size: number;
  /** Requests that came since the inspection began. */
  readonly requests: number;
  /** The number of those requests that came from clients, without health checks. */
  readonly client_requests: number;
  /** The replication progress of the other members. Empty except at the leader. */
  readonly peers: readonly {
    readonly name: string;
    readonly state: string;
    readonly match: number;
    readonly next: number;
    /** Learners are not counted in a quorum. */
    readonly voter: boolean;
    /** A member and its replacement have the same name. */
    readonly id: string;
    /** The peer has responded within the last election timeout. */
    readonly responsive: boolean;
    /** The shortest round trip of the last seconds, or 0 while it is not known. */
    readonly round_trip_ms: number;
  }[];
  /** This member's id. All ids in a summary are 16 hexadecimal digits. */
  readonly id: string;
  /** Absent until a joining node has received a configuration. */
  readonly membership?: ReportedMembership;
  /** As in the member's status. Null while it has none. */
  readonly nats_server: { readonly address: string; readonly name: string; readonly round_trip_ms: number } | null;
  /** Raft's messages to other members since the inspection began, by type. */
  readonly sent: Readonly<Record<string, number>>;
  /** The summaries of the actors that the filter selects. */
  readonly actors: Partial<ActorSummaries>;
  /** What the member has logged since its last summary. Absent if there is nothing. */
  readonly logged?: readonly ReportedLine[];
}

/** A log line with a code, without the fields that may name a key, a client or a user. */
export interface ReportedLine {
  readonly at_ms: number;
  readonly level: 'info' | 'warn' | 'error';
  readonly code: string;
  readonly text: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** The latest configuration that a member knows to be committed. */
export interface ReportedMembership {
  readonly cluster: string;
  /** A log index at which it holds. Of two reports from one cluster, the higher is the newer. */
  readonly index: number;
  readonly members: readonly ReportedMember[];
}

export interface ReportedMember {
  readonly id: string;
  /** '' if it was announced by peer URLs alone and has not started. */
  readonly name: string;
  /** `joining`: a learner that becomes a voter by itself. */
  readonly state: 'voter' | 'learner' | 'joining' | 'unstarted';
  /** The id of the member whose place it is about to take. */
  readonly replaces?: string;
}

/** A message that this member sent to a peer or received from one. */
export interface PeerMessageReport {
  readonly type: 'quorate.letter';
  readonly createdAt: string;
  readonly way: 'sent' | 'heard';
  /** Name of the other member. */
  readonly peer: string;
  readonly message: { readonly type: string; readonly [field: string]: unknown };
}

export type Inspected =
  | ActorReport
  | EventReport
  | SnapshotReport
  | MicrostepReport
  | MailboxesReport
  | MemberSummaryReport
  | PeerMessageReport;

/** One message of the feed. */
export interface InspectionFrame {
  /** Counted from 1. A missing number means a lost frame. */
  readonly number: number;
  readonly member: string;
  /** Changes when the member restarts, which invalidates all earlier frames. */
  readonly life: string;
  /** Wall clock of the member, milliseconds. */
  readonly at_ms: number;
  readonly events: readonly Inspected[];
  /** The requested events that were dropped since the last frame because there were too many. */
  readonly untold: number;
  /** Whether this member has drills enabled. */
  readonly drill: boolean;
  /** Why nothing more follows; '' while more does. */
  readonly ended: string;
}

/** How long to inspect, and which events to report. */
export interface InspectionRequest {
  readonly for_ms: number;
  readonly filter: {
    /** System ids such as `raft`; empty: all. */
    readonly actors: readonly string[];
    readonly kinds: readonly InspectionKind[];
    /** The most messages, snapshots and steps reported individually in a second. */
    readonly per_second: number;
  };
}
export const INSPECTION_KINDS = ['event', 'snapshot', 'microstep', 'letter'] as const;
export type InspectionKind = (typeof INSPECTION_KINDS)[number];

/* ---- drills ------------------------------------------------------------------------------------------------------ */

/** The faults that can be injected into a member started with `--drill`. `start` undoes another's `stop` or `kill`. */
export const DRILLS = ['pause', 'isolate', 'stop', 'transfer', 'campaign', 'kill', 'start'] as const;
export type Drill = (typeof DRILLS)[number];

/** `ended` in the last frame before the drill `kill` kills the process. */
export const KILLED = 'the member is killed';

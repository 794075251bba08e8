/** What is recorded in one round of a chaos run. It is plain data, and all that the checks see. */
import type { Diagnosis } from '../../../doctor/rules/examination.js';
import type { Recorded } from '../../simulation/checks/checker.js';
import type { Input, ModelKv, Output } from '../../simulation/checks/model.js';
import type { Acknowledged } from '../support/fencing-judge.js';

/** The time of day, from a clock that never jumps. All times in a record come from it. */
export const now_ms = (): number => performance.timeOrigin + performance.now();

export interface Span {
  readonly began_ms: number;
  readonly ended_ms: number;
}

/** One event of a watch. `kv` is null for a deletion. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  readonly kv: ModelKv | null;
  readonly seen_ms: number;
}

export interface Snapshot {
  readonly revision: number;
  readonly kvs: readonly ModelKv[];
}

/** What a view or a replica held below a prefix. A view knows only keys and values. */
export interface Copy {
  readonly holder: string;
  readonly prefix: string;
  readonly revision: number;
  readonly kvs: readonly (Pick<ModelKv, 'key' | 'value'> & Partial<ModelKv>)[];
}

/** The calls whose linearizability is checked. Their keys are relative to `prefix`. */
export interface KeyCalls {
  readonly prefix: string;
  readonly history: Recorded[];
  /** Serializable reads, which one member or replica answered from what it had. */
  readonly local: { readonly input: Input; readonly output: Output }[];
  readonly failures: (Span & { readonly error: string })[];
}

/** An acknowledged put. */
export interface Write extends Span {
  readonly revision: number;
  readonly key: string;
  readonly value: string;
}

/** One watcher, from its start to its end. It has claimed to deliver all revisions above `after`, up to `upTo`. */
export interface Watch {
  readonly watcher: string;
  readonly prefix: string;
  readonly after: number;
  upTo: number;
  readonly changes: Change[];
  /** Why it ended by itself, or empty. */
  error: string;
}

/** A key whose lease was promised to last until then. */
export interface Lease {
  readonly key: string;
  promised_ms: number;
}

/** A time in which a caller was allowed to act as the leader of an election. */
export interface Tenure {
  readonly holder: string;
  readonly token: number;
  readonly began_ms: number;
  ended_ms: number;
}

export interface QueueCalls {
  readonly prefix: string;
  readonly enqueued: string[];
  readonly dequeued: string[];
  /** Calls of `dequeue` that failed, and may have removed an item. */
  doubtful: number;
}

/** An `undo` of a prefix that ran to its end, as it reported itself. */
export interface Undo {
  readonly prefix: string;
  readonly to: number;
  readonly seen: number;
  readonly revisions: readonly number[];
  /** A revision from after its end. */
  readonly after: number;
}

/** The keys of a cluster that was recovered, and the revision or the time that was asked for. */
export interface Recovered {
  readonly how: string;
  readonly target: { readonly revision: number } | { readonly time_ms: number };
  readonly kvs: readonly ModelKv[];
}

/** The outcome of one call. `error` is empty if it succeeded. */
export interface Outcome extends Span {
  readonly caller: string;
  readonly error: string;
}

export type Resource =
  | 'resident memory'
  | 'heap'
  | 'file descriptors'
  | 'store'
  | 'data directory'
  | 'backup directory'
  | 'backups'
  | 'archive files';

export interface Measurement {
  /** A process with the time of its start, or one history of the cluster. */
  readonly owner: string;
  readonly resource: Resource;
  readonly at_ms: number;
  readonly amount: number;
}

/** A fault, with the last recorded revision at its two ends. */
export interface Struck {
  readonly name: string;
  /** It can keep a member from archiving changes, or the times at which it applied them. */
  readonly hindersArchive: boolean;
  readonly began_ms: number;
  readonly firstRevision: number;
  /** Infinity until it has healed. */
  ended_ms: number;
  lastRevision: number;
}

export interface RoundRecord {
  readonly faults: Struck[];
  /** Times in which NATS or a majority of the members was down. */
  readonly outages: Span[];
  /** Which versions have led which, and which have sent snapshots to which. */
  readonly upgradeSteps: string[];
  /** The store before the callers began, every change since, and the store at the end. */
  first: Snapshot;
  readonly changes: Change[];
  last: Snapshot;
  /** Of each member's store, at the end. */
  readonly hashes: { readonly member: string; readonly hash: string }[];
  readonly keys: KeyCalls;
  readonly writes: Write[];
  readonly watches: Watch[];
  readonly views: Copy[];
  readonly leases: Lease[];
  readonly locks: { readonly prefix: string; readonly writes: Acknowledged[] };
  /** In the order of their beginnings. */
  readonly tenures: Tenure[];
  readonly queue: QueueCalls;
  readonly undos: Undo[];
  /** The recovery that has followed the round, or empty. */
  recovery: string;
  readonly recovered: Recovered[];
  /** When the recovery began, and the witnesses that have seen what it has lost. */
  loss: { readonly at_ms: number; readonly witnesses: readonly string[] } | null;
  /** The watchers of the witnesses that ended because the history was lost. */
  readonly alarms: { readonly witness: string; readonly at_ms: number }[];
  /** What a witness has received, and how many reads of keys it has sent, from a reconnect to its next events. */
  readonly reconnects: { readonly bytes: number; readonly reads: number }[];
  /** What the archive has of the revisions above `after`, up to `upTo`. */
  archived: Pick<Watch, 'after' | 'upTo' | 'changes'>;
  /** `isFollowing`: the replica was connected when the read began, or when it failed. */
  readonly replicaReads: (Outcome & { readonly isFollowing: boolean })[];
  /** At the end. */
  readonly replicaCopies: Copy[];
  /** The calls of the tenant that stays within its limits. */
  readonly quietCalls: Outcome[];
  floodRefusals: number;
  readonly diagnoses: (Span & Pick<Diagnosis, 'health' | 'verdict'>)[];
  /** Of all rounds so far. */
  readonly measurements: Measurement[];
}

/** The first part of each key that the callers write. The tenants have `tenants/` instead. */
export const APPS = 'apps/';
export const KEYS = `${APPS}keys/`;
export const DOCUMENTS = `${APPS}documents/`;
/** Both replicas hold these keys. */
export const WITNESSED = `${APPS}witnessed/`;
export const RECIPES = `${APPS}recipes/`;

/** Some prefixes have the round's number, so that a write that arrives late cannot disturb the next round. */
export const emptyRecord = (round: number, measurements: Measurement[] = []): RoundRecord => ({
  faults: [],
  outages: [],
  upgradeSteps: [],
  first: { revision: 1, kvs: [] },
  changes: [],
  last: { revision: 1, kvs: [] },
  hashes: [],
  keys: { prefix: `${KEYS}${round}/`, history: [], local: [], failures: [] },
  writes: [],
  watches: [],
  views: [],
  leases: [],
  locks: { prefix: `${RECIPES}${round}/locks/`, writes: [] },
  tenures: [],
  queue: { prefix: `${RECIPES}${round}/queue`, enqueued: [], dequeued: [], doubtful: 0 },
  undos: [],
  recovery: '',
  recovered: [],
  loss: null,
  alarms: [],
  reconnects: [],
  archived: { after: 0, upTo: 0, changes: [] },
  replicaReads: [],
  replicaCopies: [],
  quietCalls: [],
  floodRefusals: 0,
  diagnoses: [],
  measurements,
});

/**
 * The key browser's requests (`POST /keys/NAME`) and their results. Keys travel in the spelling of `key-text.ts`, and
 * values as base64. A write may have a random `id`, so that it acts once if the browser sends it twice.
 */
import type { Finding, PastEvent } from '../../doctor/rules/examination.js';
import type { Caller, Failure } from '../feed.js';

export interface KeyCalls {
  /** The findings of the last diagnosis, with the key prefixes that the feed leaves out. */
  findings(request: object): readonly Finding[];
  /** Its events, with the keys, clients, users and errors that the feed leaves out. */
  events(request: object): readonly PastEvent[];
  /** The real names behind the aliases that the feed uses for the watchers' clients. */
  clientNames(request: object): readonly (readonly [alias: string, name: string])[];
  /** The Clients view's tables name keys too, so the same access rules hold for them. */
  top(request: object): ShownTables;
  usage(request: object): ShownTables;
  locks(request: { readonly prefix: string }): ShownTables;
  /** The tasks and the workflow of a prefix. With `isReading`, ask again: a part is still being read. */
  work(request: { readonly prefix: string }): {
    readonly work: readonly ShownWork[];
    readonly isReading: boolean;
    readonly editable: boolean;
  };
  workPrefixes(request: object): readonly string[];
  status(request: object): StoreStatus;
  list(request: ListRequest & Consistency): Listing;
  facts(request: OfKey & Consistency): KeyFacts;
  value(request: OfKey & Consistency): StoredValue;
  /** The changes up to `revision`; 0 is the latest. */
  history(request: OfKey & { readonly revision: number; readonly time?: string }): HistoryPage;
  oldValue(request: OfKey & { readonly revision: number }): StoredValue;
  diff(request: OfKey & { readonly from: number; readonly to: number }): ShownDifference;
  /** `unsure` has the values of earlier saves whose outcome is unknown. */
  put(request: Guarded & { readonly value: string; readonly unsure: readonly string[] }): WriteOutcome;
  delete(request: Guarded): WriteOutcome;
  undo(request: Guarded & { readonly to: number; readonly withoutLease: boolean }): WriteOutcome;
  retry(
    request: Pick<ShownWork, 'kind' | 'prefix'> & Pick<FailedWork, 'name' | 'seen'> & { readonly skipsEvent: boolean },
  ): WriteOutcome;
}
export type CallName = keyof KeyCalls;
export type RequestOf<Name extends CallName> = Parameters<KeyCalls[Name]>[0];
export type ResultOf<Name extends CallName> = ReturnType<KeyCalls[Name]>;

export type KeyAnswer<Result> = { readonly ok: true; readonly result: Result } | KeyFailure;

export interface KeyFailure extends Failure {
  /** The code of a `QuorateError`. It is also `PermissionDenied` if the inspector's flags forbid the call. */
  readonly code: string;
}

export interface ShownTable {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** For each row, the lines to show below it. */
  readonly details?: readonly (readonly string[])[];
}

export interface ShownTables {
  readonly tables: readonly ShownTable[];
  readonly notes: readonly string[];
}

export interface ShownWork {
  readonly kind: 'tasks' | 'workflows';
  readonly prefix: string;
  readonly counts: readonly (readonly [state: string, count: number])[];
  readonly failedColumns: readonly string[];
  /** The latest first. */
  readonly failed: readonly FailedWork[];
  readonly overdue: ShownTable;
  readonly notes: readonly string[];
}

/** A task that has failed, or an instance that is set aside. */
export interface FailedWork {
  readonly name: string;
  /** The key of its record, and that key's mod revision. */
  readonly key: string;
  readonly seen: number;
  /** The first is its name, and the last the reason. */
  readonly cells: readonly string[];
}

interface OfKey {
  readonly key: string;
}

interface Consistency {
  /** Read from any member, because no leader responds. */
  readonly stale: boolean;
}

interface Guarded extends OfKey {
  /** The key's mod revision that the user saw. For a missing key: 0 in `put`, the store's revision in `undo`. */
  readonly seen: number;
}

export interface StoreStatus extends Consistency {
  readonly cluster: string;
  readonly caller: Caller;
  readonly clusterId: string;
  readonly revision: number;
  readonly count: number;
  readonly editable: boolean;
}

/** A page begins at the key `from`, or ends before the key `before`. An empty key means the folder's start or end. */
export type Cursor = { readonly from: string } | { readonly before: string };
export type ListRequest = Cursor & { readonly prefix: string };

export interface Listing {
  readonly entries: readonly Entry[];
  /** The number of keys with the prefix before and after this page. */
  readonly earlier: number;
  readonly later: number;
  /** Where the next page begins. */
  readonly next: string;
}

/** A folder's path ends with its slash. A key with the same path is the first entry inside it. */
export type Entry =
  | { readonly kind: 'folder'; readonly path: string; readonly count: number }
  | { readonly kind: 'key'; readonly path: string; readonly modRevision: number; readonly leased: boolean };

/** For a missing key, the key's revisions and version are 0. */
export interface KeyFacts {
  /** The store's revision. */
  readonly revision: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseFacts | null;
  /** Null unless the key is a program's place in a lock or a similar recipe. */
  readonly lock: LockFacts | null;
  /** 0 if the store was never compacted, or if that cannot be read. */
  readonly compactRevision: number;
}

export type LockFacts =
  { readonly role: 'holder' | 'waiter'; readonly name: string; readonly who: string } | { readonly role: 'unknown' };

export interface LeaseFacts {
  readonly id: string;
  /** Null if there is no leader, or no permission to read the lease. */
  readonly time: { readonly remaining_ms: number; readonly granted_ms: number } | null;
}

export interface StoredValue {
  /** 0: the key does not exist. */
  readonly modRevision: number;
  readonly value: string;
}

export interface HistoryPage {
  /** The store's revision at the requested time. */
  readonly revisionThen?: number;
  readonly changes: readonly Change[];
  /** The revision at which the next page begins; 0: there is none. */
  readonly older: number;
  readonly compactRevision: number;
}

export interface Change {
  readonly revision: number;
  /** When the change was made and by whom, if an archive has it. */
  readonly stamp?: string;
  readonly what: 'created' | 'changed' | 'deleted' | 'lease expired' | 'lease revoked';
  /** It has put a program's key in a lock or a similar recipe, which cannot be restored. */
  readonly isLock?: boolean;
  /** Null for a deletion. */
  readonly value: { readonly bytes: number; readonly preview: string } | null;
}

export interface ShownDifference {
  readonly lines: readonly DiffLine[];
  /** The number of lines that were left out. */
  readonly omitted: number;
}

export interface DiffLine {
  readonly type: 'heading' | 'same' | 'removed' | 'added';
  readonly text: string;
}

export interface WriteOutcome {
  /** False if the key has changed since the user saw it, so nothing was written. */
  readonly written: boolean;
  /** The revision of the write. If nothing was written, and for a retry, the mod revision that was found. */
  readonly revision: number;
  /** The revision of the user's own earlier save, if the key has changed again since. */
  readonly ownRevision?: number;
  /** The key, in its canonical spelling. */
  readonly key: string;
}

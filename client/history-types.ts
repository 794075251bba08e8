/** The public types of a key's history, of the difference between two values, and of undo. */
import type { QuorateError } from '../common/api/errors.js';
import type { DeleteCause } from '../common/api/store-types.js';
import type { Bytes, CallOptions, KeyValue, ResponseHeader } from './base-types.js';

export type { DeleteCause };

/** The methods of `client.kv` for a key's earlier values. They reach back to the last compaction. */
export interface KvHistory {
  /** One page of the key's changes, newest first, across deletions. Linearizable. */
  history(key: Bytes, options?: HistoryOptions & CallOptions): Promise<HistoryResponse>;
  /** The store's revision at a time. At least one member must run with `--archive`. */
  revisionAt(time: Moment, options?: CallOptions): Promise<RevisionAtResponse>;
  /** Compares the key's values at two revisions of the store. */
  diff(key: Bytes, options: DiffOptions & CallOptions): Promise<DiffResponse>;
  /** Makes the key what it was at a revision, by a new write. Rejects with `Aborted` if it has changed since `seen`. */
  undo(key: Bytes, options: UndoOptions & CallOptions): Promise<UndoResponse>;
}

/** A time in the past: a `Date`, or a text such as `14:05`, `2h ago` or `2026-12-25T14:05Z`. */
export type Moment = Date | string;

/** The result of `kv.revisionAt`. */
export interface RevisionAtResponse {
  readonly header: ResponseHeader;
  readonly revision: number;
  /** How the given time was understood. */
  readonly time: Date;
}

/** Options of `kv.history`. */
export interface HistoryOptions {
  /** Only changes up to this revision or time; 0 is the latest. */
  readonly revision?: number | Moment | undefined;
  /** The most changes to return. 0 means as many as fit in a page. A page of large values is shorter. */
  readonly limit?: number | undefined;
}

/** One put or deletion in a key's history. */
export interface KeyChange {
  readonly type: 'put' | 'delete';
  /** `modRevision` is the revision of the change. A deletion has only that and the key. */
  readonly kv: KeyValue;
  /** `user` for puts. */
  readonly cause: DeleteCause;
  /** When the change was made. Missing if no archive has the change. */
  readonly time?: Date;
  /** The member was catching up, so the change was made at `time` or earlier. */
  readonly late?: boolean;
  /** Who made the change. It needs an archive and authentication. */
  readonly user?: string;
}

/** The result of `kv.history`. */
export interface HistoryResponse {
  readonly header: ResponseHeader;
  readonly events: readonly KeyChange[];
  /** There are older changes: ask again with `nextRevision` as `revision`. */
  readonly more: boolean;
  readonly nextRevision: number;
  /** Changes before this revision are gone, except the put whose value the key had then. 0: never compacted. */
  readonly compactRevision: number;
}

/** The two revisions or times that `kv.diff` compares. */
export interface DiffOptions {
  readonly from: number | Moment;
  /** 0 is the latest. */
  readonly to?: number | Moment | undefined;
}

/** The result of `kv.diff`. */
export interface DiffResponse {
  readonly header: ResponseHeader;
  /** Null: the key did not exist at that revision. */
  readonly before: KeyValue | null;
  readonly after: KeyValue | null;
  readonly difference: Difference;
}

/** Options of `kv.undo`. */
export interface UndoOptions {
  /** The revision or time to go back to. If the key did not exist then, it is deleted. */
  readonly to: number | Moment;
  /** The revision of the key's newest change that the caller saw, or of that answer's header. Default: the latest. */
  readonly seen?: number | undefined;
  /** The lease to attach; 0n is none. Default: the lease that the key had then. `NotFound` if that has ended. */
  readonly lease?: bigint | undefined;
  /** For one key: undo it even if it is a lock's key. For a prefix: also undo the keys with the action `leased`. */
  readonly includeLeased?: boolean | undefined;
}

/** The result of `kv.undo`. */
export interface UndoResponse {
  /** The header's revision is that of the write. */
  readonly header: ResponseHeader;
  /** `none`: the key did not exist then and does not now, so nothing was written. */
  readonly action: 'put' | 'delete' | 'none';
  /** The lease that the key has now; 0n is none. */
  readonly lease: bigint;
}

/** Options of `planUndo`. For a prefix, `lease` is attached only to the keys whose old lease has ended. */
export interface UndoPlanOptions extends UndoOptions {
  /** Undo all keys that begin with the key. */
  readonly prefix?: boolean | undefined;
  /** Gets a line of text for people, often, while keys are compared and written. If it throws, the undo stops. */
  readonly onProgress?: ((progress: string) => void) | undefined;
  /** Supplies the keys as they were, for example from a backup. It is called if the revision is compacted. */
  readonly readCompacted?: ((revision: number) => Promise<readonly OldPair[]>) | undefined;
}

/** A key as it was. */
export type OldPair = Pick<KeyValue, 'key' | 'value' | 'lease'>;

/** What an undo does with a key. Only the first three write it. */
export type UndoAction =
  'put_back' | 'change' | 'delete' | 'lock' | 'leased' | 'lease_ended' | 'registered_again' | 'conflict';

/** One key of an undo. */
export interface UndoStep {
  readonly key: Uint8Array;
  /** `write` changes it to `conflict` or `lease_ended` if it cannot write the key. */
  readonly action: UndoAction;
  /** The lease that the key gets, that has ended, or that the key has now. 0n is none. */
  readonly lease: bigint;
}

/** The result of `planUndo`. */
export interface UndoPlan {
  /** The revision that the keys go back to. */
  readonly to: number;
  /** The store's revision before the keys were compared. */
  readonly seen: number;
  /** The keys that differ, in order. */
  readonly steps: readonly UndoStep[];
  /** Set if the writes would exceed the quota or a prefix's limit. `write` then rejects with it, and writes nothing. */
  readonly shortage: QuorateError | undefined;
  /** The revision of each transaction so far. */
  readonly revisions: readonly number[];
  /** The number of keys written so far. */
  readonly written: number;
  /** Writes the steps, in several transactions if they are many. `signal` stops it between two of them. */
  write(options?: Pick<CallOptions, 'signal'>): Promise<void>;
}

/** How two values differ. The texts are as stored: escape them before they are shown. */
export type Difference =
  | { readonly kind: 'same' }
  /** Without changes, the values differ only in white space, escapes or the order of fields. */
  | { readonly kind: 'json'; readonly changes: readonly FieldChange[] }
  | { readonly kind: 'text'; readonly hunks: readonly Hunk[] }
  | { readonly kind: 'binary'; readonly changes: readonly ByteChange[] };

/** A field that differs between two JSON values. */
export interface FieldChange {
  /** As in jq: `.limits.cpu`, `.hosts[2]`, `.["a b"]`. An index is the new one, except that of a removed item. */
  readonly path: string;
  /** JSON text without white space, with every digit of its numbers. Null: the field was added. */
  readonly before: string | null;
  /** Null: the field was removed. */
  readonly after: string | null;
}

/** Changed lines, with up to three unchanged lines on each side. */
export interface Hunk {
  /** The number of its first line in each value, from 1. */
  readonly beforeLine: number;
  readonly afterLine: number;
  readonly lines: readonly HunkLine[];
}

/** One line of a hunk. */
export interface HunkLine {
  readonly type: 'same' | 'removed' | 'added';
  /** With its line feed, which only the last line of a value may lack. */
  readonly text: string;
}

/** A run of bytes that differs between two binary values. */
export interface ByteChange {
  /** Where the change begins, which is the same in both values. */
  readonly offset: number;
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

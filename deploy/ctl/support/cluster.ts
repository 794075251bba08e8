/** The client as commands see it, so that tests can run them without a cluster. */
import type { KvHistory } from '../../../client/history/types.js';
import type { Leases } from '../../../client/lease-types.js';
import type {
  CallOptions,
  Cluster,
  CompactOptions,
  CompactResponse,
  DeleteOptions,
  DeleteResponse,
  GetOptions,
  GetResponse,
  KeyValue,
  Maintenance,
  PutOptions,
  PutResponse,
  TxnResponse,
} from '../../../client/types.js';
import type { Watcher, WatchOptions } from '../../../client/watch-types.js';

export type Operation =
  | { readonly type: 'get'; readonly key: Uint8Array; readonly options: GetOptions }
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array; readonly options: PutOptions }
  | { readonly type: 'delete'; readonly key: Uint8Array; readonly options: DeleteOptions };

export type Relation = 'equals' | 'greater' | 'less' | 'notEqual';

/** `stored ⟨relation⟩ given`. */
export type Comparing =
  | {
      readonly target: 'version' | 'create' | 'mod';
      readonly key: Uint8Array;
      readonly relation: Relation;
      readonly given: number;
    }
  | { readonly target: 'value'; readonly key: Uint8Array; readonly relation: Relation; readonly given: Uint8Array }
  | { readonly target: 'lease'; readonly key: Uint8Array; readonly relation: Relation; readonly given: bigint };

export interface Transaction {
  readonly comparisons: readonly Comparing[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** A held lock or election leadership, with its own session. */
export interface Held {
  readonly key: string;
  /** The revision at which it was acquired; greater for each later holder. */
  readonly revision: number;
  /** Resolves when it is lost; never after `release`. */
  readonly lost: Promise<Error>;
  /** Renews its lease, and resolves with the TTL in milliseconds, which counts from this call. */
  renew(): Promise<number>;
  /** Gives it up, and revokes the session's lease. */
  release(): Promise<void>;
}

export interface HoldOptions {
  readonly ttlMs: number;
  /** Gives up waiting. */
  readonly signal: AbortSignal;
}

/** The search for a cluster that does not answer. */
export interface Absence {
  /** Resolves with what was found, once other clusters answer and this one does not. */
  readonly suspected: Promise<string>;
  /** Rejects when that has lasted for longer than a start takes. */
  readonly known: Promise<never>;
  /** The latest finding; undefined: nothing is wrong. */
  readonly suspicion: () => string | undefined;
}

/** Every method of the client's `cluster` and `maintenance` is available without being listed here. */
export interface ClusterAccess extends Cluster, Maintenance, KvHistory {
  readonly absence?: Absence;
  get(key: Uint8Array, options?: GetOptions & CallOptions): Promise<GetResponse>;
  put(key: Uint8Array, value: Uint8Array, options?: PutOptions): Promise<PutResponse>;
  delete(key: Uint8Array, options?: DeleteOptions): Promise<DeleteResponse>;
  txn(transaction: Transaction): Promise<TxnResponse>;
  compact(revision: number, options?: CompactOptions): Promise<CompactResponse>;
  readonly lease: Leases;
  watch(key: Uint8Array, options: WatchOptions): Watcher;
  /** Resolves when the lock is held. */
  lock(name: string, options: HoldOptions): Promise<Held>;
  /** Resolves when the election is won. */
  campaign(name: string, proposal: string, options: HoldOptions): Promise<Held>;
  /** Yields the leader's key for each value that it proclaims, then the next leader's, until the signal aborts. */
  observe(name: string, signal: AbortSignal): AsyncIterable<KeyValue>;
  close(): Promise<void>;
}

/**
 * A load program's task, given as JSON in its only argument, and its result, printed as one line of JSON. Each system
 * has such a program, with that system's own client; all do the same.
 */
import type { Case, Measured, Plan } from './cases.js';

/** Where the cluster is: NATS servers, or etcd's endpoints. */
export interface Target {
  readonly servers: readonly string[];
  readonly cluster_name: string;
  /** The `client.json` of a node's own NATS server, in place of `servers`. */
  readonly access_file?: string;
  readonly user?: { readonly username: string; readonly userPassword: string };
}

/** Callers that each wait for their answer before the next call. */
export interface LoadTask extends Case, Plan {
  readonly mode: 'load';
  readonly connections: number;
}

/**
 * `rate` puts a second, whether or not earlier ones were answered. A put's time counts from when it was due. Only
 * the program with etcd's Go client does this.
 */
export interface SteadyTask extends Omit<Plan, 'warm_seconds'> {
  readonly mode: 'steady';
  readonly rate: number;
}

/** More callers than can be served, which give up and try again. Only the program with etcd's Go client does this. */
export interface FleetTask {
  readonly mode: 'fleet';
  readonly callers: number;
  readonly seconds: number;
  readonly timeout_ms: number;
  readonly value_bytes: number;
}

/** Puts all keys, many in a transaction. */
export interface FillTask {
  readonly mode: 'fill';
  /** In place of `FILL_CALLERS`. */
  readonly callers?: number;
  readonly keys: number;
  readonly value_bytes: number;
}

/**
 * Sends `signal` to the leader's `pid` after `calm_ms`, while `callers` put and each waits for its answer. The result
 * is the time from there to the first answer that has a later term and whose put was sent after the signal: the old
 * leader cannot have committed that one.
 */
export interface ElectionTask {
  readonly mode: 'election';
  readonly pid: number;
  readonly signal: 'SIGKILL' | 'SIGSTOP';
  readonly calm_ms: number;
  readonly callers: number;
  /** The callers begin only after the signal. */
  readonly idle: boolean;
  /** Unless 0: after the signal one more put is sent this often, whether or not those before it were answered. */
  readonly interval_ms: number;
}

/**
 * Puts to one key that all watchers watch, `writers` at a time, round after round. The first seconds are not counted.
 */
export interface WatchTask {
  readonly mode: 'watch';
  readonly watchers: number;
  readonly connections: number;
  /** Of one round. */
  readonly puts: number;
  readonly writers: number;
  readonly value_bytes: number;
  readonly warm_seconds: number;
  readonly rounds: number;
}

/** Puts to one key for some time; `watched`: by one that never reads. */
export interface StalledTask {
  readonly mode: 'stalled';
  readonly seconds: number;
  readonly callers: number;
  readonly value_bytes: number;
  readonly watched: boolean;
}

/** Keeps leases alive, and reports the processor time that `pids` took meanwhile. */
export interface LeasesTask {
  readonly mode: 'leases';
  readonly leases: number;
  readonly ttl_seconds: number;
  readonly seconds: number;
  readonly pids: readonly number[];
}

/** The time from each put's answer to its event, or 0 if the event came first. Each round has a new watcher. */
export interface DelayTask {
  readonly mode: 'delay';
  readonly rounds: number;
  readonly puts: number;
  readonly interval_ms: number;
  readonly value_bytes: number;
}

/** One caller reads the first `RANGE_KEYS` of all keys with their count, for `seconds` and at least `rounds` times. */
export interface PageTask {
  readonly mode: 'page';
  readonly keys: number;
  readonly seconds: number;
  readonly rounds: number;
}

/**
 * With etcd's client, again and again: a linearizable get, a lease renewal, or a lock and its unlock. `rivals` is the
 * mean time of the last while four sessions compete for the lock.
 */
export interface OneCallerTask {
  readonly mode: 'oneCaller';
  readonly operation: 'get' | 'renewal' | 'lock' | 'rivals';
  readonly seconds: number;
}

/** One caller lists the first `keys` keys and decodes them, again and again. For Quorate, in plain JSON over NATS. */
export interface ListTask {
  readonly mode: 'list';
  readonly keys: number;
  readonly seconds: number;
}

export type Task =
  | LoadTask
  | SteadyTask
  | FleetTask
  | FillTask
  | ElectionTask
  | WatchTask
  | StalledTask
  | LeasesTask
  | DelayTask
  | PageTask
  | ListTask
  | OneCallerTask;

export interface Results {
  readonly load: Measured;
  readonly steady: Measured;
  /** For each second: the puts that succeeded in time. */
  readonly fleet: { readonly served: readonly number[] };
  readonly fill: { readonly seconds: number };
  readonly election: { readonly took_ms: number };
  readonly delay: { readonly taken_ms: readonly number[] };
  readonly oneCaller: { readonly taken_ms: readonly number[] };
  readonly page: { readonly taken_ms: readonly number[] };
  readonly list: { readonly taken_ms: readonly number[] };
  readonly watch: {
    readonly events: number;
    readonly seconds: number;
    readonly puts: number;
    readonly put_seconds: number;
  };
  readonly stalled: { readonly count: number };
  /** Cores in use, of each process; and the leases that are there at the end. */
  readonly leases: { readonly cores: readonly number[]; readonly alive: number };
}

export const WATCHED_KEY = 'watched';
export const KEY_PREFIX = 'bench/';

/** Keys in order of their numbers. */
export const keyAt = (index: number): string => `${KEY_PREFIX}${String(index).padStart(8, '0')}`;

export const RANGE_KEYS = 100;
/** As many as a transaction may hold by default, in round numbers. */
export const FILL_KEYS_PER_TXN = 100;
export const FILL_CALLERS = 20;
export const ELECTION_PUT_MAX_MS = 5_000;
/** A caller's pause after a put that failed. */
export const ELECTION_RETRY_MS = 10;

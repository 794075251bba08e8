/** The public types of `quorate/testing`. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Client, ConnectOptions } from '../../client/types.js';

/** Milliseconds, or a text such as `500ms`, `15s` or `1h30m`. */
export type Duration = number | string;

/** A member's name (`n1`, `n2`, …), the current leader, or the first follower without a fault. */
export type MemberTarget = 'leader' | 'follower' | (string & {});

/** What a fault hits: a member, or a client of the cluster. */
export type Target = MemberTarget | Client;

/** A fault that a member has now. */
export type Fault = 'killed' | 'cut off' | 'paused' | 'slow disk';

/** A member as it is now. */
export interface MemberStatus {
  readonly name: string;
  /** As the member itself sees it. A candidate counts as a follower. */
  readonly role: 'leader' | 'follower' | 'down';
  /** Both are 0 while it is down. */
  readonly term: number;
  readonly revision: number;
  readonly faults: readonly Fault[];
}

/** Options of `testCluster`. */
export interface TestClusterOptions {
  /** 1 to 9; default 3. */
  readonly members?: number | undefined;
  /** 0 to 2³² − 1; default `QUORATE_TEST_SEED`, or one drawn for this process. */
  readonly seed?: number | undefined;
  /** Called whenever the time moves, to keep mock timers in step: `(ms) => vi.advanceTimersByTime(ms)`. */
  readonly onAdvance?: ((ms: number) => unknown) | undefined;
  /** Gets the members' log, such as elections. */
  readonly log?: ((line: string) => void) | undefined;
}

/** Options of `cluster.client`. */
export interface TestClientOptions extends Pick<
  ConnectOptions,
  'timeoutMs' | 'watchBufferBytes' | 'username' | 'userPassword'
> {
  /** Names it in errors; default `client 1`, `client 2`, … */
  readonly name?: string | undefined;
}

/** Options of `cluster.until`. */
export interface UntilOptions {
  /** The most of the cluster's time that may pass; default 2 minutes. */
  readonly within?: Duration | undefined;
}

/** What is left of a type without its falsy values. */
type Truthy<T> = Exclude<T, false | 0 | '' | null | undefined>;

/** Faults begin at once, and return the name of the member or client that they hit. */
export interface TestCluster extends AsyncDisposable {
  readonly seed: number;
  /** Milliseconds of the cluster's time since it was ready. */
  readonly now: number;
  /** The leader's name; undefined if there is none, or it is cut off or paused. */
  readonly leader: string | undefined;
  readonly members: readonly MemberStatus[];

  /** A client as `connect` returns it, as if in a process of its own. */
  client(options?: TestClientOptions): Promise<Client>;

  /** Moves the time, and runs all that becomes due. */
  advance(duration: Duration): Promise<void>;
  /**
   * Moves the date, so that delayed tasks and the timers of workflows become due. Only a few seconds pass for leases
   * and all other timers, so it is quick however long the duration is.
   */
  skip(duration: Duration): Promise<void>;
  /** Runs all that is under way, such as the delivery of watch events, without moving the time. */
  settle(): Promise<void>;
  /** Moves the time until the condition is truthy, and resolves with its value. Rejects if that takes too long. */
  until<T>(condition: () => T, options?: UntilOptions): Promise<Truthy<Awaited<T>>>;
  /** Moves the time until the promise settles, and settles like it. Rejects if that takes too long. */
  until<T>(promise: PromiseLike<T>, options?: UntilOptions): Promise<T>;

  /** Drops its messages in both directions, without notice. */
  cutOff(target: Target): string;
  /** Holds its timers and messages while its clock runs on, as in a long garbage collection. */
  pause(target: Target): string;
  /** Ends a pause. */
  resume(target: Target): string;
  /** A member loses power, and with it all unsynced writes. A client stops for good, and releases nothing. */
  kill(target: Target): string;
  /** Starts a member from its disk. One that runs is killed first. */
  restart(member: MemberTarget): string;
  /** Each sync of its disk takes about this long; default 500 ms. */
  slowDisk(member: MemberTarget, sync?: Duration): string;
  /** Ends the faults of one target, or of all. Killed members start again. */
  heal(target?: Target): void;

  /** Closes the clients and stops the members. */
  close(): Promise<void>;
}

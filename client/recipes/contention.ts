/**
 * Keeps the cost of an operation flat when many clients race for the same keys. Each conditional write takes a log
 * entry, even if it fails, so N clients that all try until they win write N² entries. Three means avoid that:
 *
 * - One transaction names several *candidates*, and takes the first that is still free. While there is enough for
 *   everybody, nobody loses (`firstOf`).
 * - If there is not, a client that keeps losing hesitates, and gives way to whoever is faster (`Crowd`).
 * - If each client must get through with its own write, it backs off for a while (`Backoff`).
 *
 * One client's own calls take turns instead (turns.ts).
 *
 * All pauses are multiples of the time that the lost attempt took. A client that never loses never pauses.
 */
import { type ErrorCode, QuorateError } from '../../common/api/errors.js';
import type { Scope } from '../scope/scope.js';
import { op } from '../txn.js';
import type { Client, Comparison, Op, OpResponse, ResponseHeader, TxnResponse } from '../types.js';
import { hiddenOf } from '../hidden.js';

/** Each candidate nests a transaction. This many stay within the limits on nesting and on operations. */
export const CANDIDATES_MAX = 48;

/** The values of one transaction's candidates take about this much, together. */
const CANDIDATE_BYTES = 64 * 1024;

/** How many candidates a call tries after a loss, if their values have this size. */
export const widthFor = (value_bytes: number): number =>
  Math.max(1, Math.min(Math.floor(CANDIDATE_BYTES / value_bytes), CANDIDATES_MAX));

/** What a transaction does with one candidate, if that is free. */
export interface Choice {
  readonly isFree: readonly Comparison[];
  readonly take: readonly Op[];
}

/** The operations that take the first free candidate. */
export function firstOf([first, ...others]: readonly Choice[]): Op[] {
  return first === undefined ? [] : [op.txn(first.isFree, first.take, firstOf(others))];
}

/** The index of the candidate that `firstOf` has taken, or undefined if none was free. */
export function takenIn(response: OpResponse | undefined): number | undefined {
  for (let index = 0; response?.type === 'txn'; index++) {
    if (response.succeeded) return index;
    response = response.responses[0];
  }
  return undefined;
}

const LIMIT_CODES: readonly ErrorCode[] = ['InvalidArgument', 'ResourceExhausted', 'FailedPrecondition'];

/** Whether the request might pass with a single candidate. Limits count all candidates, although only one is taken. */
const mayBeTooWide = (error: unknown): boolean =>
  error instanceof QuorateError && !error.maybe_applied && LIMIT_CODES.includes(error.code);

/**
 * The limit on a transaction's *width*: the number of candidates or steps that it names. The limit falls to 1 when the
 * cluster rejects a wider transaction, and doubles with each transaction that passes.
 */
export class WidthLimit {
  #max: number;

  constructor(private readonly widest: number) {
    this.#max = widest;
  }

  get max(): number {
    return this.#max;
  }

  /** Commits a transaction of this width. A wide one gets the mark by which members know it (`isWide`). */
  async commit(scope: Scope, width: number, guards: readonly Comparison[], steps: readonly Op[]): Promise<TxnResponse> {
    const response = await scope.commit(guards, width > 1 ? [...steps, op.txn([], [])] : steps);
    this.#max = Math.min(2 * this.#max, this.widest);
    return { ...response, responses: response.responses.slice(0, steps.length) };
  }

  /** Whether a transaction of this width that has failed is worth repeating at once, within the new `max`. */
  narrowsAfter(error: unknown, width: number): boolean {
    if (width <= 1 || !mayBeTooWide(error)) return false;
    this.#max = 1;
    return true;
  }
}

/** How the estimate of competing clients grows with each loss, and its limit. A higher estimate means rarer turns. */
interface Patience {
  readonly growth: number;
  readonly size_max: number;
}

/** A caller waits for an item of its own, so its turn must come soon. */
export const CALLER: Patience = { growth: 8, size_max: 256 };
/** It does not matter which of the idle workers runs a task. */
export const WORKER: Patience = { growth: 16, size_max: 1_024 };

/** An attempt that took longer has met an outage, which says nothing about the next one. */
const ATTEMPT_MS_MAX = 100;

/** A call that has lost this often is not just unlucky. */
export const LOSSES_MANY = 24;

/** A random number above 0, and at most 1. */
const randomShare = (client: Client): number => hiddenOf(client).random.below(1, 2 ** 24 + 1) / 2 ** 24;

/** One client's estimate of how many clients compete with it. */
export class Crowd {
  #size = 1;
  #attempt_ms = 0;

  constructor(
    private readonly client: Client,
    private readonly patience: Patience,
  ) {}

  get size(): number {
    return this.#size;
  }

  /** Records an attempt whose candidates had all been taken by others. */
  lost(candidates: number, took_ms: number): void {
    const { growth, size_max } = this.patience;
    this.#size = Math.min(Math.max(this.#size, candidates) * growth, size_max);
    this.#attempt_ms = Math.min(took_ms, ATTEMPT_MS_MAX);
  }

  /**
   * Records a success, for which `passed` taken candidates were skipped. The winner of a sole candidate does not
   * hesitate next time, so that a new task or item is taken at once.
   */
  won(candidates: number, passed: number): void {
    this.#size = Math.max(2 * passed + 1, Math.floor(Math.min(this.#size / 2, candidates)));
  }

  /**
   * How long to wait before the next attempt. If the candidates are gone by then, the caller makes no attempt. About as
   * many clients as there are candidates get no wait, so each has a chance. The number of ready clients then doubles
   * with each attempt's duration. So few clients try at first, and a lone client waits briefly even if its estimate is
   * far too high.
   */
  hesitation_ms(candidates: number): number {
    if (this.#size <= candidates) return 0;
    const rank = (randomShare(this.client) * this.#size) / candidates;
    return this.#attempt_ms * Math.max(0, Math.log2(rank));
  }
}

/** The longest pause, in attempts. */
const BACKOFF_ATTEMPTS = 24;

/**
 * The pauses of one call that must get through with its own write. A pause helps only against rivals that lose too, and
 * never against a plain writer. Each of their losses adds a log entry but no revision, so headers show their number.
 */
export class Backoff {
  #losses = 0;
  #attempt_ms = 0;
  #rivals = 0;
  /** The entries that had added no revision at the last loss. */
  #futileEntries = 0;

  constructor(private readonly client: Client) {}

  /** A call tolerates one more rival with each loss, so newer calls give way to it. */
  get isCrowded(): boolean {
    return this.#rivals > this.#losses;
  }

  /** A call tries twice between its pauses, so that it can count its rivals from the first try to the second. */
  get #isSecondTry(): boolean {
    return this.#losses % 2 === 0;
  }

  lost({ raftIndex, revision }: ResponseHeader, took_ms: number): void {
    const futileEntries = raftIndex - revision;
    this.#losses++;
    if (this.#isSecondTry) this.#rivals = futileEntries - this.#futileEntries;
    this.#futileEntries = futileEntries;
    this.#attempt_ms = Math.min(took_ms, ATTEMPT_MS_MAX);
  }

  /** The pause before the next attempt. The rivals may never pause, so a call gives way only at first. */
  pause_ms(): number {
    if (!this.#isSecondTry || !this.isCrowded || this.#losses > LOSSES_MANY) return 0;
    return randomShare(this.client) * BACKOFF_ATTEMPTS * this.#attempt_ms;
  }
}

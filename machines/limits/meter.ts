/** One limit of one prefix or user: its use and, for a rate, a token bucket that holds one second. */
import { limitError, type QuorateError } from '../../common/api/errors.js';
import { hasStar, type LimitName, type LimitRule } from '../../common/api/limit-rules.js';
import { toText } from '../../common/base/bytes.js';
import type { LimitUse } from '../../common/fields/usage.js';

export type MeterName = Exclude<LimitName, 'bytes' | 'keys'>;

/** What a rule limits separately: one prefix, one user, or the ranges that are wider than a prefix. */
export interface Scope {
  readonly rule: LimitRule;
  /** The name that `usage` and errors show. Empty for the scope that all others share. */
  readonly name: Uint8Array;
  /** The keys that this scope is charged for begin with this prefix, and match the rule. */
  readonly prefix: Uint8Array;
  readonly isWide: boolean;
}

/** A rate is reported as the average of the last one to two periods. */
const PERIOD_MS = 2_000;
const SHOWN_BYTES_MAX = 128;

export class Meter {
  readonly limit: number;
  /** Open watchers, or reads that are not answered yet. */
  open = 0;
  refused = 0;
  /** The size of the requests that wait for it. */
  waiting_bytes = 0;
  /** What the last read has cost, which is the estimate for the next. */
  last_answer_bytes: number;
  #refused_ms = 0;
  #error: QuorateError | undefined;
  #tokens: number;
  #filled_ms: number;
  #period_ms: number;
  /** The use in the period that began at `#period_ms`, and in the previous period. */
  #current = 0;
  #previous = 0;

  constructor(
    readonly scope: Scope,
    readonly name: MeterName,
    now_ms: number,
  ) {
    this.limit = scope.rule.values[name] ?? Infinity;
    this.#tokens = this.limit;
    this.last_answer_bytes = this.limit;
    this.#filled_ms = now_ms;
    this.#period_ms = now_ms;
  }

  /** One token admits a request of any size, so that a large request cannot starve. The bucket then has a debt. */
  hasTokens(now_ms: number): boolean {
    return this.#tokensAt(now_ms) >= 1;
  }

  charge(amount: number, now_ms: number): void {
    this.take(amount, now_ms);
    this.record(amount, now_ms);
  }

  /** A negative amount returns tokens. */
  take(amount: number, now_ms: number): void {
    if (this.limit === Infinity) return;
    this.#tokens = Math.min(this.limit, this.#tokensAt(now_ms) - amount);
    this.#filled_ms = now_ms;
  }

  /** Adds to the use that is reported. */
  record(amount: number, now_ms: number): void {
    const periods = Math.floor((now_ms - this.#period_ms) / PERIOD_MS);
    if (periods > 0) {
      this.#previous = periods === 1 ? this.#current : 0;
      this.#current = 0;
      this.#period_ms += periods * PERIOD_MS;
    }
    this.#current += amount;
  }

  use(now_ms: number): LimitUse {
    const { name, limit, refused } = this;
    this.record(0, now_ms);
    const rate = ((this.#previous + this.#current) * 1_000) / (PERIOD_MS + now_ms - this.#period_ms);
    // A bucket with a debt is at its limit, even if the large request is no longer in the average.
    const rateOrDebt = this.hasTokens(now_ms) || rate > 0 ? rate : limit;
    const used = name === 'watchers' ? this.open : rateOrDebt;
    const refused_age_ms = refused === 0 ? -1 : now_ms - this.#refused_ms;
    return { name, used: Math.ceil(used * 10) / 10, limit: limit === Infinity ? -1 : limit, refused, refused_age_ms };
  }

  isIdle(now_ms: number): boolean {
    return this.open + this.waiting_bytes + this.use(now_ms).used === 0;
  }

  /** Counts a refusal, and returns its error. */
  refuse(now_ms: number): QuorateError {
    this.refused++;
    this.#refused_ms = now_ms;
    this.#error ??= this.#newError();
    return this.#error;
  }

  #tokensAt(now_ms: number): number {
    const { limit } = this;
    return limit === Infinity ? limit : Math.min(limit, this.#tokens + (limit * (now_ms - this.#filled_ms)) / 1_000);
  }

  #newError(): QuorateError {
    const { name, limit } = this;
    const { rule } = this.scope;
    const scope = toText(this.scope.name.subarray(0, SHOWN_BYTES_MAX)) ?? '';
    const whom =
      scope !== '' && (hasStar(rule) || !rule.pattern.startsWith(scope)) ? ` for ${JSON.stringify(scope)}` : '';
    const which = `the rule for ${rule.kind} ${JSON.stringify(rule.pattern)}`;
    return limitError(limit, `${which} allows ${limit} ${name}${whom}`);
  }
}

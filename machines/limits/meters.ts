/** The meters of one set of rules, and which of them count a user or a range of keys. */
import { hasStar, type LimitRule, type LimitRules, SCOPES_PER_RULE_MAX } from '../../common/api/limit-rules.js';
import type { Principal } from '../../common/api/principal.js';
import { isSingle, spanOf, toName } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { type AuthState, deny } from '../../common/auth/rights.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import type { UsageRow } from '../../common/fields/usage.js';
import { Meter, type MeterName } from './meter.js';
import { sharedPrefix, wideRangeRules } from './wide-ranges.js';

/** A prefix or a user. */
export interface Scope {
  readonly rule: LimitRule;
  readonly name: Uint8Array;
  readonly meters: Map<MeterName, Meter>;
}

/**
 * Ranges that reach beyond a prefix have meters of their own. So a wider range does not evade the rule, and a tenant
 * and a reader of all keys do not use up each other's rate.
 */
export const WIDE = fromText('(wider ranges)');

const SCOPE_BYTES_MAX = 1024;
const SWEEP_MS = 1_000;

export function meterOf({ rule, name: scope, meters }: Scope, name: MeterName, now_ms: number): Meter {
  let meter = meters.get(name);
  if (meter === undefined) meters.set(name, (meter = new Meter(rule, scope, name, now_ms)));
  return meter;
}

const limitsLoad = ({ values }: LimitRule): boolean =>
  Object.keys(values).some((name) => name !== 'bytes' && name !== 'keys');

export class Meters {
  readonly isEmpty: boolean;
  readonly #scopes = new Map<LimitRule, Map<string | typeof WIDE, Scope>>();
  readonly #wideRules: ReturnType<typeof wideRangeRules>;
  #swept_ms = -Infinity;

  constructor(readonly rules: LimitRules) {
    this.isEmpty = rules.prefixes.length + rules.users.size === 0;
    this.#wideRules = wideRangeRules(rules.prefixes.filter(limitsLoad));
  }

  /** None for root, and none while authentication is off. */
  ofUser(state: AuthState, principal: Principal): Scope[] {
    if (principal.type !== 'user') return [];
    const rule = this.rules.ofUser(principal.name);
    if (rule === undefined || deny(state, principal, 'root', null) !== 'PermissionDenied') return [];
    return [this.#scope(rule, principal.name, () => fromText(principal.name))];
  }

  ofKey(key: Uint8Array): Scope[] {
    return this.rules.ofKey(key).map(({ rule, length }) => {
      const id = hasStar(rule) ? toName(key.subarray(0, length)) : '';
      return this.#scope(rule, id, () => Uint8Array.from(key.subarray(0, length)));
    });
  }

  ofRange(range: KeyRange): Scope[] {
    if (isSingle(range)) return this.ofKey(range.key);
    const span = spanOf(range);
    const wide = this.#wideRules(span).map((rule) => this.#scope(rule, WIDE, () => WIDE));
    return [...this.ofKey(range.key.subarray(0, sharedPrefix(span).length)), ...wide];
  }

  usage(now_ms: number): UsageRow[] {
    return [...this.#scopes.values()]
      .flatMap((scopes) => [...scopes.values()])
      .map(({ rule, name, meters }) => {
        const uses = Array.from(meters.values(), (meter) => meter.use(now_ms));
        return { kind: rule.kind, rule: rule.pattern, scope: name, uses };
      })
      .filter(({ scope, uses }) => scope !== WIDE || uses.some(({ used, refused }) => used + refused > 0));
  }

  /** Forgets the idle tenants of each rule that cannot count any more. */
  sweep(now_ms: number): void {
    if (now_ms - this.#swept_ms < SWEEP_MS) return;
    this.#swept_ms = now_ms;
    for (const scopes of this.#scopes.values()) {
      if (scopes.size < SCOPES_PER_RULE_MAX) continue;
      for (const [id, { meters }] of scopes)
        if ([...meters.values()].every((each) => each.isIdle(now_ms))) scopes.delete(id);
    }
  }

  #scope(rule: LimitRule, id: string | typeof WIDE, name: () => Uint8Array): Scope {
    let scopes = this.#scopes.get(rule);
    if (scopes === undefined) this.#scopes.set(rule, (scopes = new Map<string | typeof WIDE, Scope>()));
    let scope = scopes.get(id);
    if (scope !== undefined) return scope;
    const hasCapacity = scopes.size < SCOPES_PER_RULE_MAX && id.length <= SCOPE_BYTES_MAX;
    if (!hasCapacity && id !== '' && id !== WIDE) return this.#scope(rule, '', () => EMPTY);
    scopes.set(id, (scope = { rule, name: name(), meters: new Map() }));
    return scope;
  }
}

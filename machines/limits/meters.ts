/**
 * Finds the *scopes* that a request is counted in: the prefixes and users that the rules limit separately. Each scope
 * has a meter for each of its limits.
 */
import { hasStar, type LimitRule, type LimitRules, SCOPES_PER_RULE_MAX } from '../../common/api/limit-rules.js';
import type { Principal } from '../../common/api/principal.js';
import { fromName, isSingle, spanOf, toName } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { type AuthState, deny } from '../../common/auth/rights.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import type { UsageRow } from '../../common/fields/usage.js';
import { Meter, type MeterName, type Scope } from './meter.js';
import { type Overlap, sharedPrefix, WideRanges } from './wide-ranges.js';

export interface MeteredScope extends Scope {
  readonly meters: Map<MeterName, Meter>;
  /** Watchers have rates of their own, so that a flood of reads does not delay events, nor the reverse. */
  readonly watchMeters: Map<MeterName, Meter>;
}

const WIDE_NAME = '(wider ranges)';
/** Begins the ids of wide scopes. The id of a prefix has no character above 255. */
const WIDE_ID = '\u0100';
const ID_LENGTH_MAX = 1024;
const SWEEP_MS = 1_000;

export const meterOf = (scope: MeteredScope, name: MeterName, now_ms: number): Meter =>
  scope.meters.getOrInsertComputed(name, () => new Meter(scope, name, now_ms));

export const watchMeterOf = (scope: MeteredScope, name: MeterName, now_ms: number): Meter =>
  scope.watchMeters.getOrInsertComputed(name, () => new Meter(scope, name, now_ms));

export class Meters {
  readonly isEmpty: boolean;
  readonly #scopes = new Map<LimitRule, Map<string, MeteredScope>>();
  readonly #wideRanges: WideRanges;
  #swept_ms = -Infinity;

  constructor(readonly rules: LimitRules) {
    this.isEmpty = rules.prefixes.length + rules.users.size === 0;
    this.#wideRanges = new WideRanges(rules);
  }

  /** None for root, and none while authentication is off. */
  ofUser(state: AuthState, principal: Principal): MeteredScope[] {
    if (principal.type !== 'user') return [];
    const rule = this.rules.ofUser(principal.name);
    if (rule === undefined || deny(state, principal, 'root', null) !== 'PermissionDenied') return [];
    const describe = (): Scope => ({ rule, name: fromText(principal.name), prefix: EMPTY, isWide: false });
    return [this.#scope(rule, principal.name, describe)];
  }

  // With rules for `/teams/` and `/teams/*/`, the key `/teams/red/a` has the scopes `/teams/` and `/teams/red/`.
  ofKey(key: Uint8Array): MeteredScope[] {
    return this.rules.ofKey(key).map(({ rule, length }) => {
      const id = hasStar(rule) ? toName(key.subarray(0, length)) : '';
      return this.#scope(rule, id, () => {
        const prefix = Uint8Array.from(key.subarray(0, length));
        return { rule, name: prefix, prefix, isWide: false };
      });
    });
  }

  /** The prefixes that contain the whole range, and a wide scope for each rule that it only overlaps. */
  ofRange(range: KeyRange, principal: Principal): MeteredScope[] {
    if (isSingle(range)) return this.ofKey(range.key);
    const span = spanOf(range);
    const wide = this.#wideRanges.overlapsOf(span).map((overlap) => this.#wideScope(overlap, principal));
    return [...this.ofKey(range.key.subarray(0, sharedPrefix(span).length)), ...wide];
  }

  /** A scope may have several rows, which the caller joins. */
  usage(now_ms: number): UsageRow[] {
    const rows: UsageRow[] = [];
    for (const scopes of this.#scopes.values()) {
      for (const { rule, name, isWide, meters, watchMeters } of scopes.values()) {
        for (const group of [meters, watchMeters]) {
          const uses = Array.from(group.values(), (meter) => meter.use(now_ms));
          const isShown = isWide ? uses.some(({ used, refused }) => used + refused > 0) : uses.length > 0;
          if (isShown) rows.push({ kind: rule.kind, rule: rule.pattern, scope: name, uses });
        }
      }
    }
    return rows;
  }

  /** Drops the idle scopes of each rule that has reached SCOPES_PER_RULE_MAX. */
  sweep(now_ms: number): void {
    if (now_ms - this.#swept_ms < SWEEP_MS) return;
    this.#swept_ms = now_ms;
    for (const scopes of this.#scopes.values()) {
      if (scopes.size < SCOPES_PER_RULE_MAX) continue;
      for (const [id, { meters, watchMeters }] of scopes) {
        if ([...meters.values(), ...watchMeters.values()].every((meter) => meter.isIdle(now_ms))) scopes.delete(id);
      }
    }
  }

  /**
   * A range that extends beyond a rule's prefix has separate meters for the directory that contains it. So it neither
   * evades the rule nor uses up another team's rate. If the directory names no team, each user gets separate meters.
   */
  #wideScope({ rule, directory, namesTeam }: Overlap, principal: Principal): MeteredScope {
    const user = !namesTeam && principal.type === 'user' ? principal.name : '';
    return this.#scope(rule, `${WIDE_ID}${directory}${WIDE_ID}${user}`, () => {
      const name = fromName(namesTeam ? `${directory} ${WIDE_NAME}` : WIDE_NAME);
      return { rule, name, prefix: fromName(directory), isWide: true };
    });
  }

  /** Beyond a rule's capacity, all further scopes share the scope with the empty id. */
  #scope(rule: LimitRule, id: string, describe: () => Scope): MeteredScope {
    const scopes = this.#scopes.getOrInsertComputed(rule, () => new Map());
    const known = scopes.get(id);
    if (known !== undefined) return known;
    const hasCapacity = scopes.size < SCOPES_PER_RULE_MAX && id.length <= ID_LENGTH_MAX;
    if (!hasCapacity && id !== '') {
      return this.#scope(rule, '', () => ({ rule, name: EMPTY, prefix: EMPTY, isWide: false }));
    }
    const scope: MeteredScope = { ...describe(), meters: new Map(), watchMeters: new Map() };
    scopes.set(id, scope);
    return scope;
  }
}

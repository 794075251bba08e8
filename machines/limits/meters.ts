/** The meters of one set of rules, and which of them count a user or a range of keys. */
import { hasStar, type LimitRule, type LimitRules, SCOPES_PER_RULE_MAX } from '../../common/api/limit-rules.js';
import type { Principal } from '../../common/api/principal.js';
import { fromName, isSingle, type Span, spanOf, toName } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { type AuthState, deny } from '../../common/auth/rights.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import type { UsageRow } from '../../common/fields/usage.js';
import { Meter, type MeterName, type Scope } from './meter.js';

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
  meterIn(scope.meters, scope, name, now_ms);

export const watchMeterOf = (scope: MeteredScope, name: MeterName, now_ms: number): Meter =>
  meterIn(scope.watchMeters, scope, name, now_ms);

function meterIn(meters: Map<MeterName, Meter>, scope: Scope, name: MeterName, now_ms: number): Meter {
  return meters.getOrInsertComputed(name, () => new Meter(scope, name, now_ms));
}

const limitsLoad = ({ values }: LimitRule): boolean =>
  Object.keys(values).some((name) => name !== 'bytes' && name !== 'keys');

export class Meters {
  readonly isEmpty: boolean;
  readonly #scopes = new Map<LimitRule, Map<string, MeteredScope>>();
  readonly #overlapsOf: ReturnType<typeof overlapFinder>;
  #swept_ms = -Infinity;

  constructor(readonly rules: LimitRules) {
    this.isEmpty = rules.prefixes.length + rules.users.size === 0;
    this.#overlapsOf = overlapFinder(rules, rules.prefixes.filter(limitsLoad));
  }

  /** None for root, and none while authentication is off. */
  ofUser(state: AuthState, principal: Principal): MeteredScope[] {
    if (principal.type !== 'user') return [];
    const rule = this.rules.ofUser(principal.name);
    if (rule === undefined || deny(state, principal, 'root', null) !== 'PermissionDenied') return [];
    const describe = (): Scope => ({ rule, name: fromText(principal.name), prefix: EMPTY, isWide: false });
    return [this.#scope(rule, principal.name, describe)];
  }

  ofKey(key: Uint8Array): MeteredScope[] {
    return this.rules.ofKey(key).map(({ rule, length }) => {
      const id = hasStar(rule) ? toName(key.subarray(0, length)) : '';
      return this.#scope(rule, id, () => {
        const prefix = Uint8Array.from(key.subarray(0, length));
        return { rule, name: prefix, prefix, isWide: false };
      });
    });
  }

  ofRange(range: KeyRange, principal: Principal): MeteredScope[] {
    if (isSingle(range)) return this.ofKey(range.key);
    const span = spanOf(range);
    const wide = this.#overlapsOf(span).map((overlap) => this.#wideScope(overlap, principal));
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
    const scopes = this.#scopes.get(rule) ?? new Map<string, MeteredScope>();
    const known = scopes.get(id);
    if (known !== undefined) return known;
    const hasCapacity = scopes.size < SCOPES_PER_RULE_MAX && id.length <= ID_LENGTH_MAX;
    if (!hasCapacity && id !== '') {
      return this.#scope(rule, '', () => ({ rule, name: EMPTY, prefix: EMPTY, isWide: false }));
    }
    const scope: MeteredScope = { ...describe(), meters: new Map(), watchMeters: new Map() };
    scopes.set(id, scope);
    this.#scopes.set(rule, scopes);
    return scope;
  }
}

/* ---- the prefixes that a range overlaps without lying inside them. Texts have one character per byte ---- */

interface Overlap {
  readonly rule: LimitRule;
  /** The common prefix of the range's keys. It ends with a slash, or within the name that a `*` matches. */
  readonly directory: string;
  /** The directory extends into the rule's first `*`, as `/teams/red/` does for a rule on each team's jobs. */
  readonly namesTeam: boolean;
}

interface Pattern {
  readonly rule: LimitRule;
  /** The part before the first `*`. */
  readonly head: string;
  readonly segments: readonly string[];
}

/** The longest prefix of all keys in the span. */
function sharedPrefix({ from, to }: Span): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length++;
  const isPrefixEnd = length === to.length - 1 && from.charCodeAt(length) + 1 === to.charCodeAt(length);
  return from.slice(0, isPrefixEnd ? length + 1 : length);
}

/** Returns a function that finds the rules in `wanted` whose prefixes a span overlaps. */
function overlapFinder(rules: LimitRules, wanted: readonly LimitRule[]): (span: Span) => readonly Overlap[] {
  const withStar: Pattern[] = [];
  const byBeginning = new Map<string, Pattern[]>();
  for (const rule of wanted) {
    const text = toName(fromText(rule.pattern));
    const pattern = { rule, head: text.replace(/\*.*/s, ''), segments: text.split('/') };
    if (hasStar(rule)) {
      withStar.push(pattern);
      continue;
    }
    for (let length = 0; length < text.length; length++) {
      const known = byBeginning.get(text.slice(0, length));
      if (known === undefined) byBeginning.set(text.slice(0, length), [pattern]);
      else known.push(pattern);
    }
  }
  return (span) => {
    const shared = sharedPrefix(span);
    const general = withStar.filter((pattern) => continues(pattern, shared) && !isReplaced(rules, pattern, shared));
    return [...(byBeginning.get(shared) ?? []), ...general]
      .filter(({ head }) => head < span.to && (head >= span.from || span.from.startsWith(head)))
      .map((pattern) => overlapOf(pattern, shared));
  };
}

/** Whether the pattern matches a longer prefix with this beginning. */
function continues({ segments }: Pattern, beginning: string): boolean {
  const given = beginning.split('/', segments.length + 1);
  if (given.length > segments.length || given[segments.length - 1] === segments.at(-1)) return false;
  return given.every((name, at) => {
    const isWhole = at < given.length - 1;
    return segments[at] === '*' || (isWhole ? segments[at] === name : segments[at]?.startsWith(name));
  });
}

/** Whether the pattern matches only one prefix with this beginning, and that prefix has a rule of its own. */
function isReplaced(rules: LimitRules, { rule, segments }: Pattern, beginning: string): boolean {
  const names = beginning.split('/').slice(0, -1);
  if (segments.lastIndexOf('*') >= names.length) return false;
  const prefix = segments.map((segment, at) => names[at] ?? segment).join('/');
  return !rules.ofKey(fromName(prefix)).some((match) => match.rule === rule);
}

function overlapOf({ rule, head, segments }: Pattern, shared: string): Overlap {
  const endsInStar = segments[shared.split('/').length - 1] === '*';
  const directory = endsInStar ? shared : shared.slice(0, shared.lastIndexOf('/') + 1);
  return { rule, directory, namesTeam: directory.length > head.length };
}

/** This member's rules with their use, for `maintenance.usage` and the metrics. */
import { hasStar, LIMIT_NAMES, type LimitRule, rulesOf } from '../../../common/api/limit-rules.js';
import type { Principal } from '../../../common/api/principal.js';
import { deny, type Rights } from '../../../common/auth/rights.js';
import { EMPTY, fromText, NUL, prefixEnd, toText } from '../../../common/base/bytes.js';
import type { Usage, UsageRow } from '../../../common/fields/usage.js';
import { fullestFirst, joinRows } from '../../../common/traffic/usage-rows.js';
import type { NodePorts, NodeSettings } from '../../shared/ports.js';
import type { Role } from '../../../common/raft-types.js';
import { idOf, type Refusals, type SizeLimits } from '../limits/size-limits.js';
import type { Meters } from '../../../machines/limits/meters.js';
import type { LeaseLimit } from '../limits/lease-limit.js';
import { idleRules } from '../../shared/idle-rules.js';
import { fromName } from '../../../common/api/ranges.js';

export interface UsageSources {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly memberState: { readonly role: Role; readonly sizeLimits: SizeLimits; readonly leaseLimit: LeaseLimit };
  readonly services: { readonly rates: { readonly meters: Meters } };
}

const ROWS_MAX = 2_000;
const RECENT_MS = 60_000;
const NEVER_REFUSED = { refused: 0, refused_age_ms: -1 };

export function usageOf(member: UsageSources, principal: Principal): Usage {
  const { ports, settings, memberState } = member;
  const rules = rulesOf(ports);
  const rows = usageRows(member).filter((row) => deny(ports.kv, principal, maySee, row) === null);
  const isRoot = deny(ports.kv, principal, 'root', null) === null;
  // These texts may name the prefixes and users of others.
  const forRoot = (text: string): string => (isRoot || text === '' ? text : 'only root may see the reason');
  const { lastRefusal } = memberState.leaseLimit;
  const isRecent = lastRefusal !== null && ports.clock.now_ms() - lastRefusal.at_ms < RECENT_MS;
  return {
    member: settings.name,
    is_leader: memberState.role === 'leader',
    digest: rules.digest,
    file_error: forRoot(ports.limits?.error ?? ''),
    idle_rules: isRoot ? idleRules(ports) : [],
    lease_refusal: forRoot(isRecent ? lastRefusal.reason : ''),
    counting: ports.kv.prefixSizes(rules).counting,
    rows: fullestFirst(rows).slice(0, ROWS_MAX),
    more: Math.max(0, rows.length - ROWS_MAX),
  };
}

function maySee({ kind, scope }: UsageRow, { user, has }: Rights): boolean {
  if (kind === 'user') return toText(scope) === user.name;
  return has('read', { key: scope.length === 0 ? NUL : scope, range_end: prefixEnd(scope) });
}

/** Every rule has at least one row, and every row has all the limits of its rule. */
export function usageRows(member: UsageSources): UsageRow[] {
  const { prefixes, users } = rulesOf(member.ports);
  const rules = new Map([...prefixes, ...users.values()].map((rule) => [rule.kind + rule.pattern, rule]));
  const unused = new Set(rules.values());
  const rows = joinRows([
    ...sizeRows(member),
    ...member.services.rates.meters.usage(member.ports.clock.now_ms()),
  ]).flatMap((row) => {
    const rule = rules.get(row.kind + row.rule);
    if (rule === undefined) return [];
    unused.delete(rule);
    return [rowOf(rule, row.scope, row.uses)];
  });
  return rows.concat(Array.from(unused, (rule) => rowOf(rule, hasStar(rule) ? EMPTY : fromText(rule.pattern), [])));
}

function rowOf({ kind, pattern, values }: LimitRule, scope: Uint8Array, known: UsageRow['uses']): UsageRow {
  const uses = LIMIT_NAMES.flatMap((name) => {
    const limit = values[name];
    return (
      known.find((use) => use.name === name) ?? (limit === undefined ? [] : { name, used: 0, limit, ...NEVER_REFUSED })
    );
  });
  return { kind, rule: pattern, scope, uses };
}

function sizeRows({ ports, memberState: { sizeLimits } }: UsageSources): UsageRow[] {
  const rules = rulesOf(ports);
  const byPattern = new Map(rules.prefixes.map((rule) => [rule.pattern, rule]));
  const sizes = new Map(
    ports.kv
      .prefixSizes(rules)
      .all()
      .map((size) => [idOf(size.rule, size.prefix), size]),
  );
  for (const [id, { rule: refusing, prefix }] of sizeLimits.refused) {
    // A prefix may be refused its first key. Its rule may also have changed since.
    const rule = byPattern.get(refusing.pattern);
    const applies = prefix === '' || rules.ofKey(fromName(prefix)).some((match) => match.rule === rule);
    if (rule !== undefined && applies && !sizes.has(id)) sizes.set(id, { rule, prefix, bytes: 0, keys: 0 });
  }
  const refusals = (known?: Refusals) =>
    known ? { refused: known.count, refused_age_ms: ports.clock.now_ms() - known.last_ms } : NEVER_REFUSED;
  return Array.from(sizes, ([id, size]) => ({
    kind: 'prefix',
    rule: size.rule.pattern,
    scope: fromName(size.prefix),
    uses: (['bytes', 'keys'] as const).map((name) => ({
      name,
      used: size[name],
      limit: size.rule.values[name] ?? -1,
      ...refusals(sizeLimits.refused.get(id)?.[name]),
    })),
  }));
}

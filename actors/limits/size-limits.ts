/** The leader's check of puts against the `bytes` and `keys` of prefixes. Writes in flight count too. */
import { detailedError, type QuorateError } from '../../common/api/errors.js';
import { hasStar, type LimitRule, rulesOf, SCOPES_PER_RULE_MAX } from '../../common/api/limit-rules.js';
import { pairBytes } from '../../common/api/sizes.js';
import type { PutRequest } from '../../common/api/store-types.js';
import { forEachOperation } from '../../common/api/transactions.js';
import { mayPut, mayTransact } from '../../common/auth/key-rules.js';
import { deny } from '../../common/auth/rights.js';
import { plural, sizeText as inBytes } from '../../common/text/amounts.js';
import { scopeText } from '../../common/tables/usage.js';
import type { PrefixSize, PrefixSizeView } from '../../common/api/limit-rules.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { NodePorts } from '../ports.js';

type SizeLimit = 'bytes' | 'keys';

/** Puts below one prefix. */
interface Puts {
  bytes: number;
  /** For a request, each key's bytes. For the writes in flight, the number of writes of each key. */
  readonly keys: Map<string, number>;
}

/** What a request adds, by `idOf` its prefixes. */
type Growth = Map<string, Puts & { readonly size: PrefixSize }>;

export type SizeVerdict = { readonly error: QuorateError } | { readonly error: null; readonly growth: Growth };

export const idOf = ({ pattern }: LimitRule, prefix: string): string => `${pattern.length} ${pattern}${prefix}`;

export const bytesOfName = (name: string): Uint8Array =>
  new Uint8Array(name.length).map((_, at) => name.charCodeAt(at));

const NO_PUTS: Puts = { bytes: 0, keys: new Map() };

export class SizeLimits {
  readonly #inFlight = new Map<string, Puts>();
  /** The numbers of refused requests, by `idOf`. */
  readonly refused = new Map<
    string,
    Pick<PrefixSize, 'rule' | 'prefix'> & { [Limit in SizeLimit]?: { count: number; last_ms: number } }
  >();

  /** Null if no size limit concerns the request. */
  check(ports: Pick<NodePorts, 'kv' | 'limits' | 'clock'>, { request, principal }: PendingRequest): SizeVerdict | null {
    const [rules, { op, body }] = [rulesOf(ports), request];
    if (rules.prefixes.length === 0 || (op !== 'kv.put' && op !== 'kv.txn')) return null;
    const view = ports.kv.prefixSizes(rules);
    const growth: Growth = new Map();
    if (op === 'kv.put') addPut(growth, view, body);
    else forEachOperation(body, (each) => 'put' in each && addPut(growth, view, each.put));
    if (growth.size === 0) return null;
    // [safety] A write without the right fails when it is applied. It must neither hold space nor learn of a rule.
    if (op === 'kv.put' ? deny(ports.kv, principal, mayPut, body) : deny(ports.kv, principal, mayTransact, body))
      return null;
    for (const [id, puts] of growth) {
      const limit = exceeded(view, puts.size, puts, this.#inFlight.get(id) ?? NO_PUTS);
      if (limit === null) continue;
      this.#countRefusal(puts.size, limit, ports.clock.now_ms());
      return { error: errorFor(puts.size, limit) };
    }
    return { error: null, growth };
  }

  /** With 1 when the write is proposed, and with -1 when it has an outcome. */
  hold(growth: Growth, sign: 1 | -1): void {
    for (const [id, { bytes, keys }] of growth) {
      let held = this.#inFlight.get(id);
      if (held === undefined) this.#inFlight.set(id, (held = { bytes: 0, keys: new Map() }));
      held.bytes += sign * bytes;
      for (const key of keys.keys()) {
        const writes = (held.keys.get(key) ?? 0) + sign;
        if (writes === 0) held.keys.delete(key);
        else held.keys.set(key, writes);
      }
      if (held.bytes === 0) this.#inFlight.delete(id);
    }
  }

  #countRefusal({ rule, prefix: own }: PrefixSize, limit: SizeLimit, now_ms: number): void {
    const hasCapacity = this.refused.size < SCOPES_PER_RULE_MAX || !hasStar(rule) || this.refused.has(idOf(rule, own));
    const prefix = hasCapacity ? own : '';
    const counts = this.refused.get(idOf(rule, prefix)) ?? { rule, prefix };
    counts[limit] = { count: (counts[limit]?.count ?? 0) + 1, last_ms: now_ms };
    this.refused.set(idOf(rule, prefix), counts);
  }
}

/** A key that both branches of a transaction put counts once. */
function addPut(growth: Growth, view: PrefixSizeView, put: PutRequest): void {
  for (const size of view.of(put.key)) {
    if (size.rule.values.bytes === undefined && size.rule.values.keys === undefined) continue;
    const [id, key] = [idOf(size.rule, size.prefix), view.nameOf(put.key)];
    let puts = growth.get(id);
    if (puts === undefined) growth.set(id, (puts = { size, bytes: 0, keys: new Map() }));
    const before = puts.keys.get(key) ?? 0;
    const bytes = Math.max(before, view.put_overhead_bytes + pairBytes(put));
    puts.keys.set(key, bytes);
    puts.bytes += bytes - before;
  }
}

function exceeded(view: PrefixSizeView, size: PrefixSize, puts: Puts, held: Puts): SizeLimit | null {
  const { bytes = Infinity, keys = Infinity } = size.rule.values;
  if (size.bytes + held.bytes + puts.bytes > bytes) return 'bytes';
  if (size.keys + held.keys.size + puts.keys.size <= keys) return null;
  const added = [...puts.keys.keys()].filter((key) => !held.keys.has(key) && !view.exists(key)).length;
  if (added === 0) return null;
  let free = keys - size.keys - added;
  for (const key of held.keys.keys()) if (free < 0 || (!view.exists(key) && --free < 0)) break;
  return free < 0 ? 'keys' : null;
}

/** It does not tell the use, because the caller may have no right to the rest of the prefix. */
function errorFor({ rule: { kind, pattern, values }, prefix }: PrefixSize, limit: SizeLimit): QuorateError {
  const [amount, advice] =
    limit === 'bytes'
      ? [inBytes(values.bytes ?? 0), 'old and deleted values count until they are compacted']
      : [`${values.keys} ${plural(values.keys ?? 0, 'key')}`, 'delete a key before you add one'];
  const scope = scopeText({ kind, rule: pattern, scope: bytesOfName(prefix) });
  return detailedError(
    'NoSpace',
    `the rule ${JSON.stringify(pattern)} of --limits-file allows ${amount} below ${scope}; ${advice}`,
  );
}

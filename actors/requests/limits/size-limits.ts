/**
 * The leader's check of puts against the limits `bytes` and `keys` that `--limits-file` sets for prefixes. Writes in
 * flight count too, so that concurrent puts cannot exceed a limit together.
 */
import { detailedError, type QuorateError } from '../../../common/api/errors.js';
import {
  hasStar,
  type LimitRule,
  type PrefixSize,
  type PrefixSizeView,
  rulesOf,
  SCOPES_PER_RULE_MAX,
} from '../../../common/api/limit-rules.js';
import { fromName, toName } from '../../../common/api/ranges.js';
import { pairBytes } from '../../../common/api/sizes.js';
import type { PutRequest, TxnOperation, TxnRequest } from '../../../common/api/store-types.js';
import { isWide } from '../../../common/api/transactions.js';
import { mayPerform } from '../../../common/auth/key-rules.js';
import { deny } from '../../../common/auth/rights.js';
import { scopeText } from '../../../common/listings/usage.js';
import { plural, sizeText } from '../../../common/text/amounts.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';

type SizeLimit = 'bytes' | 'keys';

/** A write that passes holds its space until `release` is called, when it has an outcome. */
export type Verdict = { readonly error: QuorateError } | { readonly error: null; readonly release: () => void };

/** What one request, or one branch of a transaction, can add below one prefix. */
interface Growth {
  readonly size: PrefixSize;
  /** The most bytes, whichever branches run. */
  bytes: number;
  /** The keys that are put outside its transactions. */
  readonly keys: string[];
  /** The branches of each of its transactions. Only one branch of each runs. */
  readonly transactions: (readonly Growth[])[];
}

/** What the writes without an outcome can add below one prefix. */
interface InFlight {
  bytes: number;
  readonly growths: Set<Growth>;
  readonly writesByKey: Map<string, number>;
}

export interface Rejections {
  readonly count: number;
  readonly last_ms: number;
}

type PrefixRejections = Pick<PrefixSize, 'rule' | 'prefix'> & { [Limit in SizeLimit]?: Rejections };

/** Names a prefix under one rule. All maps in this file have such ids as their keys. */
export const idOf = ({ pattern }: LimitRule, prefix: string): string => `${pattern.length} ${pattern}${prefix}`;

const noneInFlight = (): InFlight => ({ bytes: 0, growths: new Set(), writesByKey: new Map() });

export class SizeLimits {
  readonly #inFlight = new Map<string, InFlight>();
  readonly #rejections = new Map<string, PrefixRejections>();

  get rejections(): ReadonlyMap<string, Readonly<PrefixRejections>> {
    return this.#rejections;
  }

  /** Null if no size limit concerns the request. */
  check(ports: Pick<NodePorts, 'kv' | 'limits' | 'clock'>, { request, principal }: PendingRequest): Verdict | null {
    const rules = rulesOf(ports);
    const { op, body } = request;
    if (rules.prefixes.length === 0 || (op !== 'kv.put' && op !== 'kv.txn')) return null;
    const operation = op === 'kv.put' ? { put: body } : { txn: body };
    const view = ports.kv.prefixSizes(rules);
    const growths = growthsOf(view, [operation]);
    if (growths.size === 0) return null;
    // [safety] A write without permission fails when it is applied. It must neither hold space nor learn of a rule.
    if (deny(ports.kv, principal, mayPerform, operation) !== null) return null;
    for (const [id, growth] of growths) {
      const limit = exceededLimit(view, growth, this.#inFlight.get(id) ?? noneInFlight());
      if (limit === null) continue;
      if (!isWide(operation)) this.#countRejection(growth.size, limit, ports.clock.now_ms());
      return { error: errorFor(growth.size, limit) };
    }
    this.#addInFlight(growths, 1);
    return { error: null, release: () => this.#addInFlight(growths, -1) };
  }

  #addInFlight(growths: ReadonlyMap<string, Growth>, sign: 1 | -1): void {
    for (const [id, growth] of growths) {
      const inFlight = this.#inFlight.get(id) ?? noneInFlight();
      inFlight.bytes += sign * growth.bytes;
      if (sign === 1) inFlight.growths.add(growth);
      else inFlight.growths.delete(growth);
      for (const key of keysOf(growth)) {
        const writes = (inFlight.writesByKey.get(key) ?? 0) + sign;
        if (writes === 0) inFlight.writesByKey.delete(key);
        else inFlight.writesByKey.set(key, writes);
      }
      if (inFlight.growths.size === 0) this.#inFlight.delete(id);
      else this.#inFlight.set(id, inFlight);
    }
  }

  /** When too many prefixes have rejections, further rejections are counted together, under the empty prefix. */
  #countRejection(size: PrefixSize, limit: SizeLimit, now_ms: number): void {
    const { rule } = size;
    const isKnown = this.#rejections.has(idOf(rule, size.prefix));
    const hasCapacity = isKnown || !hasStar(rule) || this.#rejections.size < SCOPES_PER_RULE_MAX;
    const prefix = hasCapacity ? size.prefix : '';
    const rejections = this.#rejections.getOrInsert(idOf(rule, prefix), { rule, prefix });
    rejections[limit] = { count: (rejections[limit]?.count ?? 0) + 1, last_ms: now_ms };
  }
}

function growthsOf(view: PrefixSizeView, operations: readonly TxnOperation[]): Map<string, Growth> {
  const growths = new Map<string, Growth>();
  for (const operation of operations) {
    if ('put' in operation) addPut(growths, view, operation.put);
    if ('txn' in operation) addTxn(growths, view, operation.txn);
  }
  return growths;
}

/** Adds an empty growth if the prefix has none yet. */
function growthAt(growths: Map<string, Growth>, size: PrefixSize): Growth {
  const id = idOf(size.rule, size.prefix);
  return growths.getOrInsertComputed(id, () => ({ size, bytes: 0, keys: [], transactions: [] }));
}

function addPut(growths: Map<string, Growth>, view: PrefixSizeView, put: PutRequest): void {
  for (const size of view.of(put.key)) {
    if (size.rule.values.bytes === undefined && size.rule.values.keys === undefined) continue;
    const growth = growthAt(growths, size);
    const key = toName(put.key);
    const kept_bytes = put.ignore_value ? view.valueBytes(key) : 0;
    growth.bytes += view.put_overhead_bytes + pairBytes(put) + kept_bytes;
    growth.keys.push(key);
  }
}

function addTxn(growths: Map<string, Growth>, view: PrefixSizeView, txn: TxnRequest): void {
  const success = growthsOf(view, txn.success);
  const failure = growthsOf(view, txn.failure);
  for (const [id, { size }] of new Map([...success, ...failure])) {
    const branches = [success.get(id), failure.get(id)].filter((branch) => branch !== undefined);
    const growth = growthAt(growths, size);
    growth.bytes += Math.max(...branches.map(({ bytes }) => bytes));
    growth.transactions.push(branches);
  }
}

/** The keys of all branches. */
function keysOf({ keys, transactions }: Growth, found: string[] = []): readonly string[] {
  for (const key of keys) found.push(key);
  for (const branches of transactions) branches.forEach((branch) => keysOf(branch, found));
  return found;
}

/** The largest number of new keys that the growth can put, whichever branches run. */
function mostAdded(view: PrefixSizeView, { keys, transactions }: Growth): number {
  let count = keys.filter((key) => !view.exists(key)).length;
  for (const branches of transactions) count += Math.max(...branches.map((branch) => mostAdded(view, branch)));
  return count;
}

/** The limit that the request would exceed, or null. Overwriting a key adds bytes, but no key. */
function exceededLimit(view: PrefixSizeView, growth: Growth, inFlight: InFlight): SizeLimit | null {
  const { size } = growth;
  const { bytes: bytes_max = Infinity, keys: keys_max = Infinity } = size.rule.values;
  if (size.bytes + inFlight.bytes + growth.bytes > bytes_max) return 'bytes';
  const keys = keysOf(growth);
  const free = keys_max - size.keys;
  // Far from the limit, it does not matter which of the keys are new.
  if (inFlight.writesByKey.size + keys.length <= free) return null;
  const newKeys = new Set(keys.filter((key) => !view.exists(key)));
  if (newKeys.size === 0) return null;
  // [safety] The new keys of writes in flight count too. Either bound on what all of them add is enough.
  return namedKeysFit(view, newKeys, inFlight, free) || addedKeysFit(view, newKeys, inFlight, free) ? null : 'keys';
}

/** Together, the writes add no more keys than they name. */
function namedKeysFit(view: PrefixSizeView, newKeys: ReadonlySet<string>, inFlight: InFlight, free: number): boolean {
  let named = newKeys.size;
  for (const key of inFlight.writesByKey.keys()) {
    if (named > free) break;
    if (!newKeys.has(key) && !view.exists(key)) named++;
  }
  return named <= free;
}

/**
 * Together, the writes add no more keys than the sum of what each can add. The request itself counts with the keys of
 * all its branches, because a task's `schedule` relies on that to keep a key free.
 */
function addedKeysFit(view: PrefixSizeView, newKeys: ReadonlySet<string>, inFlight: InFlight, free: number): boolean {
  let added = newKeys.size;
  for (const other of inFlight.growths) {
    if (added > free) break;
    added += mostAdded(view, other);
  }
  return added <= free;
}

/** The error does not say how much is used, because the caller may lack permission for the rest of the prefix. */
function errorFor({ rule, prefix }: PrefixSize, limit: SizeLimit): QuorateError {
  const allowed = rule.values[limit] ?? 0;
  const amount = limit === 'bytes' ? sizeText(allowed) : `${allowed} ${plural(allowed, 'key')}`;
  const advice =
    limit === 'bytes' ? 'old and deleted values count until they are compacted' : 'delete a key before you add one';
  const scope = scopeText({ kind: rule.kind, rule: rule.pattern, scope: fromName(prefix) });
  return detailedError(
    'NoSpace',
    `the rule ${JSON.stringify(rule.pattern)} of --limits-file allows ${amount} below ${scope}; ${advice}`,
  );
}

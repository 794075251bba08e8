/**
 * Charges a request to its meters, the token buckets of `--limits-file`. The bytes of a read are known only after it,
 * so `reserve` takes an estimate when the request starts, and `settle` corrects that when it has its response.
 */
import { pairCost, type Tally } from '../../../common/api/cost.js';
import type { LimitRules } from '../../../common/api/limit-rules.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { compareBytes } from '../../../common/base/bytes.js';
import { ROWS_AT_ONCE } from '../../../common/api/sizes.js';
import type { PairLists } from '../../../common/operations/operation.js';
import { sizes } from '../../../common/operations/registry.js';
import type { Costs } from '../../../machines/limits/costs.js';
import type { Meter } from '../../../machines/limits/meter.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { answerCost } from '../../../transport/ports/message-size.js';

/** The tokens that a request has taken from each byte-rate meter, until its real cost is known. */
export type Reservations = ReadonlyMap<Meter, number>;

/** Charges the costs that are known in advance. For the bytes that a read will send, it takes an estimate. */
export function reserve(costs: Costs, now_ms: number): Reservations {
  const reservations = new Map<Meter, number>();
  for (const [meter, amount] of costs) {
    if (meter.name === 'read-bytes-per-second') {
      // Here `amount` is the least share of the bucket to reserve. A read is assumed to be as large as the last one.
      const least_bytes = amount * meter.limit;
      const estimate = Math.min(meter.limit, Math.max(meter.last_answer_bytes, least_bytes));
      meter.take(estimate, now_ms);
      meter.open++;
      reservations.set(meter, estimate);
      continue;
    }
    meter.charge(amount, now_ms);
    // Nothing is reserved, but `settle` will charge the bytes that the write has examined.
    if (meter.name === 'write-bytes-per-second') reservations.set(meter, 0);
  }
  return reservations;
}

/** Replaces the estimates by the real cost. Bytes that were examined and not sent count for reads and for writes. */
export function settle(
  rules: LimitRules,
  reservations: Reservations,
  answer: Answer,
  { examined_bytes }: Tally,
  now_ms: number,
): void {
  const result = answer.ok && 'result' in answer ? answer.result : null;
  const sent_bytes = answerCost(answer);
  const unsent_bytes = Math.max(0, examined_bytes - sent_bytes);
  const byKey = [...reservations.keys()].filter(
    (meter) => meter.name === 'read-bytes-per-second' && paysByKey(meter, result?.op === 'kv.range'),
  );
  const lists = result === null || byKey.length === 0 ? null : sizes[result.op].pairs(result.body);
  const bytesByMeter = lists && costsByKey(rules, byKey, lists);
  for (const [meter, estimate] of reservations) {
    if (meter.name === 'write-bytes-per-second') {
      meter.charge(unsent_bytes, now_ms);
      continue;
    }
    const bytes = unsent_bytes + (bytesByMeter?.get(meter) ?? sent_bytes);
    meter.open--;
    meter.last_answer_bytes = bytes;
    meter.take(bytes - estimate, now_ms);
    meter.record(bytes, now_ms);
  }
}

/** Whether the response may have keys outside the meter's prefix. Only the keys inside it are then charged. */
export const paysByKey = ({ scope }: Meter, isOneRange: boolean): boolean =>
  scope.rule.kind === 'prefix' && (scope.isWide || !isOneRange);

/** What the pairs below each meter's prefix cost. A long list is sampled. */
export function costsByKey(rules: LimitRules, meters: readonly Meter[], lists: PairLists): ReadonlyMap<Meter, number> {
  const costs = new Map(meters.map((meter) => [meter, 0]));
  const byPattern = Map.groupBy(meters, ({ scope }) => scope.rule.pattern);
  const add = (key: Uint8Array, cost: number): void => {
    for (const meter of rules.ofKey(key).flatMap(({ rule }) => byPattern.get(rule.pattern) ?? [])) {
      const { prefix } = meter.scope;
      if (compareBytes(prefix, key.subarray(0, prefix.length)) === 0) costs.set(meter, (costs.get(meter) ?? 0) + cost);
    }
  };
  for (const pairs of lists) {
    // Each sampled pair counts as `stride` pairs.
    const stride = Math.ceil(pairs.length / ROWS_AT_ONCE);
    for (let at = 0; at < pairs.length; at += stride) {
      const pair = pairs[at] as KeyValue;
      add(pair.key, stride * pairCost(pair));
    }
  }
  return costs;
}

/** Charges `read-bytes-per-second`: an estimate when a read starts, and the real size when it is answered. */
import type { LimitRules } from '../../common/api/limit-rules.js';
import { pairBytes } from '../../common/api/sizes.js';
import type { KeyValue, TxnResult } from '../../common/api/store-types.js';
import { compareBytes } from '../../common/base/bytes.js';
import type { Meter } from '../../machines/limits/meter.js';
import { WIDE } from '../../machines/limits/meters.js';
import type { Answer, Result } from '../../transport/ports/client-api.js';

export interface Reservation {
  readonly meter: Meter;
  readonly reserved: number;
  bytes: number;
}

/** The size of a longer list is estimated from so many of its pairs. */
const SAMPLES = 2_000;

export function reserve(meter: Meter, share: number, now_ms: number): Reservation {
  const reserved = Math.min(meter.limit, Math.max(meter.last_answer_bytes, share * meter.limit));
  meter.take(reserved, now_ms);
  meter.open++;
  return { meter, reserved, bytes: 0 };
}

export function settle(rules: LimitRules, reservations: readonly Reservation[], answer: Answer, now_ms: number): void {
  if (answer.ok && 'result' in answer) measure(rules, reservations, answer.result);
  for (const { meter, reserved, bytes } of reservations) {
    meter.open--;
    meter.last_answer_bytes = bytes;
    meter.take(bytes - reserved, now_ms);
    meter.record(bytes, now_ms);
  }
}

function measure(rules: LimitRules, reservations: readonly Reservation[], result: Result): void {
  const countsAll = ({ meter }: Reservation): boolean =>
    meter.rule.kind === 'user' || (result.op === 'kv.range' && meter.scope !== WIDE);
  const byKey = reservations.filter((each) => !countsAll(each));
  let total = 0;
  for (const pairs of listsOf(result)) {
    const stride = Math.ceil(pairs.length / SAMPLES);
    for (let at = 0; at < pairs.length; at += stride) {
      const pair = pairs[at] as KeyValue;
      total += stride * pairBytes(pair);
      if (byKey.length > 0) attribute(rules, byKey, pair.key, stride * pairBytes(pair));
    }
  }
  for (const each of reservations) if (countsAll(each)) each.bytes = total;
}

/** A prefix pays only for its own keys. */
function attribute(rules: LimitRules, reservations: readonly Reservation[], key: Uint8Array, bytes: number): void {
  for (const { rule, length } of rules.ofKey(key)) {
    const covers = ({ scope }: Meter): boolean =>
      scope === WIDE || scope.length === 0 || compareBytes(scope, key.subarray(0, length)) === 0;
    const payer = reservations.find(({ meter }) => meter.rule === rule && covers(meter));
    if (payer !== undefined) payer.bytes += bytes;
  }
}

function listsOf({ op, body }: Result): readonly (readonly KeyValue[])[] {
  if (op === 'kv.range') return [body.kvs];
  if (op === 'kv.txn') return listsOfTxn(body);
  if (op === 'kv.history') return [body.events.map(({ kv }) => kv)];
  if (op === 'election.leader') return [[body.kv]];
  return op === 'watch.history' ? [body.events.map(({ event }) => event.kv)] : [];
}

const listsOfTxn = ({ responses }: TxnResult): (readonly KeyValue[])[] =>
  responses.flatMap((each) => ('range' in each ? [each.range.kvs] : 'txn' in each ? listsOfTxn(each.txn) : []));

/**
 * Counts the bytes and keys below each prefix that has a *rule* in `--limits-file`, so that the leader can enforce its
 * limits. A rule's *pattern* may match many prefixes, and each gets its own counter. The counts are only in memory, and
 * no command reads them. When the patterns change, a *recount* in the background builds new counts.
 */
import { LimitRules, type PrefixSize, SCOPES_PER_RULE_MAX } from '../../common/api/limit-rules.js';
import { pairBytes } from '../../common/api/sizes.js';
import { readLatin1 } from '../rows/bytes.js';
import { ROW_BYTES } from '../tables/replicated-table.js';
import { type Change, decodeRecord, recordLayout } from './revision-record.js';

/** The name of the counter that all further prefixes share once a rule's counters are used up. */
const OTHERS = '';
/** Longer prefixes are told apart only by their start. */
const NAME_BYTES_MAX = 1024;

type Counters = Map<string, { bytes: number; keys: number }>;

export const PUT_RECORD_BYTES = ROW_BYTES + recordLayout.putHead;

export class PrefixCounts {
  readonly #byPattern: ReadonlyMap<string, Counters>;
  #needsRecount = false;
  #put_bytes = 0;
  #rules: LimitRules;

  constructor(rules: LimitRules) {
    this.#rules = rules;
    this.#byPattern = new Map(rules.prefixes.map(({ pattern }) => [pattern, new Map() as Counters]));
  }

  get rules(): LimitRules {
    return this.#rules;
  }

  /** Prefixes share the `OTHERS` counter although many counters are free. Only a recount separates them. */
  get needsRecount(): boolean {
    return this.#needsRecount;
  }

  /** The bytes of all keys' put records. They are counted only while there is a rule. */
  get put_bytes(): number {
    return this.#put_bytes;
  }

  /** Switches to `rules` if they have the same patterns, so that the counts still hold. Returns whether it did. */
  adopt(rules: LimitRules): boolean {
    const { prefixes } = rules;
    const fits =
      prefixes.length === this.#byPattern.size && prefixes.every(({ pattern }) => this.#byPattern.has(pattern));
    if (fits) this.#rules = rules;
    return fits;
  }

  add(key: Uint8Array, bytes: number, keys: number): void {
    for (const { rule, length } of this.#rules.ofKey(key)) {
      const counters = this.#byPattern.get(rule.pattern) as Counters;
      const prefix = counterName(counters, key, length);
      const counter = counters.getOrInsertComputed(prefix, () => ({ bytes: 0, keys: 0 }));
      counter.bytes += bytes;
      counter.keys += keys;
      const isEmptied = bytes < 0 && counter.bytes <= 0;
      if (!isEmptied) continue;
      counters.delete(prefix);
      this.#needsRecount ||= counters.has(OTHERS) && counters.size < 0.9 * SCOPES_PER_RULE_MAX;
    }
  }

  addChanges(changes: readonly Change[]): void {
    if (this.#byPattern.size === 0) return;
    for (const { kv, tombstone } of changes) {
      if (tombstone) {
        this.add(kv.key, ROW_BYTES + recordLayout.tombstoneHead + kv.key.length, -1);
        continue;
      }
      const bytes = PUT_RECORD_BYTES + pairBytes(kv);
      this.#put_bytes += bytes;
      this.add(kv.key, bytes, kv.version === 1 ? 1 : 0);
    }
  }

  addRecord(record: Uint8Array, sign: 1 | -1): void {
    if (this.#byPattern.size === 0) return;
    const bytes = sign * (ROW_BYTES + record.length);
    if (record[0] === recordLayout.put) this.#put_bytes += bytes;
    this.add(decodeRecord(record, 0).key, bytes, 0);
  }

  of(key: Uint8Array): PrefixSize[] {
    return this.#rules.ofKey(key).map(({ rule, length }) => {
      const counters = this.#byPattern.get(rule.pattern) as Counters;
      const prefix = counterName(counters, key, length);
      const counter = counters.get(prefix);
      return { rule, prefix, bytes: counter?.bytes ?? 0, keys: counter?.keys ?? 0 };
    });
  }

  all(): PrefixSize[] {
    return this.#rules.prefixes.flatMap((rule) =>
      Array.from(this.#byPattern.get(rule.pattern) ?? [], ([prefix, { bytes, keys }]) => ({
        rule,
        prefix,
        bytes,
        keys,
      })),
    );
  }
}

/** While `OTHERS` exists, no prefix gets a new counter, because its older records may be counted in `OTHERS`. */
function counterName(counters: Counters, key: Uint8Array, length: number): string {
  const prefix = readLatin1(key, 0, Math.min(length, NAME_BYTES_MAX));
  return (counters.size < SCOPES_PER_RULE_MAX && !counters.has(OTHERS)) || counters.has(prefix) ? prefix : OTHERS;
}

/** The counts of the applied state. After the rules change, the old counts are used until the recount is done. */
export class PrefixSizes {
  #wanted = new LimitRules([]);
  #current = new PrefixCounts(this.#wanted);
  #recount: PrefixCounts | null = null;

  get wanted(): LimitRules {
    return this.#wanted;
  }

  get current(): PrefixCounts {
    return this.#current;
  }

  get isCountDue(): boolean {
    return this.#current.rules !== this.#wanted || this.#current.needsRecount;
  }

  /** Sets the rules. New patterns need a recount, unless the store `isEmpty`. */
  want(rules: LimitRules, isEmpty = false): void {
    this.#wanted = rules;
    if (this.#current.adopt(rules)) return;
    if (isEmpty || rules.prefixes.length === 0) this.#current = new PrefixCounts(rules);
  }

  /** From now on, applied changes are also added to `counts`. */
  beginRecount(counts: PrefixCounts): void {
    this.#recount = counts;
  }

  finishRecount(counts: PrefixCounts): void {
    this.#current = counts;
    this.#recount = null;
    // The rules may have changed during the recount.
    this.want(this.#wanted);
  }

  applied(changes: readonly Change[]): void {
    this.#current.addChanges(changes);
    this.#recount?.addChanges(changes);
  }
}

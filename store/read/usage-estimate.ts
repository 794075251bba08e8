/**
 * Estimates how much of the state is history, and which key prefixes take most. The key index knows the number of each
 * key's records but not their sizes, so a few records of each prefix are read.
 *
 * A *record* is one stored change of a key. It is *current* if it holds the key's value, and *old* otherwise. One key
 * in every `stride` is sampled, and the sample's records are divided into *strata*, by prefix and by old or current.
 * Each stratum gets its own mean size.
 */
import type { PrefixSize } from '../../common/api/limit-rules.js';
import type { UsageEstimate } from '../ports.js';
import { countFrom, isDeleted, type KeyHistory, locationAtNumber } from '../state/key-history.js';
import { FIRST_KEY, type KeyIndex, PAST_LAST_KEY } from '../state/key-index.js';
import { fromLatin1 } from '../rows/bytes.js';
import { ROW_BYTES } from '../tables/replicated-table.js';
import { revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';

const KEYS_SAMPLED = 8_192;
const PREFIXES_SAMPLED = 128;
const PREFIXES_SHOWN = 5;
const PREFIX_LENGTH_MAX = 128;
const READS_MAX = 512;
const READS_AT_ONCE = 32;
const READ_BYTES_MAX = 32 * 1024 * 1024;
/** An estimate is used again until the state has changed by this share. */
const CHANGE_SHARE = 0.02;

interface Sample {
  readonly key: string;
  readonly history: KeyHistory;
}

/** The current or the old records of one prefix's sampled keys. */
interface Stratum {
  readonly prefix: string;
  readonly isOld: boolean;
  readonly records: number;
  /** The engine key of the record at this fraction of the stratum, 0 ≤ share < 1. */
  readonly keyAt: (share: number) => Uint8Array;
  readonly read: { records: number; bytes: number };
}

const latest = new WeakMap<StoreState, { readonly of: readonly number[]; readonly usage: Promise<UsageEstimate> }>();

export function estimateUsage(state: StoreState): Promise<UsageEstimate> {
  const of = [state.flushed.record_bytes, state.flushed.records, state.index.alive];
  const last = latest.get(state);
  if (last?.of.every((then, at) => Math.abs((of[at] ?? 0) - then) <= CHANGE_SHARE * then)) return last.usage;
  const usage = estimate(state);
  latest.set(state, { of, usage });
  usage.catch(() => latest.delete(state));
  return usage;
}

async function estimate({ index, flushed, engine }: StoreState): Promise<UsageEstimate> {
  const old_records = Math.max(0, flushed.records - index.alive);
  const { samples, stride } = sampleKeys(index, FIRST_KEY);
  const strata = [...groupByPrefix(samples)]
    .flatMap(([prefix, group]) => [stratumOf(prefix, group, false), stratumOf(prefix, group, true)])
    .filter(({ records }) => records > 0);
  await readSizes(engine, strata);

  const total_bytes = flushed.record_bytes + flushed.records * ROW_BYTES;
  const stratumSize = ({ records, read }: Stratum): number =>
    stride *
    records *
    (read.records > 0 ? ROW_BYTES + read.bytes / read.records : total_bytes / (flushed.records || 1));
  const old = strata.filter(({ isOld }) => isOld);
  const current = strata.filter(({ isOld }) => !isOld);
  const old_sampled = stride * sum(old, ({ records }) => records);
  // The sample may miss a few keys that have most of the history. Then use the total minus the current records.
  const history_bytes =
    old_sampled >= old_records / 2
      ? (sum(old, stratumSize) * old_records) / (old_sampled || 1)
      : total_bytes - sum(current, stratumSize);
  const bounded = (bytes: number): number => Math.round(Math.max(0, Math.min(total_bytes, bytes)));
  const prefixes = [...Map.groupBy(strata, ({ prefix }) => prefix)]
    .filter(([prefix]) => prefix !== '')
    .map(([prefix, parts]) => ({ prefix: fromLatin1(prefix), bytes: bounded(sum(parts, stratumSize)) }))
    .sort((a, b) => b.bytes - a.bytes);
  return { history_bytes: bounded(history_bytes), prefixes: prefixes.slice(0, PREFIXES_SHOWN) };
}

/** The prefix's total size is known, so its history is that size minus its current records. */
export async function estimateHistory({ index, engine }: StoreState, { prefix, bytes }: PrefixSize): Promise<number> {
  const { samples, stride } = sampleKeys(index, prefix);
  const hasAllKeys = stride === 1;
  if (hasAllKeys && stratumOf(prefix, samples, true).records === 0) return 0;
  const current = stratumOf(prefix, samples, false);
  await readSizes(engine, [current]);
  const record_bytes = ROW_BYTES + current.read.bytes / (current.read.records || 1);
  return Math.round(Math.max(0, bytes - stride * current.records * record_bytes));
}

/** One in every `stride` of the keys that begin with `prefix`. */
function sampleKeys(index: KeyIndex, prefix: string): { readonly samples: readonly Sample[]; readonly stride: number } {
  const past = prefix + PAST_LAST_KEY;
  const stride = Math.max(1, index.measure(prefix, past).keys / KEYS_SAMPLED);
  const samples: Sample[] = [];
  let next = 0;
  index.visitLeaves(prefix, past, (leaf, first, end) => {
    for (next += first; next < end; next += stride) {
      const slot = Math.floor(next);
      samples.push({ key: leaf.keyAt(slot).slice(0, PREFIX_LENGTH_MAX), history: leaf.historyAt(slot, 0) });
    }
    next -= end;
    return true;
  });
  return { samples, stride };
}

/** The key up to the first slash after `length` characters. A leading slash ends no prefix. */
const prefixOf = (key: string, length: number): string => key.slice(0, key.indexOf('/', length + 1) + 1 || length);

/**
 * A prefix has two segments, such as /registry/events/, or one if the second is an id. A key without a slash is its own
 * prefix. The prefixes with the fewest records are grouped under the empty prefix.
 */
function groupByPrefix(samples: readonly Sample[]): ReadonlyMap<string, readonly Sample[]> {
  const groups = [...Map.groupBy(samples, ({ key }) => prefixOf(key, 0) || key)].flatMap(([first, group]) => {
    const deeper = Map.groupBy(group, ({ key }) => prefixOf(key, first.length));
    return deeper.size > PREFIXES_SAMPLED ? [[first, group] as const] : [...deeper];
  });
  const ranked = groups
    .map(([prefix, group]) => ({ prefix, group, records: sum(group, ({ history }) => countFrom(history, 0)) }))
    .sort((a, b) => b.records - a.records);
  const rest = ranked.splice(PREFIXES_SAMPLED).flatMap(({ group }) => group);
  return new Map([...ranked.map(({ prefix, group }) => [prefix, group] as const), ['', rest]]);
}

function stratumOf(prefix: string, group: readonly Sample[], isOld: boolean): Stratum {
  const currentIn = (history: KeyHistory): number => (isDeleted(history) ? 0 : 1);
  const oldIn = (history: KeyHistory): number => countFrom(history, 0) - currentIn(history);
  const countIn = isOld ? oldIn : currentIn;
  const records = sum(group, ({ history }) => countIn(history));
  const keyAt = (share: number): Uint8Array => {
    let rank = Math.floor(share * records);
    let at = 0;
    while (rank >= countIn((group[at] as Sample).history)) {
      rank -= countIn((group[at] as Sample).history);
      at++;
    }
    const { history } = group[at] as Sample;
    // A key's old records come first, and then its current record.
    const { main, sub } = locationAtNumber(history, isOld ? rank : oldIn(history));
    return revisionKey(main, sub);
  };
  return { prefix, isOld, records, keyAt, read: { records: 0, bytes: 0 } };
}

/** Its multiples spread the samples evenly even if reading stops early, and match no pattern of puts and deletes. */
const GOLDEN_RATIO = 0.618_033_988_75;

/** Reads from each stratum in turn. The records are chosen first, because writes change histories in place. */
async function readSizes(engine: StoreState['engine'], strata: readonly Stratum[]): Promise<void> {
  const rounds = Math.min(2 * READS_AT_ONCE, Math.ceil(READS_MAX / strata.length));
  const chosen = Array.from({ length: rounds }, (_, round) =>
    strata
      .filter(({ records }) => round < records)
      .map(({ records, keyAt, read }) => ({
        read,
        key: keyAt(records <= rounds ? (round + 0.5) / records : ((round + 1) * GOLDEN_RATIO) % 1),
      })),
  ).flat();
  for (let bytes = 0; chosen.length > 0 && bytes < READ_BYTES_MAX;) {
    const portion = chosen.splice(0, READS_AT_ONCE);
    const records = await engine.getMany(portion.map(({ key }) => key));
    for (const [at, { read }] of portion.entries()) {
      // A compaction may have removed the record meanwhile.
      const length = records[at]?.length ?? 0;
      read.records += Math.sign(length);
      read.bytes += length;
      bytes += length;
    }
  }
}

const sum = <T>(items: readonly T[], valueOf: (item: T) => number): number =>
  items.reduce((total, item) => total + valueOf(item), 0);

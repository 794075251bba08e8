/** What a chaos run has done, and how much each check had to look at. It also says what the run has not reached. */
import { grouped, listed } from '../../../common/text/amounts.js';
import { type CheckName, checks } from './checks/all.js';
import { didWritesSucceed, isInOutage, trendsOf, trendText } from './checks/operation.js';
import type { Plan } from './plans.js';
import type { Measurement, RoundRecord } from './record.js';

type Counts = Readonly<Record<string, number>>;

const countOf = <Item>(items: readonly Item[], fits: (item: Item) => boolean): number => items.filter(fits).length;

/** The use of resources is not counted by round. */
const evidence: Partial<Record<CheckName, (record: RoundRecord) => Counts>> = {
  'histories are linearizable': ({ keys }) => ({ calls: keys.history.length, 'serializable reads': keys.local.length }),
  'nothing acknowledged is lost': ({ writes, first, last }) => ({
    'further puts': writes.length,
    revisions: last.revision - first.revision,
  }),
  'the members end equal': ({ hashes }) => ({ hashes: hashes.length }),
  'no watcher misses an event in silence': ({ watches }) => ({
    events: watches.reduce((sum, { changes }) => sum + changes.length, 0),
  }),
  'a view is the store at its revision': ({ views }) => ({ samples: views.length }),
  'a replica answers every local read, and ends equal to the cluster': ({ replicaReads, replicaCopies }) => ({
    reads: replicaReads.length,
    'compared prefixes': replicaCopies.length,
  }),
  'no lease ends early': ({ leases }) => ({ leases: leases.length }),
  'two callers never lead at once': ({ tenures }) => ({ tenures: tenures.length }),
  'a lock has one holder': ({ locks }) => ({ 'guarded writes': locks.writes.length }),
  'a queue gives out each item once, in order': ({ queue }) => ({ items: queue.dequeued.length }),
  'undo puts a prefix back': ({ undos }) => ({ undos: undos.length }),
  'the archive has every change': ({ archived }) => ({ changes: archived.changes.length }),
  'a restore equals what callers saw': ({ recovered }) => ({
    'to a revision': countOf(recovered, ({ target }) => 'revision' in target),
    'to a time': countOf(recovered, ({ target }) => 'time_ms' in target),
  }),
  'a lost history raises the alarm, and nothing else does': ({ faults, loss }) => ({
    'faults without an alarm': faults.length,
    'losses that a witness noticed': loss?.witnesses.length ?? 0,
  }),
  'a reconnect reads no keys, and takes few bytes': ({ reconnects }) => ({
    reconnects: reconnects.length,
    bytes: reconnects.reduce((sum, { bytes }) => sum + bytes, 0),
  }),
  'a tenant within its limits is not refused': ({ quietCalls, floodRefusals }) => ({
    calls: quietCalls.length,
    'refusals of the flood': floodRefusals,
  }),
  'doctor agrees with the writes': ({ diagnoses, writes, outages }) => ({
    'diagnoses while writes succeeded': countOf(diagnoses, (span) => didWritesSucceed(writes, span)),
    'in an outage': countOf(diagnoses, (span) => isInOutage(outages, span)),
  }),
};

class Tally extends Map<string, number> {
  add(name: string, count = 1): void {
    this.set(name, (this.get(name) ?? 0) + count);
  }
}

export class Summary {
  readonly #faults = new Tally();
  readonly #evidence = new Map(Object.keys(checks).map((name) => [name as CheckName, new Tally()]));
  #measurements: readonly Measurement[] = [];

  constructor(private readonly plan: Plan) {}

  add(record: RoundRecord): void {
    for (const { name } of record.faults) this.#faults.add(name);
    if (record.recovery !== '') this.#faults.add(record.recovery);
    for (const [check, tally] of this.#evidence) {
      for (const [what, count] of Object.entries(evidence[check]?.(record) ?? {})) tally.add(what, count);
    }
    this.#measurements = record.measurements;
  }

  lines(): string[] {
    const done = [...this.#faults].map(([name, count]) => `${name} (${count})`);
    const missed = [...this.plan.faults, ...this.plan.recoveries].filter((name) => !this.#faults.has(name));
    return [
      `Faults: ${listed(done.sort()) || 'none'}.`,
      ...(missed.length === 0 ? [] : [`NOT REACHED in this time: ${listed(missed)}.`]),
      ...[...this.#evidence].flatMap(([check, tally]) =>
        check in evidence ? lineOf(check, tally) : this.#trends(check),
      ),
    ];
  }

  #trends(check: CheckName): string[] {
    const trends = trendsOf(this.#measurements).map((trend) => `  ${trendText(trend)}`);
    if (trends.length === 0) return [`NOT CHECKED: ${check}. That takes a run of 7 minutes or more.`];
    return [`Checked: ${check}. The lowest amount in each third of the time:`, ...trends];
  }
}

function lineOf(check: CheckName, tally: Tally): string {
  if (![...tally.values()].some((count) => count > 0)) return `NOT CHECKED: ${check}.`;
  return `Checked: ${check}. ${listed([...tally].map(([what, count]) => `${grouped(count)} ${what}`))}.`;
}

/** Quorate's goals relative to etcd in the same run. The benchmark reports a missed goal, but does not fail. */
import type { SystemName } from './system.js';

export interface Goal {
  /** The title of its row, and the name under which its figure is recorded. */
  readonly work: string;
  /** `stalled`: beside itself, without the watcher. */
  readonly of: keyof typeof partsOfFigures;
  /** Whose figure it is; Quorate's by its own client where nothing is said. */
  readonly system?: SystemName;
  /** Quorate's figure over etcd's: at least, or at most, this. */
  readonly least?: number;
  readonly most?: number;
  /** A bound on Quorate's own figure, in place of one on the ratio. */
  readonly most_ms?: number;
  /** The goal holds from so many keys on. `KEYS` in `work` stands for the number that the run had. */
  readonly keys?: number;
}

const partsOfFigures = {
  delay: 'delay',
  events: 'watch',
  putsWatched: 'watch',
  stalled: 'stalled',
  leases: 'leases',
  leasesInAll: 'leases',
  restart: 'big',
  memory: 'big',
  page: 'big',
  start: 'start',
  bulk: 'bulk',
} as const;

/** The part of the benchmark that measures it, as `--only` names it. */
export const partOf = (goal: Goal): string => partsOfFigures[goal.of];

const etcdApi = "Quorate by etcd's client";

export const goals: readonly Goal[] = [
  { work: "a put's answer to its watch event, median ms", of: 'delay', most_ms: 1 },
  { work: "a put's answer to its watch event by etcd's client, median ms", of: 'delay', system: etcdApi, most_ms: 1 },
  { work: 'one key, 1,000 watchers: events delivered, a second', of: 'events', least: 3 },
  { work: 'one key, 1,000 watchers: puts meanwhile, a second', of: 'putsWatched', least: 3 },
  {
    work: 'put with a watcher that never reads, a second (× Quorate without it)',
    of: 'stalled',
    least: 0.95,
  },
  { work: '10,000 leases kept alive: busiest node, cores', of: 'leases', most: 1 },
  { work: '10,000 leases kept alive: all processes, cores', of: 'leasesInAll' },
  { work: 'restart of a node with KEYS keys, median ms', of: 'restart', keys: 1e6, most: 1.2 },
  { work: 'memory of a node with KEYS keys, MiB', of: 'memory', keys: 1e6, most: 1 },
  { work: 'first 100 of KEYS keys with their count, median ms', of: 'page', keys: 1e6, most_ms: 5 },
  { work: 'second start of a restored node with KEYS keys of 100 B, ms', of: 'start', keys: 1e7, most: 0.7 },
  { work: 'transactions of 100 puts, 12 callers, one node, a second', of: 'bulk' },
  { work: "transactions of 100 puts by etcd's client, 12 callers, one node, a second", of: 'bulk', system: etcdApi },
];

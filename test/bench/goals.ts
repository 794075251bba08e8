/** Quorate's goals relative to etcd in the same run. The benchmark reports a missed goal, but does not fail. */
import type { Operation } from './cases.js';
import { BUSY_GOAL } from './election/rows.js';
import type { SystemName } from './system.js';

interface Wanted {
  /** The title of its row, and the name under which its figure is recorded. */
  readonly work: string;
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

export type Goal =
  | (Wanted & { readonly of: 'rate' | 'p50'; readonly operation: Operation; readonly callers: number })
  /** Their `work` is a sample's work and figure. */
  | (Wanted & { readonly of: 'real' | 'kubernetes' })
  /** `stalled`: beside itself, without the watcher. */
  | (Wanted & { readonly of: 'events' | 'putsWatched' | 'leases' | 'leasesInAll' | 'stalled' })
  | (Wanted & { readonly of: 'election' | 'restart' | 'memory' | 'page' | 'delay' | 'idle' | 'bulk' | 'start' });

const etcdApi = "Quorate by etcd's client";
const titles = { put: 'put', get: 'linearizable get', range: 'range of 100 keys' };

function rate(operation: keyof typeof titles, callers: number, least: number, system: SystemName = 'Quorate'): Goal {
  const by = system === etcdApi ? " by etcd's client" : '';
  const count = callers === 1 ? '1 caller' : `${callers.toLocaleString('en')} callers`;
  return { work: `${titles[operation]}${by}, ${count}, a second`, of: 'rate', system, operation, callers, least };
}

/** The part of the benchmark that measures it, as `--only` names it. */
export function partOf(goal: Goal): string {
  const shared: Readonly<Record<string, string>> = {
    events: 'watch',
    putsWatched: 'watch',
    leasesInAll: 'leases',
    restart: 'big',
    memory: 'big',
    page: 'big',
  };
  return 'operation' in goal ? goal.operation : (shared[goal.of] ?? goal.of);
}

export const goals: readonly Goal[] = [
  { work: '50 puts a second: median, ms', of: 'real', most: 1.5 },
  { work: '50 puts a second: CPU time a request, ms', of: 'real', most: 1.5 },
  { work: '500 puts a second: median, ms', of: 'real', most: 2.5 },
  { work: '500 puts a second: p99, ms', of: 'real', most: 2 },
  { work: '300 puts a second of 10 kB: median, ms', of: 'real', most: 2 },
  { work: '300 puts a second of 10 kB: p99, ms', of: 'real', most: 2 },
  { work: '2,000 mixed requests a second: median, ms', of: 'real', most: 3 },
  { work: 'a list of 20 keys after a put: median, ms', of: 'real', most: 2 },
  { work: 'a lock and its unlock: median, ms', of: 'real', most: 2 },
  { work: 'Kubernetes, 1,000 pods: CPU time of the store, s', of: 'kubernetes', most: 2 },
  { work: 'Kubernetes, 1,000 pods: mean time of a request, ms', of: 'kubernetes', most: 1.2 },
  rate('put', 100, 2),
  rate('put', 1000, 2),
  rate('get', 100, 6),
  rate('get', 1000, 8),
  rate('range', 100, 1.5),
  { work: 'put, 1 caller, median ms', of: 'p50', operation: 'put', callers: 1, most: 1.5 },
  rate('put', 1, 0.45, etcdApi),
  rate('put', 10, 0.7, etcdApi),
  rate('put', 100, 0.9, etcdApi),
  rate('get', 1, 0.9, etcdApi),
  rate('get', 10, 1.2, etcdApi),
  rate('get', 100, 1.5, etcdApi),
  rate('range', 100, 1.5, etcdApi),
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
  { work: 'leader killed, to the first acknowledged write, median ms', of: 'election', most: BUSY_GOAL },
  { work: 'restart of a node with KEYS keys, median ms', of: 'restart', keys: 1e6, most: 1.2 },
  { work: 'memory of a node with KEYS keys, MiB', of: 'memory', keys: 1e6, most: 1 },
  { work: 'first 100 of KEYS keys with their count, median ms', of: 'page', keys: 1e6, most_ms: 5 },
  { work: 'second start of a restored node with KEYS keys of 100 B, ms', of: 'start', keys: 1e7, most: 0.7 },
  { work: 'three idle nodes, with their NATS server: CPU ms a second, median', of: 'idle', most: 2 },
  { work: 'transactions of 100 puts, 12 callers, one node, a second', of: 'bulk' },
  { work: "transactions of 100 puts by etcd's client, 12 callers, one node, a second", of: 'bulk', system: etcdApi },
];

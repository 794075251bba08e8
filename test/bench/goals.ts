/** Quorate's goals relative to etcd in the same run. The benchmark reports a missed goal, but does not fail. */
import type { Operation } from './cases.js';
import type { SystemName } from './system.js';

interface Wanted {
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
  /** `stalled`: beside itself, without the watcher. */
  | (Wanted & { readonly of: 'events' | 'putsWatched' | 'leases' | 'stalled' })
  | (Wanted & { readonly of: 'election' | 'restart' | 'memory' | 'page' | 'delay' | 'idle' | 'bulk' | 'start' });

const etcdApi = "Quorate by etcd's client";
const titles = { put: 'put', get: 'linearizable get', range: 'range of 100 keys' };

function rate(operation: keyof typeof titles, callers: number, least: number, system: SystemName = 'Quorate'): Goal {
  const by = system === etcdApi ? " by etcd's client" : '';
  const count = callers === 1 ? '1 caller' : `${callers.toLocaleString('en')} callers`;
  return { work: `${titles[operation]}${by}, ${count}, a second`, of: 'rate', system, operation, callers, least };
}

export const goals: readonly Goal[] = [
  rate('put', 100, 2),
  rate('put', 1000, 2),
  rate('get', 100, 6),
  rate('get', 1000, 8),
  rate('range', 100, 1.5),
  { work: 'put, 1 caller, median ms', of: 'p50', operation: 'put', callers: 1, most: 1.5 },
  rate('put', 1, 0.7, etcdApi),
  rate('put', 10, 0.8, etcdApi),
  rate('put', 100, 1, etcdApi),
  rate('get', 1, 0.9, etcdApi),
  rate('get', 10, 1.2, etcdApi),
  rate('get', 100, 1.5, etcdApi),
  rate('range', 100, 1.5, etcdApi),
  { work: "a put's answer to its watch event, median ms", of: 'delay', most_ms: 1 },
  { work: "a put's answer to its watch event by etcd's client, median ms", of: 'delay', system: etcdApi, most_ms: 1 },
  { work: 'one key, 1,000 watchers: events delivered, a second', of: 'events', least: 3 },
  { work: 'one key, 1,000 watchers: puts meanwhile, a second', of: 'putsWatched', least: 3 },
  { work: 'put with a watcher that never reads (beside: Quorate without it), a second', of: 'stalled', least: 0.95 },
  { work: '10,000 leases kept alive: processor time of the busiest node, cores', of: 'leases', most: 1 },
  { work: 'leader killed, to the first acknowledged write, median ms', of: 'election', most: 0.1 },
  { work: 'restart of a node with KEYS keys, median ms', of: 'restart', keys: 1e6, most: 1.2 },
  { work: 'memory of a node that was loaded with them, MiB', of: 'memory', keys: 1e6, most: 1 },
  { work: 'first 100 of KEYS keys with their count, median ms', of: 'page', keys: 1e6, most_ms: 5 },
  { work: 'start of one restored node with KEYS keys of 100 B, median ms', of: 'start', keys: 1e7, most: 0.7 },
  { work: 'three idle nodes, with their NATS server: processor ms a second, median', of: 'idle', most: 2 },
  { work: 'transactions of 100 puts, 12 callers, one node, a second', of: 'bulk' },
  { work: "transactions of 100 puts by etcd's client, likewise", of: 'bulk', system: etcdApi },
];

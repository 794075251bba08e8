/** What users are promised, each with its check: a pure function that gives one sentence for each breach. */
import type { RoundRecord } from '../record.js';
import { checkArchive, checkReplicas, checkViews, checkWatchers } from './followers.js';
import { checkAlarms, checkReconnects, checkRecoveries, checkUndos } from './going-back.js';
import { checkLinearizable } from './linearizable.js';
import { checkDoctor, checkQuietTenant, checkResources } from './operation.js';
import { checkLeases, checkLock, checkQueue, checkTenures } from './recipes.js';
import { checkMembersAgree, checkNothingLost, checkWrites } from './store.js';

export const checks = {
  'histories are linearizable': checkLinearizable,
  'nothing acknowledged is lost': checkNothingLost,
  'the members end equal': checkMembersAgree,
  'no watcher misses an event in silence': checkWatchers,
  'a view is the store at its revision': checkViews,
  'a replica answers every local read, and ends equal to the cluster': checkReplicas,
  'no lease ends early': checkLeases,
  'a lock has one holder': checkLock,
  'two callers never lead at once': checkTenures,
  'a queue gives out each item once, in order': checkQueue,
  'undo puts a prefix back': checkUndos,
  'the archive has every change': checkArchive,
  'a restore equals what callers saw': checkRecoveries,
  'a lost history raises the alarm, and nothing else does': checkAlarms,
  'a reconnect reads no keys, and takes few bytes': checkReconnects,
  'a tenant within its limits is not refused': checkQuietTenant,
  'doctor agrees with the writes': checkDoctor,
  'memory, file descriptors and disk space level off': checkResources,
} satisfies Record<string, (record: RoundRecord) => readonly string[]>;

export type CheckName = keyof typeof checks;

export interface Breach {
  readonly promise: string;
  readonly details: readonly string[];
}

export function breachesOf(record: RoundRecord, names = Object.keys(checks) as CheckName[]): Breach[] {
  return names
    .map((promise) => ({ promise, details: checks[promise](record) }))
    .filter(({ details }) => details.length > 0);
}

/** What can be judged in a round that never came to rest. It may name the cause. */
export function breachesSoFar(record: RoundRecord): Breach[] {
  const reached = record.changes.at(-1)?.revision ?? record.first.revision;
  const watches = record.watches.map((watch) => ({
    ...watch,
    changes: watch.changes.filter(({ revision }) => revision <= reached),
  }));
  const views = record.views.filter(({ revision }) => revision <= reached);
  const writes = record.writes.filter(({ revision }) => revision <= reached);
  return [
    { promise: 'nothing acknowledged is lost', details: checkWrites({ ...record, writes }) },
    ...breachesOf({ ...record, watches, views, replicaCopies: [] }, [
      'no watcher misses an event in silence',
      'a view is the store at its revision',
      'a replica answers every local read, and ends equal to the cluster',
      'no lease ends early',
      'a tenant within its limits is not refused',
      'doctor agrees with the writes',
    ]),
  ].filter(({ details }) => details.length > 0);
}

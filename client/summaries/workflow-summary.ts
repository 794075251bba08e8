/** Counts the instances of a workflow by state, and retries those that are set aside. Loaded on demand. */
import { retryInstance } from '../recipes/workflows/operations.js';
import { type Instance, instanceDecoder, keysOf } from '../recipes/workflows/records.js';
import { Scope } from '../scope/scope.js';
import type { Client } from '../types.js';
import { type Decode, type Decoded, isInvalid } from '../values/codec.js';
import { after } from '../../common/base/eventually.js';
import { longestOverdue, type Overdue, type Summarizer } from './summarize.js';

/** An instance without its context, which may be large. */
export interface InstanceRow {
  readonly id: string;
  readonly state: string;
  readonly reason: string | undefined;
  readonly wake_ms: number;
}

export interface WorkflowSummary {
  readonly name: string;
  /** By state, the most frequent first. */
  readonly counts: readonly (readonly [state: string, count: number])[];
  /** The latest first. */
  readonly setAside: readonly (InstanceRow & { readonly revision: number })[];
  /** The instances with a timer that no worker has fired although it is due, the longest overdue first. */
  readonly overdue: readonly Overdue[];
  /** The values that are no instances. */
  readonly invalid: readonly { readonly key: string; readonly reason: string }[];
}

/** A worker fires a timer well within this time. */
const OVERDUE_MS = 2_000;

/** As in `shipping.packed`. Parallel regions are joined by commas. */
const pathsOf = (value: Instance['value'] = {}): string[] =>
  typeof value === 'string'
    ? [value]
    : Object.entries(value).flatMap(([state, inner]) => {
        const paths = pathsOf(inner);
        return paths.length === 0 ? state : paths.map((path) => `${state}.${path}`);
      });

const rowOf = ({ id, value, setAside, wakeMs = Infinity }: Instance): InstanceRow => ({
  id,
  state: pathsOf(value).join(),
  reason: setAside && String(setAside.reason),
  wake_ms: wakeMs,
});

export function workflowSummarizer(name: string): Summarizer<InstanceRow, WorkflowSummary> {
  const decodeInstance = instanceDecoder(name);
  const decode: Decode<InstanceRow> = (bytes, key) =>
    after(decodeInstance(bytes, key), (instance) =>
      'value' in instance ? { value: rowOf(instance.value) } : instance,
    );
  const { finished, instance } = keysOf(name, '');
  return {
    source: { key: finished, prefix: true, secondPrefix: instance, decode },
    summaryOf: (found, now_ms) => summaryOf(name, found, now_ms),
  };
}

function summaryOf(name: string, found: readonly Decoded<InstanceRow>[], now_ms: number): WorkflowSummary {
  const entries = found.flatMap((record) => (isInvalid(record) ? [] : record));
  const rows = entries.sort((a, b) => b.modRevision - a.modRevision).map(({ value }) => value);
  const counts = [...Map.groupBy(rows, ({ state }) => state)].map(([state, { length }]) => [state, length] as const);
  const setAside = entries.filter(({ value }) => value.reason !== undefined);
  const waits = rows.map(({ id, wake_ms }) => ({ name: id, overdue_ms: now_ms - wake_ms }));
  return {
    name,
    counts: counts.sort((a, b) => b[1] - a[1]),
    setAside: setAside.map(({ value, modRevision }) => ({ ...value, revision: modRevision })),
    overdue: longestOverdue(waits, OVERDUE_MS),
    invalid: found.filter(isInvalid).map(({ key, reason }) => ({ key, reason })),
  };
}

/** False unless the instance is set aside. */
export const retry = (client: Client, name: string, id: string, skipsEvent: boolean): Promise<boolean> =>
  retryInstance(Scope.ofCall(client), name, id, skipsEvent);

/** Counts the instances of a workflow by state, and retries those that are set aside. Loaded on demand. */
import { readInstances, retryInstance } from '../../../client/recipes/workflows/operations.js';
import { type Instance, instanceDecoder } from '../../../client/recipes/workflows/records.js';
import { Scope } from '../../../client/scope/scope.js';
import type { Client } from '../../../client/types.js';
import { type Decode, isInvalid } from '../../../client/values/codec.js';
import { after } from '../../../common/base/eventually.js';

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
  readonly setAside: readonly InstanceRow[];
  /** The number of instances with a timer that no worker has fired although it is due. */
  readonly overdue: number;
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

export async function summarize(client: Client, name: string): Promise<WorkflowSummary> {
  const decodeInstance = instanceDecoder(name);
  const decode: Decode<InstanceRow> = (bytes, key) =>
    after(decodeInstance(bytes, key), (instance) =>
      'value' in instance ? { value: rowOf(instance.value) } : instance,
    );
  const { earliest_ms } = await Scope.ofCall(client).time();
  const found = await readInstances(client, name, { decode }, {});
  const entries = found.flatMap((record) => (isInvalid(record) ? [] : record));
  const rows = entries.sort((a, b) => b.modRevision - a.modRevision).map(({ value }) => value);
  const counts = [...Map.groupBy(rows, ({ state }) => state)].map(([state, { length }]) => [state, length] as const);
  return {
    name,
    counts: counts.sort((a, b) => b[1] - a[1]),
    setAside: rows.filter(({ reason }) => reason !== undefined),
    overdue: rows.filter(({ wake_ms }) => earliest_ms - wake_ms > OVERDUE_MS).length,
    invalid: found.filter(isInvalid).map(({ key, reason }) => ({ key, reason })),
  };
}

/** False unless the instance is set aside. */
export const retry = (client: Client, name: string, id: string, skipsEvent: boolean): Promise<boolean> =>
  retryInstance(Scope.ofCall(client), name, id, skipsEvent);

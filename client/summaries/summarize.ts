/** How a summary comes from a recipe's records. `quoratectl` reads them once, and the inspector keeps a copy. */
import { Scope } from '../scope/scope.js';
import type { Client } from '../types.js';
import type { Decoded } from '../values/codec.js';
import type { CopyOptions } from '../values/copy.js';
import { readOnce } from '../values/mirror.js';

export interface Summarizer<Row, Summary> {
  /** The records, each decoded to a row without its large parts. */
  readonly source: CopyOptions<Row>;
  /** `now_ms` is the cluster's time, from before the records were read. */
  readonly summaryOf: (found: readonly Decoded<Row>[], now_ms: number) => Summary;
}

/** Something that no worker has begun although it is due. */
export interface Overdue {
  readonly name: string;
  readonly overdue_ms: number;
}

export async function summarize<Row, Summary>(client: Client, how: Summarizer<Row, Summary>): Promise<Summary> {
  const { earliest_ms } = await Scope.ofCall(client).time();
  return how.summaryOf(await readOnce(client, 'the records were not read', how.source, {}), earliest_ms);
}

/** Those that are more than `least_ms` overdue, the longest first. */
export const longestOverdue = (all: readonly Overdue[], least_ms: number): Overdue[] =>
  all.filter(({ overdue_ms }) => overdue_ms > least_ms).sort((a, b) => b.overdue_ms - a.overdue_ms);

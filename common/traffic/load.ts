/** The figures by which clients' traffic is measured, and their sums. */

export const FIGURES = ['reads', 'writes', 'bytes_in', 'bytes_out', 'bytes_scanned', 'watchers', 'refusals'] as const;
export type Figure = (typeof FIGURES)[number];
export type Load = Record<Figure, number>;

export const noLoad = (): Load => ({
  reads: 0,
  writes: 0,
  bytes_in: 0,
  bytes_out: 0,
  bytes_scanned: 0,
  watchers: 0,
  refusals: 0,
});

export function addLoad(sum: Load, load: Load, factor = 1): Load {
  for (const figure of FIGURES) sum[figure] += factor * load[figure];
  return sum;
}

export const totalOf = (loads: readonly Load[]): Load => loads.reduce((sum, load) => addLoad(sum, load), noLoad());

/** The load's largest share, from 0 to 1, of any figure of the total. */
export const shareOf = (load: Load, total: Load): number =>
  FIGURES.reduce((most, figure) => Math.max(most, load[figure] / (total[figure] || 1)), 0);

/** The bytes that a load makes the members store, send and examine. The limits of bytes per second count the same. */
export const totalBytes = (load: Load): number => load.bytes_in + load.bytes_out + load.bytes_scanned;

/** A single number for ranking loads. A read counts 1. A write, 8 kB or 20 watchers each count 2. */
export const costOf = (load: Load): number =>
  load.reads + 2 * load.writes + totalBytes(load) / 4_000 + load.watchers / 10;

/** The name whose loads cost most together. */
export function busiest<Item extends Load>(items: readonly Item[], nameOf: (item: Item) => string): string {
  const costs = [...Map.groupBy(items, nameOf)].map(([name, group]) => ({ name, cost: costOf(totalOf(group)) }));
  return costs.sort((a, b) => b.cost - a.cost)[0]?.name ?? '';
}

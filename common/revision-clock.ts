/**
 * The first revision of a cluster that replaces another. Fencing tokens are revisions, so it must be above all that
 * earlier clusters have made. A backup cannot tell how far those came, above all if it was restored before. So the
 * revision is the time in microseconds: no cluster makes a million revisions a second, so none overtakes that.
 */
import type { MemberId } from './raft-types.js';

/** What is added instead if the clock is behind the data: more than a cluster has plausibly made since its backup. */
export const REVISION_JUMP = 1_000_000_000;

const EPOCH_MS = Date.UTC(2026, 0, 1);

export const revisionAt = (wall_ms: number): number => Math.floor(wall_ms - EPOCH_MS) * 1_000;

/*
 * The members of a restored cluster must all choose the same revision, before they have a log. The only thing that they
 * agree on by then is the list of their ids. So each puts the time of its first start into its id, as a UUIDv7 does.
 */

const TIME_BITS = 42n;

export const idWithTime = (random: MemberId, wall_ms: number): MemberId =>
  (((random >> TIME_BITS) << TIME_BITS) | BigInt.asUintN(Number(TIME_BITS), BigInt(Math.floor(wall_ms)))) as MemberId;

/** The median, which one wrong clock does not move. */
export function timeOfIds(ids: readonly MemberId[]): number {
  const times = ids.map((id) => Number(BigInt.asUintN(Number(TIME_BITS), id))).sort((a, b) => a - b);
  return times[Math.floor(times.length / 2)] ?? 0;
}

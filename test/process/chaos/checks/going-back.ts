/** Checks the ways back to an earlier state: `undo`, restores, and directories that were put back. Also their alarm. */
import { momentText } from '../../../../common/text/moments.js';
import type { Recovered, RoundRecord, Undo } from '../record.js';
import { kvText, Timeline } from './timeline.js';

/** The members' clock is not the record's, and has whole milliseconds. */
const CLOCK_ERROR_MS = 20;

/** The answers for ten watchers, their next events, and the heartbeats of a slow machine. */
const RECONNECT_BYTES_MAX = 50_000;

export function checkAlarms({ alarms, loss }: RoundRecord): string[] {
  const early = alarms.filter(({ at_ms }) => at_ms < (loss?.at_ms ?? Infinity));
  const silent = loss?.witnesses.filter((name) => !alarms.some(({ witness }) => witness === name)) ?? [];
  return [
    ...early.map(({ witness, at_ms }) => `the witness at ${witness} raised a false alarm at ${momentText(at_ms)}`),
    ...silent.map((witness) => `the witness at ${witness} has not noticed that the history was lost`),
  ];
}

export const checkReconnects = ({ reconnects }: RoundRecord): string[] =>
  reconnects
    .filter(({ bytes, reads }) => bytes > RECONNECT_BYTES_MAX || reads > 0)
    .map(({ bytes, reads }) => `a reconnect took ${bytes} bytes and ${reads} reads of keys`);

export function checkUndos(record: RoundRecord): string[] {
  const timeline = new Timeline(record);
  return record.undos.flatMap((undo) => checkUndo(record, timeline, undo));
}

/**
 * Each key has its old value afterwards, unless a caller has changed it. A change is never overwritten once the plan
 * is made, which is certain from the first transaction on.
 */
function checkUndo(
  { changes }: RoundRecord,
  timeline: Timeline,
  { prefix, to, seen, revisions, after }: Undo,
): string[] {
  const wrong: string[] = [];
  const planned = (revisions[0] ?? after) - 1;
  const changedByCallers = new Set<string>();
  const during = changes.filter(({ key, revision }) => key.startsWith(prefix) && revision > seen && revision <= after);
  for (const { key, revision, kv } of during) {
    if (!revisions.includes(revision)) changedByCallers.add(key);
    else if ((timeline.get(key, revision - 1)?.mod ?? 0) > planned) {
      wrong.push(`revision ${revision} of the undo to ${to} overwrote a caller's change of ${key} with ${kvText(kv)}`);
    }
  }
  for (const key of timeline.keysBelow(prefix).filter((each) => !changedByCallers.has(each))) {
    const old = timeline.get(key, to);
    const now = timeline.get(key, after);
    if (now?.value !== old?.value) wrong.push(`after the undo to ${to}, ${key} is ${kvText(now)}, not ${kvText(old)}`);
  }
  return wrong;
}

export function checkRecoveries(record: RoundRecord): string[] {
  const timeline = new Timeline(record);
  return record.recovered.flatMap(({ how, target, kvs }) => {
    if ('time_ms' in target) return checkTime(record, timeline, { how, target, kvs }, target.time_ms);
    const differences = timeline.differences(kvs, target.revision);
    return differences === '' ? [] : [`in ${how}, as of revision ${target.revision}: ${differences}`];
  });
}

/** The keys must be those of a revision that can have been the last one at that time. */
function checkTime(record: RoundRecord, timeline: Timeline, { how, kvs }: Recovered, time_ms: number): string[] {
  const { lowest, highest } = revisionsAt(record, time_ms);
  const newestPut = kvs.reduce((newest, { mod }) => Math.max(newest, mod), lowest);
  for (let revision = newestPut; revision <= highest; revision++) {
    if (timeline.differences(kvs, revision) === '') return [];
  }
  const expected = `${momentText(time_ms)}, which is a revision from ${lowest} to ${highest}`;
  return [`in ${how}, as of ${expected}: ${timeline.differences(kvs, Math.min(newestPut, highest))}`];
}

/**
 * A put that began after the time is later, and a change that was seen before it is earlier. But a member that is
 * killed or has no space loses the times that it noted, and the others have noted later ones. So the lower bound
 * counts only changes that no such fault has followed.
 */
function revisionsAt({ first, last, changes, writes, faults }: RoundRecord, time_ms: number) {
  const later = writes.filter(({ began_ms }) => began_ms > time_ms + CLOCK_ERROR_MS);
  const highest = later.reduce((lowest, { revision }) => Math.min(lowest, revision - 1), last.revision);
  const safeFrom_ms = Math.max(
    0,
    ...faults.filter(({ hindersArchive }) => hindersArchive).map(({ ended_ms }) => ended_ms),
  );
  const earlier = changes.findLast(({ seen_ms }) => seen_ms > safeFrom_ms && seen_ms < time_ms - CLOCK_ERROR_MS);
  return { lowest: earlier?.revision ?? first.revision, highest };
}

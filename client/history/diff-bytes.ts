/** Compares binary values in one pass. */
import type { ByteChange } from '../history-types.js';

/** Changes with fewer equal bytes between them are reported as one. */
const GAP_BYTES = 16;

/** For values of one length, each run that differs. Otherwise all between their common beginning and end. */
export function diffBytes(before: Uint8Array, after: Uint8Array): ByteChange[] {
  if (before.length === after.length) return changedRuns(before, after);
  const shorter = Math.min(before.length, after.length);
  let offset = 0;
  while (offset < shorter && before[offset] === after[offset]) offset++;
  let tail = 0;
  while (offset + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = (bytes: Uint8Array): Uint8Array => bytes.subarray(offset, bytes.length - tail);
  return [{ offset, before: middle(before), after: middle(after) }];
}

function changedRuns(before: Uint8Array, after: Uint8Array): ByteChange[] {
  const changes: ByteChange[] = [];
  for (let offset = 0; offset < before.length; offset++) {
    if (before[offset] === after[offset]) continue;
    let end = offset + 1;
    for (let at = end; at < Math.min(before.length, end + GAP_BYTES); at++) if (before[at] !== after[at]) end = at + 1;
    changes.push({ offset, before: before.subarray(offset, end), after: after.subarray(offset, end) });
    offset = end;
  }
  return changes;
}

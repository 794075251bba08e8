/**
 * What etcd keeps in its bbolt database. A snapshot is that database followed by its SHA-256. Numbers in keys are
 * big-endian.
 *
 *     key     revision:8 | "_" | position in it:8 | "t" for a deletion   →  KeyValue, in protobuf
 *     lease   id:8                                                       →  Lease, in protobuf
 *     alarm   AlarmMember, in protobuf                                   →  nothing
 *     meta    finishedCompactRev, scheduledCompactRev                    →  a revision key
 *     auth    authEnabled, authRevision                                  →  one byte, a number:8
 *     authUsers, authRoles   name                                        →  User, Role, in protobuf
 */
import { putUint64, takeUint64 } from '../../common/base/bytes.js';

export const HASH_BYTES = 32;
export const REVISION_KEY_BYTES = 17;
const SEPARATOR_AT = 8;
export const SUB_AT = 9;
const SEPARATOR = 0x5f;
const TOMBSTONE_MARK = 0x74;

export const bucketNames = [
  ...['alarm', 'auth', 'authRoles', 'authUsers', 'cluster'],
  ...['key', 'lease', 'members', 'members_removed', 'meta'],
] as const;

export const compactionMarks = ['finishedCompactRev', 'scheduledCompactRev'] as const;

export const ALARM_CORRUPT = 2;

/** The key of a change, by default of a put that is the first change of its revision. */
export function encodeRevisionKey(main: number, sub = 0, tombstone = false): Buffer {
  const key = Buffer.allocUnsafe(REVISION_KEY_BYTES + Number(tombstone));
  putUint64(key, 0, main);
  key[SEPARATOR_AT] = SEPARATOR;
  putUint64(key, SUB_AT, sub);
  if (tombstone) key[REVISION_KEY_BYTES] = TOMBSTONE_MARK;
  return key;
}

/** Whether these bytes are a revision key whose numbers the store can hold. */
export function isRevisionKey(bytes: Buffer, start: number, end: number): boolean {
  const length = end - start;
  return (
    (length === REVISION_KEY_BYTES || (length === REVISION_KEY_BYTES + 1 && bytes[end - 1] === TOMBSTONE_MARK)) &&
    bytes[start + SEPARATOR_AT] === SEPARATOR &&
    takeUint64(bytes, start) <= Number.MAX_SAFE_INTEGER &&
    takeUint64(bytes, start + SUB_AT) < 2 ** 31
  );
}

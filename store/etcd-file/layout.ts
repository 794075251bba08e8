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

/** The byte before each protobuf field: its number and wire type. */
export const kvTags = { key: 0x0a, create: 0x10, mod: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;
export const leaseTags = { id: 0x08, ttl: 0x10, remaining: 0x18 } as const;
export const userTags = { name: 0x0a, password: 0x12, role: 0x1a, options: 0x22 } as const;
export const optionsTags = { no_password: 0x08 } as const;
export const roleTags = { name: 0x0a, permission: 0x12 } as const;
export const permissionTags = { type: 0x08, key: 0x12, range_end: 0x1a } as const;
export const alarmTags = { member: 0x08, kind: 0x10 } as const;

export const ALARM_CORRUPT = 2;

/** Writes the key of a change, and returns where it ends. */
export function writeRevisionKey(bytes: Buffer, start: number, main: number, sub: number, tombstone: boolean): number {
  const end = start + REVISION_KEY_BYTES;
  putUint64(bytes, start, main);
  bytes[start + SEPARATOR_AT] = SEPARATOR;
  putUint64(bytes, start + SUB_AT, sub);
  if (!tombstone) return end;
  bytes[end] = TOMBSTONE_MARK;
  return end + 1;
}

/** The key of a revision's first change. */
export function encodeRevisionKey(revision: number): Buffer {
  const key = Buffer.alloc(REVISION_KEY_BYTES);
  writeRevisionKey(key, 0, revision, 0, false);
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

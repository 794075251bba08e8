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

export const HASH_BYTES = 32;
export const REVISION_KEY_BYTES = 17;
export const SEPARATOR = 0x5f;
export const TOMBSTONE_MARK = 0x74;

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

const UINT32 = 2 ** 32;

/** Without the argument checks of Buffer's method, which cost more than the read. */
export const readUint32 = (bytes: Uint8Array, at: number): number =>
  (bytes[at] as number) * 2 ** 24 +
  (((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));

/** Inexact above 2^53. */
export const readNumber = (bytes: Uint8Array, at: number): number =>
  readUint32(bytes, at) * UINT32 + readUint32(bytes, at + 4);

/** The key of a revision's first change. */
export function encodeRevisionKey(revision: number): Buffer {
  const key = Buffer.alloc(REVISION_KEY_BYTES);
  key.writeBigUInt64BE(BigInt(revision));
  key[8] = SEPARATOR;
  return key;
}

/** Whether these bytes are a revision key whose numbers the store can hold. */
export function isRevisionKey(bytes: Buffer, start: number, end: number): boolean {
  const length = end - start;
  return (
    (length === REVISION_KEY_BYTES || (length === REVISION_KEY_BYTES + 1 && bytes[end - 1] === TOMBSTONE_MARK)) &&
    bytes[start + 8] === SEPARATOR &&
    readNumber(bytes, start) <= Number.MAX_SAFE_INTEGER &&
    readNumber(bytes, start + 9) < 2 ** 31
  );
}

/** The protobuf messages in etcd's database and write-ahead log, with the fields that Quorate uses. */
import protobuf, { type Long } from 'protobufjs';

const SCHEMA = `syntax = "proto3";
  message KeyValue {
    bytes key = 1; int64 create = 2; int64 mod = 3; int64 version = 4; bytes value = 5; int64 lease = 6;
  }
  message Lease { int64 id = 1; int64 ttl = 2; int64 remaining = 3; }
  message Alarm { uint64 member = 1; int32 kind = 2; }
  message User { bytes name = 1; bytes password = 2; repeated bytes roles = 3; UserOptions options = 4; }
  message UserOptions { bool no_password = 1; }
  message Role { bytes name = 1; repeated Permission permissions = 2; }
  message Permission { int32 type = 1; bytes key = 2; bytes range_end = 3; }
  message WalRecord { int32 type = 1; bytes data = 3; }
  message WalEntry { int32 type = 1; uint64 index = 3; bytes data = 4; }
  message WalRequest {
    oneof write { bytes put = 4; bytes delete = 5; bytes txn = 6; bytes enable_auth = 1000; }
    Grant grant = 8; Revoke revoke = 9; optional bytes header = 100;
  }
  message Grant { int64 id = 2; }
  message Revoke { int64 id = 1; }`;

const { root } = protobuf.parse(SCHEMA, { keepCase: true });

/** A field of bytes that is not set is an empty list. */
type Bytes = Buffer | readonly [];

/** As they are decoded. */
export interface Messages {
  KeyValue: { key: Bytes; create: Long; mod: Long; version: Long; value: Bytes; lease: Long };
  Lease: { id: Long; ttl: Long; remaining: Long };
  Alarm: { kind: number };
  User: { name: Bytes; password: Bytes; roles: Buffer[]; options: { no_password: boolean } | null };
  Role: { name: Bytes; permissions: { type: number; key: Bytes; range_end: Bytes }[] };
  WalRecord: { type: number; data: Bytes };
  WalEntry: { type: number; index: Long; data: Bytes };
  WalRequest: { write?: string; grant: { id: Long } | null; revoke: { id: Long } | null; header: Bytes | null };
}

const typeOf = (name: keyof Messages) => root.get(name) as protobuf.Type;

/** Null if the message is malformed. In the database, where all fields are known, an unknown one is damage too. */
export function decode<Name extends keyof Messages>(name: Name, bytes: Bytes): Messages[Name] | null {
  const reader = protobuf.Reader.create(bytesOf(bytes));
  reader.discardUnknown = name.startsWith('Wal');
  try {
    const message = typeOf(name).decode(reader);
    return '$unknowns' in message ? null : (message as unknown as Messages[Name]);
  } catch {
    return null;
  }
}

export const encode = (name: keyof Messages, fields: object): Uint8Array => typeOf(name).encode(fields).finish();

const NO_BYTES = Buffer.alloc(0);
export const bytesOf = (field: Bytes): Buffer => (field.length === 0 ? NO_BYTES : (field as Buffer));

/** Unsigned, and inexact above 2^53. */
export const numberOf = ({ low, high }: Long): number => (high >>> 0) * 2 ** 32 + (low >>> 0);

export const idOf = ({ low, high }: Long): bigint => (BigInt(high) << 32n) | BigInt(low >>> 0);

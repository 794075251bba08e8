/** `-w protobuf`: encodes a response by etcd's schema. */
import { fromId } from '../../../transport/etcd-api/int64.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { isList } from '../go-format/json.js';
import type { Json, JsonObject } from '../go-format/json.js';

/** Fields that the message does not have are ignored. */
export const encodeMessage = (type: string, fields: JsonObject): Uint8Array =>
  messageType(`etcdserverpb.${type}`).encode(toMessage(fields)).finish();

const toMessage = (fields: JsonObject): Record<string, unknown> =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, toValue(value)]));

function toValue(value: Json | undefined): unknown {
  if (typeof value === 'bigint') return fromId(value);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return isList(value) ? value.map(toValue) : toMessage(value);
}

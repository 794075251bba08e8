/** Decodes a request, unless its few bytes would become too many objects. */
import protobuf from 'protobufjs';
import { errors } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { Status, StatusError } from '../grpc/status.js';
import type { Message } from './schema.js';

/** Throws StatusError. */
export function decodeMessage(type: protobuf.Type, bytes: Buffer): Message {
  const most = limits.request_values_max;
  try {
    if (bytes.length <= most || countValues(type, bytes) <= most) return type.decode(bytes) as unknown as Message;
  } catch (error) {
    throw new StatusError(Status.Internal, `grpc: error unmarshalling request: ${(error as Error).message}`);
  }
  throw new StatusError(Status.InvalidArgument, errors.RequestTooLarge.message);
}

/** An empty message counts as one too. Each field is read as the decoder does: by the schema's type. */
function countValues(outermost: protobuf.Type, bytes: Buffer): number {
  const reader = protobuf.Reader.create(bytes);
  const open = [{ type: outermost, end: bytes.length }];
  let values = 0;
  for (let inner = open.at(-1); inner !== undefined && values <= limits.request_values_max; inner = open.at(-1)) {
    if (reader.pos >= inner.end) {
      open.pop();
      continue;
    }
    const tag = reader.uint32();
    const field = inner.type.fieldsById[tag >>> 3];
    values++;
    if (field?.resolvedType instanceof protobuf.Type) {
      const length = reader.uint32();
      open.push({ type: field.resolvedType, end: reader.pos + length });
      if (length === 0) values++;
    } else if (field === undefined || (field.repeated && field.resolvedType !== null)) reader.skipType(tag & 7);
    else reader.skipType(field.type === 'bytes' || field.type === 'string' ? LENGTH_DELIMITED : VARINT);
  }
  return values;
}

/** The wire types of protobuf. */
const VARINT = 0;
const LENGTH_DELIMITED = 2;

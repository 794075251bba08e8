/** etcd's messages as JSON, as its gateway has them: bytes in base64, 64-bit numbers as text, zero values left out. */
import protobuf from 'protobufjs';
import { badRequest, errorOf } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import { isText } from '../../../common/decoding/decode-checks.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import { SECRET_FIELD } from '../../../common/decoding/read-fields.js';
import { LongList } from '../../wire/long-lists.js';
import { fromId, type Int64, readWhole, toId } from '../int64.js';
import { isLargeValue } from '../long-responses.js';
import { type Message, messageType } from '../schema.js';

const { Enum, Type } = protobuf;
type Field = protobuf.Field;

/* ---- reading --------------------------------------------------------------------------------------------------- */

/** Accepts names as etcd writes them, and in camelCase. Unknown fields are ignored, as in etcd. */
export const fromJson = (name: string, json: unknown): Message => readMessage(messageType(name), json, '', 0);

function readMessage(type: protobuf.Type, json: unknown, path: string, depth: number): Message {
  // Each level of a transaction takes two messages. The node rejects too deep a transaction with the same error.
  if (depth > 2 * limits.txn_depth_max) throw errorOf('TooManyOps');
  if (typeof json !== 'object' || json === null || Array.isArray(json)) throw wrong(path, json, 'an object');
  const given = json as Readonly<Record<string, unknown>>;
  const fields: Record<string, unknown> = {};
  const chosen = new Map<protobuf.OneOf, string>();
  for (const field of type.fieldsArray) {
    const value = valueOf(field, given, path);
    if (value === undefined || value === null) continue;
    const at = pathTo(path, field.name);
    checkAlone(field, at, chosen);
    if (!field.repeated) fields[field.name] = readValue(field, value, at, depth);
    else if (Array.isArray(value))
      fields[field.name] = value.map((item, n) => readValue(field, item, `${at}[${n}]`, depth));
    else throw wrong(at, value, 'a list');
  }
  return type.create(fields);
}

const pathTo = (path: string, name: string): string => (path === '' ? name : `${path}.${name}`);

const camelCased = new Map<string, string>();

function valueOf({ name }: Field, given: Readonly<Record<string, unknown>>, path: string): unknown {
  const other = camelCased.getOrInsertComputed(name, () => protobuf.util.camelCase(name));
  const value = given[name];
  const alias = other === name ? undefined : given[other];
  if (value === undefined || alias === undefined) return value ?? alias;
  throw badRequest(`${pathTo(path, name)} is given twice, the second time as ${other}; give one of them`);
}

/**
 * Rejects two operations in one `oneof`, where etcd would run one or reject both. A comparison may give several
 * scalars, because its `target` selects the operand.
 */
function checkAlone({ partOf, resolvedType }: Field, at: string, chosen: Map<protobuf.OneOf, string>): void {
  if (partOf === null || !(resolvedType instanceof Type)) return;
  const other = chosen.get(partOf);
  if (other !== undefined) throw badRequest(`${other} and ${at} cannot be used together`);
  chosen.set(partOf, at);
}

function readValue(field: Field, value: unknown, at: string, depth: number): unknown {
  const { resolvedType } = field;
  if (resolvedType instanceof Type) return readMessage(resolvedType, value, at, depth + 1);
  if (resolvedType instanceof Enum) return readEnum(resolvedType, value, at);
  switch (field.type) {
    case 'bytes':
      return readBase64(value, at);
    case 'bool':
      if (typeof value === 'boolean') return value;
      throw wrong(at, value, 'true or false');
    case 'string':
      if (isText(value)) return value;
      throw wrong(at, value, 'text');
    default:
      return readInteger(field, value, at);
  }
}

function readEnum(type: protobuf.Enum, value: unknown, at: string): number {
  if (typeof value === 'number' && (value | 0) === value) return value;
  // Own properties only: the prototype chain has the names by number, and Object's members.
  if (typeof value === 'string' && Object.hasOwn(type.values, value)) return type.values[value] as number;
  throw wrong(at, value, `one of ${Object.keys(type.values).join(', ')}, or its number`);
}

/** Accepts both base64 alphabets, with or without padding. Line breaks are skipped, as in Go. */
function readBase64(value: unknown, at: string): Uint8Array {
  const takes = 'bytes in base64';
  if (typeof value !== 'string') throw wrong(at, value, takes);
  const text = value
    .replace(/[\r\n]+/g, '')
    .replaceAll('-', '+')
    .replaceAll('_', '/')
    .replace(/(?<!=)=+$/, '');
  if (!/^[A-Za-z0-9+/]*$/.test(text) || text.length % 4 === 1) throw wrong(at, value, takes);
  return Buffer.from(text, 'base64');
}

function readInteger(field: Field, value: unknown, at: string): Int64 | number {
  const number = wholeNumber(value);
  if (number === undefined) throw wrong(at, value, 'a whole number');
  const isSigned = field.type === 'int64';
  const fits = isSigned ? BigInt.asIntN(64, number) === number : BigInt.asUintN(64, number) === number;
  if (!fits) throw wrong(at, value, `${isSigned ? 'a signed' : 'an unsigned'} 64-bit integer`);
  return field.type === 'uint32' ? Number(number) : { ...fromId(number), unsigned: !isSigned };
}

/** Accepts a number or a text, also with a fraction of zeros or an exponent. */
function wholeNumber(value: unknown): bigint | undefined {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : undefined;
  return typeof value === 'string' ? readWhole(value) : undefined;
}

const SHOWN_MAX = 64;

const wrong = (at: string, value: unknown, takes: string) => {
  // The value may be nested very deeply. Each part takes at least one character, so only the first parts can be shown.
  let parts = 0;
  const shown = (_: string, part: unknown): unknown => {
    if (parts > SHOWN_MAX) return null;
    parts++;
    return typeof part === 'bigint' ? String(part) : part;
  };
  const given = SECRET_FIELD.test(at) ? 'something else' : JSON.stringify(value, shown).slice(0, SHOWN_MAX);
  return badRequest(at === '' ? `${given} given; it must be ${takes}` : `${at} is ${given}; it must be ${takes}`);
};

/* ---- writing --------------------------------------------------------------------------------------------------- */

/** Bytes that become base64 only when they are written. */
export class LargeBytes {
  constructor(readonly bytes: Uint8Array) {}

  base64(from: number, to: number): string {
    return base64Of(this.bytes.subarray(from, to));
  }

  toJSON(): string {
    return base64Of(this.bytes);
  }
}

export function toJson(name: string, message: Message | Uint8Array): Record<string, unknown> {
  const type = messageType(name);
  return writeMessage(type, message instanceof Uint8Array ? type.decode(message) : message);
}

function writeMessage(type: protobuf.Type, message: Message): Record<string, unknown> {
  const json: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const value = message[field.name];
    if (value === undefined || value === null) continue;
    if (value instanceof LongList) {
      json[field.name] = new LongList(value.length, (n) => writeValue(field, value.at(n)) as Value, value.holdsLists);
      continue;
    }
    if (field.repeated) {
      const items = value as readonly unknown[];
      if (items.length > 0) json[field.name] = items.map((item) => writeValue(field, item));
      continue;
    }
    const written = writeValue(field, value);
    if (!isZero(field, written)) json[field.name] = written;
  }
  return json;
}

function writeValue({ resolvedType, type }: Field, value: unknown): unknown {
  if (resolvedType instanceof Type) return writeMessage(resolvedType, value as Message);
  if (resolvedType instanceof Enum) return resolvedType.valuesById[value as number] ?? value;
  if (type === 'bytes') return isLargeValue(value) ? new LargeBytes(value) : base64Of(value as Uint8Array);
  if (type === 'int64' || type === 'uint64') return writeInteger(value as Int64 | number, type === 'uint64');
  return value;
}

/** Bytes that a message leaves out are an empty array, which has no buffer. */
const base64Of = ({ buffer, byteOffset, length }: Uint8Array): string =>
  length === 0 ? '' : Buffer.from(buffer, byteOffset, length).toString('base64');

const writeInteger = (value: Int64 | number, unsigned: boolean): string =>
  typeof value === 'number' ? String(value) : String(toId({ ...value, unsigned }));

function isZero({ resolvedType }: Field, written: unknown): boolean {
  if (resolvedType instanceof Enum) return written === resolvedType.valuesById[0];
  return written === '' || written === '0' || written === 0 || written === false;
}

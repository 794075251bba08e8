/** The field types of an operation's declaration. Each reads, writes and describes one field of a message. */
import type { Fields, Value } from '../decoding/msgpack-decode.js';
import {
  isMap,
  readBytes,
  readFlag,
  readId,
  readInteger,
  readList,
  readNumber,
  readText,
  readTexts,
  readWord,
} from '../decoding/read-fields.js';
import { memberId, revision, type Revision } from '../raft-types.js';
import {
  type Field,
  type JsonSchema,
  message,
  orNull,
  type Shape,
  type TypeOf,
  writeAll,
  type WriteList,
} from './message.js';

/** A field that is a single value on the wire, so that it can also be an item of a list. */
export interface ValueField<T> extends Field<T> {
  readonly schema: JsonSchema;
  readonly toValue: (value: T, list: WriteList) => Value;
}

export const valueField = <T>(
  schema: JsonSchema,
  read: Field<T>['read'],
  toValue: ValueField<T>['toValue'],
): ValueField<T> => ({
  schema,
  toValue,
  read,
  properties: (name) => ({ [name]: schema }),
  write: (value, name, list) => ({ [name]: toValue(value, list) }),
});

const scalar = <T extends Value>(schema: JsonSchema, read: (what: string, fields: Fields, name: string) => T) =>
  valueField<T>(
    schema,
    ({ what }, fields, name) => read(what, fields, name),
    (value) => value,
  );

/** 64 bits: decimal digits, or a number that is small enough to be exact. */
const ID: JsonSchema = { type: ['string', 'integer'] };

const text = scalar({ type: 'string' }, readText);

const list = <T>(item: ValueField<T>): ValueField<readonly T[]> =>
  valueField<readonly T[]>(
    { type: 'array', items: item.schema },
    (scope, fields, name) => readList(scope.what, fields, name).map((each) => item.read(scope, { [name]: each }, name)),
    (items, writeList) => writeList(items, (each) => item.toValue(each, writeAll)),
  );

const strictTexts = list(text);

const texts: ValueField<readonly string[]> = {
  ...strictTexts,
  read: (scope, fields, name) =>
    scope.isRequest ? strictTexts.read(scope, fields, name) : readTexts(scope.what, fields, name),
};

function map<S extends Shape>(what: string, shape: S): ValueField<TypeOf<S>> {
  const inner = message(what, shape);
  return valueField(
    { type: 'object', properties: inner.properties },
    ({ isRequest, revision }, fields, name) =>
      isRequest ? inner.readRequest(fields[name]) : inner.readResponse(fields[name], revision),
    (value) => inner.writeResponse(value, writeAll),
  );
}

const optional = <T>(inner: ValueField<T>): ValueField<T | null> =>
  valueField<T | null>(
    orNull(inner.schema),
    (scope, fields, name) => {
      const isAbsent = scope.isRequest ? (fields[name] ?? null) === null : !isMap(fields[name]);
      return isAbsent ? null : inner.read(scope, fields, name);
    },
    (value, writeList) => (value === null ? null : inner.toValue(value, writeList)),
  );

const headerRevision: Field<Revision> = {
  properties: () => ({}),
  read: (scope) => revision(scope.revision),
  write: () => ({}),
};

/** A missing field is read as the zero of its type. */
export const field = {
  flag: scalar({ type: 'boolean' }, readFlag),
  integer: scalar({ type: 'integer' }, readInteger),
  number: scalar({ type: 'number' }, readNumber),
  text,
  /** A list of strings. An item of another type is an error in a request, and is described in words in a response. */
  texts,
  /** In JSON: UTF-8 text, or `{"base64":"…"}`. */
  bytes: scalar({ type: ['string', 'object'] }, readBytes),
  uint64: scalar(ID, (what, fields, name) => readId(what, fields, name, 'unsigned')),
  memberId: scalar(ID, (what, fields, name) => memberId(readId(what, fields, name, 'unsigned'))),
  leaseId: scalar(ID, (what, fields, name) => readId(what, fields, name, 'signed')),
  /** The first word is the default. */
  oneOf: <const Word extends string>(words: readonly Word[]) =>
    scalar({ enum: words }, (what, fields, name) => readWord(what, fields, name, words)),
  list,
  /** A nested message. Its error texts begin with `what`. */
  map,
  /** A nested message that is null when missing. */
  optionalMap: <S extends Shape>(what: string, shape: S) => optional(map(what, shape)),
  /** The revision of a response. It travels in the header, not in the body. */
  headerRevision,
};

/** The field is written in a request even when it has its default. */
export const always = <T>(inner: Field<T>): Field<T> => ({ ...inner, alwaysWritten: true });

/** `check` throws a QuorateError if the value that was read is not allowed. */
export const checked = <T>(inner: ValueField<T>, check: (value: T) => void): ValueField<T> => ({
  ...inner,
  read: (scope, fields, name) => {
    const value = inner.read(scope, fields, name);
    check(value);
    return value;
  },
});

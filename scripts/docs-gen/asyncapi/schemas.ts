/** Turns the fields of the declarations into complete JSON Schemas, and defines the schemas that messages share. */
import { field } from '../../../common/fields/field.js';
import { keyValue } from '../../../common/fields/kv-response-codec.js';
import { type JsonSchema, presentIf, type Properties, propertiesOf } from '../../../common/fields/message.js';
import { watchEvent } from '../../../common/fields/watch-fields.js';
import { ERROR_REASONS, httpStatus } from '../../../common/api/errors.js';
import { describedResponse, IN_TRANSACTIONS, txnMaps } from '../../../common/operations/descriptions/all.js';
import { described } from '../../../common/operations/descriptions/description.js';
import { eventPhrases, keyValuePhrases } from '../../../common/operations/descriptions/kv.js';
import { mapValues } from '../../../transport/wire/json-schema.js';

const { flag, integer, text, uint64 } = field;

export const schemaRef = (name: string) => ({ $ref: `#/components/schemas/${name}` });

export const named = (title: string): JsonSchema => ({ type: 'object', title });

/** Each field may be left out, and an unknown field is refused. */
export const requestMap = (properties: Properties): object => ({
  type: 'object',
  properties: mapValues(properties, (schema) => complete(schema, 'request')),
  additionalProperties: false,
});

/** Unknown fields are allowed, because a later version may add some. */
export const answerMap = (properties: Properties): object => ({
  type: 'object',
  properties: mapValues(properties, (schema) => complete(schema, 'answer')),
  required: Object.keys(properties).filter((name) => properties[name]?.presentIf === undefined),
});

export const exactlyOne = (map: object): object => ({ ...map, required: [], minProperties: 1, maxProperties: 1 });

function complete({ presentIf: condition, description, ...schema }: JsonSchema, side: 'request' | 'answer'): object {
  const { type, title, items, properties } = schema;
  if (condition !== undefined) {
    const inner = complete(schema, side);
    const text = description === undefined ? `Present if ${condition}.` : `${description} (present if ${condition})`;
    return { description: text, ...('$ref' in inner ? { allOf: [inner] } : inner) };
  }
  if (description !== undefined) return { description, ...complete(schema, side) };
  if (type === field.bytes.schema.type) return schemaRef('Bytes');
  if (type === uint64.schema.type) return schemaRef(side === 'request' ? 'IdOrNumber' : 'Id');
  if (type?.includes('null') && type.includes('object'))
    return { oneOf: [complete({ ...schema, type: 'object' }, side), { type: 'null' }] };
  if (title !== undefined) return schemaRef(title);
  if (items !== undefined) return { type, items: complete(items, side) };
  if (properties !== undefined) return side === 'request' ? requestMap(properties) : answerMap(properties);
  return schema.enum === undefined ? schema : { type: 'string', ...schema };
}

export const errorPhrases = {
  code: "etcd's code",
  message: "etcd's text",
  retry: 'the same request may succeed after a pause; if false, the request or the cluster must change first',
  maybe_applied: 'the write may still take effect; unless it is safe to apply twice, retry it only with a request id',
  reason:
    'the kind of limit: `limit` or `zero-limit` (a rule of the limits file), `overload`, `watcher-memory`, `busy`',
  detail: 'an explanation for people, which programs must not match',
};

const headerPhrases = {
  cluster_id: "the cluster's id",
  member_id: 'the id of the member that answered',
  revision: 'the revision of the store',
  raft_term: "that member's Raft term",
  raft_index: 'a recent log index, for the header Quorate-Since',
  timeline: 'identifies the history that has this revision',
  age_ms: 'the answer may miss the changes of this many milliseconds',
};

const headerProperties = {
  ...propertiesOf({
    cluster_id: uint64,
    member_id: uint64,
    revision: integer,
    raft_term: integer,
    raft_index: integer,
  }),
  ...presentIf('all members know timelines', { timeline: integer }),
  ...presentIf('a replica answers from its copy', { age_ms: integer }),
};

const errorProperties = {
  ...propertiesOf({ code: field.oneOf(Object.keys(httpStatus)), message: text, maybe_applied: flag, retry: flag }),
  ...presentIf('a limit has refused the request', { reason: field.oneOf(ERROR_REASONS) }),
  ...presentIf('the member knows more about the cause', { detail: text }),
};

const prev_kv = 'the key as it was before, or null';
const revisionOnly = { properties: described({ revision: integer.schema }, headerPhrases) };

export const sharedSchemas = {
  Bytes: {
    description: 'A key or value: a string, or base64 if the bytes are not UTF-8.',
    oneOf: [text.schema, { ...requestMap({ base64: text.schema }), required: ['base64'] }],
  },
  Id: { description: 'A 64-bit id in decimal digits. "0" means none.', type: 'string', pattern: '^-?[0-9]{1,20}$' },
  IdOrNumber: {
    oneOf: [schemaRef('Id'), { type: 'integer', minimum: Number.MIN_SAFE_INTEGER, maximum: Number.MAX_SAFE_INTEGER }],
  },
  Header: answerMap(described(headerProperties, headerPhrases)),
  Error: answerMap(described(errorProperties, errorPhrases)),
  KeyValue: answerMap(described(keyValue.schema.properties ?? {}, keyValuePhrases)),
  Event: answerMap(described(watchEvent.schema.properties ?? {}, { ...eventPhrases, prev_kv })),
  Compare: requestMap(txnMaps.Compare),
  TxnOperation: exactlyOne(requestMap(txnMaps.TxnOperation)),
  TxnResult: exactlyOne(
    answerMap(
      mapValues(IN_TRANSACTIONS, (op) => ({
        description: `the response of \`${op}\``,
        properties: { header: revisionOnly, ...describedResponse(op) },
      })),
    ),
  ),
};

/** Turns the fields of the declarations into complete JSON Schemas, and defines the schemas that messages share. */
import { field } from '../../../common/fields/field.js';
import { compareProperties } from '../../../common/fields/kv-request-codec.js';
import { keyValue } from '../../../common/fields/kv-response-codec.js';
import { type JsonSchema, presentIf, type Properties, propertiesOf } from '../../../common/fields/message.js';
import { watchEvent } from '../../../common/fields/watch-fields.js';
import { httpStatus } from '../../../common/api/errors.js';
import { declarationOf } from '../../../common/operations/registry.js';

const { flag, integer, text, uint64 } = field;

export const schemaRef = (name: string) => ({ $ref: `#/components/schemas/${name}` });

export const named = (title: string): JsonSchema => ({ type: 'object', title });

export const mapValues = <T, U>(map: Readonly<Record<string, T>>, change: (value: T, name: string) => U) =>
  Object.fromEntries(Object.entries(map).map(([name, value]) => [name, change(value, name)]));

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

function complete({ presentIf: condition, ...schema }: JsonSchema, side: 'request' | 'answer'): object {
  const { type, title, items, properties } = schema;
  if (condition !== undefined) {
    const inner = complete(schema, side);
    return { description: `Present if ${condition}.`, ...('$ref' in inner ? { allOf: [inner] } : inner) };
  }
  if (type === field.bytes.schema.type) return schemaRef('Bytes');
  if (type === uint64.schema.type) return schemaRef(side === 'request' ? 'IdOrNumber' : 'Id');
  if (type?.includes('null') && type.includes('object'))
    return { oneOf: [complete({ ...schema, type: 'object' }, side), { type: 'null' }] };
  if (title !== undefined) return schemaRef(title);
  if (items !== undefined) return { type, items: complete(items, side) };
  if (properties !== undefined) return side === 'request' ? requestMap(properties) : answerMap(properties);
  return schema.enum === undefined ? schema : { type: 'string', ...schema };
}

const inTransactions = { range: 'kv.range', put: 'kv.put', delete: 'kv.delete', txn: 'kv.txn' } as const;
const revisionOnly = field.map('header', { revision: integer }).schema;

export const sharedSchemas = {
  Bytes: {
    description: 'A key or value: a string, or base64 if the bytes are not UTF-8.',
    oneOf: [text.schema, { ...requestMap({ base64: text.schema }), required: ['base64'] }],
  },
  Id: { description: 'A 64-bit id in decimal digits. "0" means none.', type: 'string', pattern: '^-?[0-9]{1,20}$' },
  IdOrNumber: {
    oneOf: [schemaRef('Id'), { type: 'integer', minimum: Number.MIN_SAFE_INTEGER, maximum: Number.MAX_SAFE_INTEGER }],
  },
  Header: answerMap({
    ...propertiesOf({
      cluster_id: uint64,
      member_id: uint64,
      revision: integer,
      raft_term: integer,
      raft_index: integer,
    }),
    ...presentIf('all members know timelines', { timeline: integer }),
    ...presentIf('a replica answers from its copy', { age_ms: integer }),
  }),
  Error: answerMap({
    ...propertiesOf({ code: field.oneOf(Object.keys(httpStatus)), message: text, maybe_applied: flag, retry: flag }),
    ...presentIf('the member knows more about the cause', { detail: text }),
  }),
  KeyValue: answerMap(keyValue.schema.properties ?? {}),
  Event: answerMap(watchEvent.schema.properties ?? {}),
  Compare: requestMap(compareProperties),
  TxnOperation: exactlyOne(requestMap(mapValues(inTransactions, (op) => named(`${op}.request`)))),
  TxnResult: exactlyOne(
    answerMap(
      mapValues(inTransactions, (op) => ({
        properties: { header: revisionOnly, ...declarationOf(op).response.properties },
      })),
    ),
  ),
};

/**
 * The JSON Schema of each endpoint's request, which service discovery shows with the endpoint. An endpoint's *variant*
 * is a second operation on the same subject, which a request selects by having a certain field.
 */
import { compareProperties } from '../../common/fields/kv-request-codec.js';
import type { JsonSchema, Properties } from '../../common/fields/message.js';
import { IN_TRANSACTIONS } from '../../common/operations/descriptions/all.js';
import { declarationOf, variantAt } from '../../common/operations/registry.js';
import { drillOf, type Endpoint, isDrillEndpoint } from '../subjects.js';
import { batchProperties } from './batch.js';
import { drillProperties, inspectionProperties } from './inspection.js';
import { openingProperties } from './watch-requests.js';

export interface RequestSchema {
  readonly type: 'object';
  readonly properties: Readonly<Record<string, object>>;
  readonly additionalProperties: false;
  readonly definitions?: object;
}

/** An operation's own fields, without those of the variant that shares its subject. */
export function requestProperties(endpoint: Endpoint): Properties {
  if (endpoint === 'batch' || endpoint === 'batch.read') return batchProperties;
  if (endpoint === 'inspect.start') return inspectionProperties;
  if (isDrillEndpoint(endpoint)) return drillProperties(drillOf(endpoint));
  return endpoint === 'watch.create' ? openingProperties : declarationOf(endpoint).request.properties;
}

/** Allows the fields of the endpoint's operation and those of its variant. */
export function requestSchema(endpoint: Endpoint): RequestSchema {
  const properties = { ...requestProperties(endpoint), ...variantAt(endpoint)?.request.properties };
  const schema = { type: 'object', properties, additionalProperties: false } as const;
  if (endpoint !== 'kv.txn') return schema;
  return { ...schema, properties: mapValues(properties, withReference), definitions: txnDefinitions };
}

export const mapValues = <T, U>(map: Readonly<Record<string, T>>, change: (value: T, name: string) => U) =>
  Object.fromEntries(Object.entries(map).map(([name, value]) => [name, change(value, name)]));

/** Transactions nest, so a list whose items have a title refers to the definition of that name. */
function withReference(schema: JsonSchema): JsonSchema {
  const title = schema.items?.title;
  if (title === undefined) return schema;
  const items = { ...schema.items, $ref: `#/definitions/${title}` };
  return { ...schema, items };
}

/** Members read null as a missing field, and the published schemas allow it inside a transaction. */
const withNull = (schema: JsonSchema): object =>
  schema.enum === undefined ? { ...schema, type: [schema.type, 'null'].flat() } : { enum: [...schema.enum, null] };

const innerMap = (properties: Properties): object => ({
  properties: mapValues(properties, (schema) => withNull(withReference(schema))),
});

const txnDefinitions = {
  Compare: innerMap(compareProperties),
  TxnOperation: { properties: mapValues(IN_TRANSACTIONS, (op) => innerMap(requestProperties(op))) },
};

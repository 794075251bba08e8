/** The JSON Schema of each endpoint's request, which service discovery shows with the endpoint. */
import type { Properties } from '../../common/fields/message.js';
import { declarationOf } from '../../common/operations/registry.js';
import { drillOf, type Endpoint, isDrillEndpoint } from '../subjects.js';
import { batchProperties } from './batch.js';
import { drillProperties, inspectionProperties } from './inspection.js';
import { openingProperties } from './watch-requests.js';

export interface RequestSchema {
  readonly type: 'object';
  readonly properties: Readonly<Record<string, object>>;
  readonly additionalProperties: false;
}

export const requestSchema = (endpoint: Endpoint): RequestSchema => ({
  type: 'object',
  properties: requestProperties(endpoint),
  additionalProperties: false,
});

function requestProperties(endpoint: Endpoint): Properties {
  if (endpoint === 'batch' || endpoint === 'batch.read') return batchProperties;
  if (endpoint === 'inspect.start') return inspectionProperties;
  if (isDrillEndpoint(endpoint)) return drillProperties(drillOf(endpoint));
  return endpoint === 'watch.create' ? openingProperties : declarationOf(endpoint).request.properties;
}

/**
 * Answers NATS's service discovery (`$SRV.PING`, `$SRV.INFO`, `$SRV.STATS`). The services of nats.js are not used: they
 * take a subscription for each endpoint and nine more, and their statistics miss answers that are sent later.
 */
import { fromText } from '../../common/base/bytes.js';
import type { Endpoint } from '../subjects.js';
import { requestSchema } from '../wire/json-schema.js';
import type { EndpointTally } from './metrics.js';
import type { Plan } from './services.js';

export interface ServedEndpoint {
  readonly endpoint: Endpoint;
  readonly tally: EndpointTally;
}

/** A service that runs. */
export interface Service {
  readonly plan: Plan;
  readonly id: string;
  readonly version: string;
  /** An ISO date. */
  readonly started: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** By subject. */
  readonly endpoints: ReadonlyMap<string, ServedEndpoint>;
}

/** The sources of the custom data in `$SRV.STATS`. */
export interface Statistics {
  member(): object;
  errors(endpoint: Endpoint): number;
}

/** Questions to all services. */
export const ALL_SERVICES = '$SRV.*';

/** Questions to all services of its name, and to it alone. */
export const discoverySubjects = ({ plan, id }: Pick<Service, 'plan' | 'id'>): readonly string[] => [
  `${ALL_SERVICES}.${plan.service}`,
  `${ALL_SERVICES}.${plan.service}.${id}`,
];

/** Null if the subject has no known verb. Above `bytes_max` the endpoints lose their details, and then are left out. */
export function discoveryAnswer(
  service: Service,
  subject: string,
  statistics: Statistics,
  bytes_max: number,
): Uint8Array | null {
  const { plan, id, version, metadata, started } = service;
  const verb = subject.split('.')[1] ?? '';
  const head = { type: `io.nats.micro.v1.${verb.toLowerCase()}_response`, name: plan.service, id, version, metadata };
  if (verb === 'PING') return fromText(JSON.stringify(head));
  if (verb !== 'INFO' && verb !== 'STATS') return null;
  const more = verb === 'INFO' ? { description: plan.description } : { started };
  const member = verb === 'STATS' ? statistics.member() : {};
  const endpoints = [...service.endpoints].map(([served, { endpoint, tally }]) => ({
    name: endpoint.replaceAll('.', '-'),
    subject: served,
    queue_group: plan.queue,
    ...(verb === 'INFO'
      ? { metadata: { request: JSON.stringify(requestSchema(endpoint)), encodings: 'json, msgpack' } }
      : { ...figuresOf(tally), data: { ...member, refused_or_failed: statistics.errors(endpoint) } }),
  }));
  const brief = endpoints.map((each) => ({ ...each, metadata: undefined, data: undefined }));
  for (const listed of [endpoints, brief, []]) {
    const body = fromText(JSON.stringify({ ...head, ...more, endpoints: listed }));
    if (body.length <= bytes_max) return body;
  }
  return null;
}

/** Times are in nanoseconds. */
const figuresOf = ({ messages, errors, last_error, took_ms }: EndpointTally) => ({
  num_requests: messages,
  num_errors: errors,
  last_error: errors > 0 ? last_error : undefined,
  processing_time: Math.round(took_ms * 1e6),
  average_processing_time: Math.round((took_ms * 1e6) / Math.max(1, messages)),
});

/**
 * Endpoint statistics for `$SRV.STATS`. nats.js stops timing when its handler returns and sees no errors, because our
 * answers are sent later. So its figures are corrected just before it reports them.
 */
import type { Clock } from '../../machines/common/clock.js';
import type { RequestHandler } from '../client-api/request-handler.js';
import { type EndpointTally, newTally } from '../client-api/metrics.js';
import type { Plan } from '../client-api/services.js';
import type { ClientApiHandlers } from '../ports.js';
import type { Endpoint } from '../subjects.js';

/** The private fields of nats.js that are corrected. A version without them reports its own figures. */
interface Figures {
  num_requests: number;
  num_errors: number;
  last_error?: string;
  /** Nanoseconds. */
  processing_time: number;
  average_processing_time: number;
}

export interface ServiceStats {
  /** The client API's counters for an endpoint. */
  tallyOf(endpoint: Endpoint): EndpointTally;
  /** Corrects the endpoint's figures, and returns the custom data to report with them. */
  report(queried: { readonly subject: string }): object;
}

export function openStats(
  plan: Plan,
  {
    handlers,
    handler,
  }: { readonly handlers: Pick<ClientApiHandlers, 'stats'>; readonly handler: Pick<RequestHandler, 'errors'> },
  clock: Clock,
): ServiceStats {
  const endpoints = new Map(plan.endpoints.map((name) => [plan.subject(name), { name, tally: newTally() }]));
  let cached: object | null = null;
  /** The member's statistics, looked up once for all endpoints of one answer. */
  const memberStats = (): object => {
    if (cached !== null) return cached;
    clock.soon(() => (cached = null));
    return (cached = handlers.stats());
  };
  return {
    tallyOf: (endpoint) => endpoints.get(plan.subject(endpoint))?.tally ?? newTally(),
    report: (queried) => {
      const endpoint = endpoints.get(queried.subject);
      if (endpoint !== undefined && 'stats' in queried) correct(queried.stats as Figures, endpoint.tally);
      return { ...memberStats(), refused_or_failed: endpoint === undefined ? 0 : handler.errors(endpoint.name) };
    },
  };
}

function correct(figures: Figures, tally: EndpointTally): void {
  const { errors, last_error, took_ms } = tally;
  figures.num_requests += tally.unreported_local;
  tally.unreported_local = 0;
  figures.num_errors = errors;
  if (errors > 0) figures.last_error = last_error;
  figures.processing_time = Math.round(took_ms * 1e6);
  figures.average_processing_time = Math.round(figures.processing_time / Math.max(1, figures.num_requests));
}

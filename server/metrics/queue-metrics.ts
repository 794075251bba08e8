/** The metrics of the request queue, which a member and a replica both have. */
import type { QueueStatus } from '../../common/overload/request-queue.js';
import { counter, gauge, type Metric } from './metric.js';

export const queueMetrics: readonly Metric<{ readonly queue: QueueStatus }>[] = [
  gauge(
    'quorate_overloaded',
    '1 while more requests arrive than can be served, so that some are rejected.',
    ({ queue }) => Number(queue.isOverloaded),
  ),
  gauge('quorate_requests_queued', 'Requests that wait in the request queue.', ({ queue }) => queue.waiting),
  gauge(
    'quorate_request_queue_delay_seconds',
    'How long the oldest request in the request queue has waited.',
    ({ queue }) => queue.delay_ms / 1_000,
  ),
  counter(
    'quorate_requests_shed_total',
    'Requests that the request queue rejected: under overload, after their timeout, or because it was full.',
    ({ queue }) => queue.shed,
  ),
];

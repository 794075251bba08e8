/** Stands in for the node behind a request handler. */
import assert from 'node:assert/strict';
import type { ClientApiHandlers, PendingRequest } from '../../transport/ports/client-api.js';
import { uninspected } from '../model/uninspected.js';

/** Adds each request to `pending`, for the test to answer. */
export const collectingInto = (pending: PendingRequest[]): ClientApiHandlers => ({
  ...uninspected,
  watching: () => assert.fail('nobody watches'),
  received: (those) => void pending.push(...those),
  link: () => undefined,
  refused: () => undefined,
  stats: () => ({}),
});

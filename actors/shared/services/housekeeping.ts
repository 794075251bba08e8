/** Recognises the requests that no application makes, which statistics of clients' traffic leave out. */
import type { Operation, PendingRequest, Request } from '../../../transport/ports/client-api.js';

/** Client libraries, gateways, `doctor`, `top` and the inspector send these unasked. */
const HOUSEKEEPING: ReadonlySet<Operation> = new Set([
  'maintenance.status',
  'maintenance.report',
  'maintenance.traffic',
  'maintenance.usage',
  'cluster.list',
  'auth.renew',
]);

export const isHousekeeping = ({ request, principal }: PendingRequest): boolean =>
  principal.type === 'member' || HOUSEKEEPING.has(request.op) || isProbe(request);

/** The read by which a client learns the log index before a write, and by which `doctor` tests the quorum. */
const isProbe = ({ op, body }: Request): boolean =>
  op === 'kv.range' && body.keys_only && body.key.length === 1 && body.key[0] === 0 && body.range_end.length === 0;

/** The requests that an endpoint refuses before the node sees them. */
import { badRequest, type QuorateError } from '../../common/api/errors.js';
import { declarationOf } from '../../common/operations/registry.js';
import { changesNothing } from '../../common/api/transactions.js';
import type { Request } from '../ports/client-api.js';
import { tooLarge } from '../wire/message-size.js';
import type { Endpoint } from '../subjects.js';

const isRead = ({ op, body }: Request): boolean =>
  op === 'kv.txn' ? changesNothing(body) : declarationOf(op).effect === 'read';

/** `batch.read` takes only reads, so permission for that subject alone makes a client read-only. */
export function refusalOf(endpoint: Endpoint, request: Request, bytes_max: number): QuorateError | null {
  if (endpoint === 'batch.read' && !isRead(request)) {
    return badRequest(`batch.read: ${request.op} given; it takes reads`);
  }
  return tooLarge(request, bytes_max);
}

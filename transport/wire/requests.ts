/** Converts between requests and maps of etcd's field names, by the codec in each operation's declaration. */
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { allDeclarations, declarationOf } from '../../common/operations/registry.js';
import type { Operation, Request } from '../ports/client-api.js';
import { checkFields } from './ignored-fields.js';

/** The names of each request's fields on the wire. */
export const requestFields = Object.fromEntries(
  allDeclarations.map(({ name, request }) => [name, new Set(Object.keys(request.properties))]),
) as Readonly<Record<Operation, Set<string>>>;

/** Fills in every default. Throws only InvalidArgument; if `strict`, also for a field that would be ignored. */
export function readRequest(op: Operation, value: Value | undefined, strict = false): Request {
  if (strict) checkFields(op, value);
  return { op, body: declarationOf(op).request.readRequest(value) } as Request;
}

export const writeRequest = ({ op, body }: Request): Fields => declarationOf(op).request.writeRequest(body);

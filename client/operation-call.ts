/** Calls a declared operation: the step that all methods of the client's API share. */
import { asQuorateError, badRequest, truncatedError } from '../common/api/errors.js';
import type { RequestBody, ResultBody } from '../common/operations/registry.js';
import type { Operation, Request } from '../transport/ports/client-api.js';
import { checkName } from '../transport/subjects.js';
import { checkCallOptions } from './arguments/option-names.js';
import type { Succeeded } from './connection/call.js';
import type { Connection } from './connection/connection.js';
import { destinationOf, needsRequestId } from './connection/destination.js';
import { repeat } from './connection/send/repeat.js';
import { type CamelCased, camelCased, toHeader } from './convert/responses.js';
import { withJson } from './convert/to-json.js';
import { HIDDEN, type HiddenOptions } from './hidden.js';
import type { CallOptions, ResponseHeader } from './types.js';

interface WithHeader {
  readonly header: ResponseHeader;
}

/** Resolves with the header and the response's fields, renamed to camelCase. */
export const call = <Op extends Operation>(
  connection: Connection,
  op: Op,
  body: RequestBody<Op>,
  options: CallOptions | undefined,
): Promise<WithHeader & CamelCased<ResultBody<Op>>> =>
  rejectOnThrow(() => {
    const read = createReader(op, (header, result) => withJson(Object.assign({ header }, camelCased(result))));
    return send(connection, { op, body } as Request, options, read);
  });

/** Like `call`, but `read` makes the response. Throws at once if the member's name is not valid. */
export function send<T>(
  connection: Connection,
  request: Request,
  options: (CallOptions & HiddenOptions) | undefined,
  read: (answer: Succeeded) => T,
): Promise<T> {
  checkCallOptions(request.op, options);
  const member = options?.member === undefined ? undefined : checkName('member name', options.member);
  const write = needsRequestId(request);
  const destination = destinationOf(request, member);
  const patience = options?.[HIDDEN]?.patience;
  if (options === undefined || patience === undefined)
    return connection.request(request, write, destination, options, read);
  return repeat(connection.state, patience, options, (next) =>
    connection.request(request, write, destination, next, read),
  );
}

/** Creates a converter of responses to `op`. The converter throws if the node no longer keeps the result. */
export function createReader<Op extends Operation, T>(
  op: Op,
  make: (header: ResponseHeader, body: ResultBody<Op>) => T,
) {
  return (answer: Succeeded): T => {
    if ('truncated' in answer) throw truncatedError(answer.header.revision, answer);
    if (answer.result.op !== op)
      throw badRequest(`client: expected a response to ${op}, but got one to ${answer.result.op}`);
    return make(toHeader(answer.header), answer.result.body as ResultBody<Op>);
  };
}

/** Never throws: a node can give the header of a write even when it no longer keeps the result. */
export const readHeader = (answer: Succeeded): WithHeader => ({ header: toHeader(answer.header) });

/** Turns an error in a call's arguments into a rejection, like every other failure of the call. */
export function rejectOnThrow<T>(start: () => Promise<T>): Promise<T> {
  try {
    return start();
  } catch (error) {
    return Promise.reject(asQuorateError(error, 'InvalidArgument'));
  }
}

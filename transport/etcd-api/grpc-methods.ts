/** The etcd services as methods of the gRPC server: decodes requests, encodes responses, reads etcd's metadata. */
import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs';
import { errorOf, errors } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { Status, StatusError } from '../grpc/status.js';
import type { CallListener, GrpcCall, GrpcMethod } from '../grpc/types.js';
import type { Logins } from './auth/logins.js';
import { type Connection, originAt } from './connections.js';
import { isLong, writeLong, writeParts } from './long-responses.js';
import type { Pacer } from './pacer.js';
import { encodeMessage, type Message, type MethodSchema, methodsOf } from './schema.js';
import {
  callAs,
  type Caller,
  noopListener,
  type Service,
  type StreamMethod,
  type UnaryMethod,
} from './service-types.js';
import { reportBug, statusOf } from './status-codes.js';

type Call = GrpcCall<Connection>;
type Method = GrpcMethod<Connection>;

interface Parts {
  readonly pacer: Pacer;
  readonly logins: Logins;
  readonly onError: (error: unknown) => void;
}

/** Returns the methods by gRPC path. Long responses are encoded over several turns of the event loop. */
export function grpcMethods(services: readonly Service[], parts: Parts): Map<string, Method> {
  const methodOf = (service: Service, schema: MethodSchema): Method => {
    const unary = service.unary[schema.name];
    if (unary !== undefined) return unaryMethod(unary, schema, parts);
    const stream = service.streams[schema.name];
    invariant(stream !== undefined, 'every method of the schema is served', { path: schema.path });
    const kind = schema.requestStream ? 'bidiStream' : 'serverStream';
    return { kind, open: (call) => openStream(stream, schema, call, parts) };
  };
  return new Map(
    services.flatMap((each) => methodsOf(each.name).map((one) => [one.path, methodOf(each, one)] as const)),
  );
}

function unaryMethod(
  method: UnaryMethod,
  { request, response }: MethodSchema,
  { pacer, logins, onError }: Parts,
): Method {
  const answer = async (decoded: Message, call: Call): Promise<void> => {
    try {
      if (!hasValidVersion(call)) throw errorOf('InvalidClientAPIVersion');
      const message = await method(decoded as never, new GrpcCaller(call, logins));
      if (isLong(message)) {
        await pacer.holding(message, async () => {
          call.sendParts(await writeLong(response, message, pacer.turn));
        });
      } else {
        call.send(encodeMessage(response, message));
      }
      call.end();
    } catch (error) {
      reportBug(error, onError);
      // A failure at the deadline is DeadlineExceeded, whichever timer fired first (timers are exact to 1 ms).
      call.end(statusOf(call.remaining_ms <= 1 ? errorOf('DeadlineExceeded') : error));
    }
  };
  return { kind: 'unary', run: (bytes, call) => void answer(decodeMessage(request, bytes), call) };
}

function openStream(
  method: StreamMethod,
  { request, response }: MethodSchema,
  call: Call,
  { logins, onError }: Parts,
): CallListener {
  if (!hasValidVersion(call)) {
    call.end(statusOf(errorOf('InvalidClientAPIVersion')));
    return { ...noopListener, received: () => undefined };
  }
  const caller = new GrpcCaller(call, logins);
  const listener = method({
    ...callAs(caller.principal, caller),
    reportAge: (age_ms) => caller.reportAge(age_ms),
    send: (message) => {
      if (message instanceof Uint8Array) return call.send(message);
      return isLong(message)
        ? call.sendParts(writeParts(response, message))
        : call.send(encodeMessage(response, message));
    },
    sendInSteps: (head, items) => call.sendInSteps([head, ...items]),
    pause: () => call.pause(),
    resume: () => call.resume(),
    end: (error) => {
      if (error === undefined) return call.end();
      reportBug(error, onError);
      call.end(statusOf(error));
    },
  });
  return { ...listener, received: (bytes) => listener.received(decodeMessage(request, bytes) as never) };
}

/** A class, because every call creates an instance: a literal with getters costs a hundred times as much. */
class GrpcCaller implements Caller {
  readonly principal: Principal;
  readonly requireLeader: boolean;
  readonly connection: Connection;

  constructor(
    private readonly call: Call,
    logins: Logins,
  ) {
    const token = call.metadata('token') ?? call.metadata('authorization') ?? '';
    this.principal = token === '' ? call.peer.principal : logins.principalOf(token);
    this.connection = call.peer;
    call.peer.origin ??= originAt(call.peer, call.metadata('user-agent'));
    this.requireLeader = call.metadata('hasleader') === 'true';
  }

  get remaining_ms(): number {
    return this.call.remaining_ms;
  }

  get signal(): AbortSignal {
    return this.call.signal;
  }

  reportAge(age_ms: number): void {
    this.call.respondWith('quorate-age-ms', String(age_ms));
  }
}

const NOT_ASCII = /[\x80-\xff]/;

/** As in etcd, `client-api-version` must be valid UTF-8. */
function hasValidVersion(call: Call): boolean {
  const version = call.metadata('client-api-version') ?? '';
  return !NOT_ASCII.test(version) || isUtf8(Buffer.from(version, 'latin1'));
}

/**
 * Decodes a request, unless its few bytes would become too many objects.
 * Throws StatusError.
 */
export function decodeMessage(type: protobuf.Type, bytes: Buffer): Message {
  const most = limits.request_values_max;
  try {
    if (bytes.length <= most || countValues(type, bytes) <= most) return type.decode(bytes);
  } catch (error) {
    const { message } = error as Error;
    const isTooDeep = message === 'max depth exceeded' && type.name === 'TxnRequest';
    if (isTooDeep) throw new StatusError(Status.InvalidArgument, errors.TooManyOps.message);
    throw new StatusError(Status.Internal, `grpc: error unmarshalling request: ${message}`);
  }
  throw new StatusError(Status.InvalidArgument, errors.RequestTooLarge.message);
}

/** Counts a request's fields, plus one for each empty message. Like the decoder, it goes by their wire types. */
function countValues(outermost: protobuf.Type, bytes: Buffer): number {
  const reader = protobuf.Reader.create(bytes);
  const open = [{ type: outermost, end: bytes.length }];
  let values = 0;
  for (let inner = open.at(-1); inner !== undefined && values <= limits.request_values_max; inner = open.at(-1)) {
    if (reader.pos >= inner.end) {
      open.pop();
      continue;
    }
    const tag = reader.uint32();
    const wireType = tag & 7;
    const field = inner.type.fieldsById[tag >>> 3];
    values++;
    if (wireType === LENGTH_DELIMITED && field?.resolvedType instanceof protobuf.Type) {
      const length = reader.uint32();
      open.push({ type: field.resolvedType, end: reader.pos + length });
      if (length === 0) values++;
    } else reader.skipType(wireType);
  }
  return values;
}

/** The wire type of bytes, texts and messages. */
const LENGTH_DELIMITED = 2;

/** etcd's services and messages, read from the .proto files: how each goes over gRPC, and over HTTP as JSON. */
import { fileURLToPath } from 'node:url';
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';

const folder = fileURLToPath(new URL('../../../transport/etcd-api/proto/', import.meta.url));

/** A message before it is written, or after it was read: fields by etcd's names. */
export type Message = Readonly<Record<string, unknown>>;

let loaded: protobuf.Root | undefined;

/** Loaded once per process, on first use. */
function root(): protobuf.Root {
  if (loaded !== undefined) return loaded;
  const made = new protobuf.Root();
  made.resolvePath = (_, target) => folder + target;
  made.loadSync(['rpc.proto', 'lock.proto', 'election.proto', 'health.proto'], { keepCase: true });
  made.resolveAll();
  return (loaded = made);
}

const types = new Map<string, protobuf.Type>();

export function messageType(name: string): protobuf.Type {
  let type = types.get(name);
  if (type === undefined) types.set(name, (type = root().lookupType(name)));
  return type;
}

/** The names of the messages that a method takes and answers. */
export function methodTypes(service: string, name: string): { readonly request: string; readonly response: string } {
  const method = root().lookupService(service).methods[name]?.resolve() as protobuf.Method | undefined;
  const nameOf = (type: protobuf.Type | null | undefined): string => type?.fullName.slice(1) ?? '';
  return { request: nameOf(method?.resolvedRequestType), response: nameOf(method?.resolvedResponseType) };
}

/** The methods of a service, as grpc-js wants them. */
export function serviceDefinition(name: string): ServiceDefinition {
  const service = root().lookupService(name);
  return Object.fromEntries(service.methodsArray.map((method) => [method.name, methodDefinition(name, method)]));
}

function methodDefinition(service: string, method: protobuf.Method): MethodDefinition<Message, Message> {
  method.resolve();
  const { resolvedRequestType: request, resolvedResponseType: response } = method;
  if (request === null || response === null) throw new Error(`${service}.${method.name} has no types`);
  return {
    path: `/${service}/${method.name}`,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
    requestSerialize: (message) => written(request, message),
    requestDeserialize: (bytes) => request.decode(bytes) as unknown as Message,
    responseSerialize: (message) => written(response, message),
    responseDeserialize: (bytes) => response.decode(bytes) as unknown as Message,
    originalName: method.name,
  };
}

/** Passes through a message that was encoded once for many receivers. */
const written = (type: protobuf.Type, message: Message | Uint8Array): Buffer =>
  (message instanceof Uint8Array ? message : type.encode(message).finish()) as Buffer;

/** etcd's services and messages, read from the .proto files: how each goes over gRPC, and over HTTP as JSON. */
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';
import { EMPTY } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';

const folder = fileURLToPath(new URL('../../../transport/etcd-api/proto/', import.meta.url));

/** A message before it is written, or after it was read: fields by etcd's names. */
export type Message = Readonly<Record<string, unknown>>;

/** Each level of a transaction takes two messages, and the response of its innermost operation holds another. */
const MESSAGE_DEPTH_MAX = 2 * limits.txn_depth_max + 1;

let loaded: protobuf.Root | undefined;

/** Loaded once per process, on first use. */
function root(): protobuf.Root {
  if (loaded !== undefined) return loaded;
  protobuf.util.recursionLimit = Math.max(protobuf.util.recursionLimit, MESSAGE_DEPTH_MAX);
  protobuf.Reader.recursionLimit = protobuf.util.recursionLimit;
  const made = new protobuf.Root();
  made.resolvePath = (_, target) => folder + target;
  made.loadSync(['rpc.proto', 'lock.proto', 'election.proto', 'health.proto'], { keepCase: true });
  made.resolveAll();
  loaded = made;
  return made;
}

const types = new Map<string, protobuf.Type>();

export function messageType(name: string): protobuf.Type {
  return types.getOrInsertComputed(name, () => root().lookupType(name));
}

/** A writer is used again, because growing a new one's buffer would add half to the CPU time of a long list. */
let spareWriter: protobuf.Writer | undefined;
const KEPT_BYTES_MAX = 512 * 1024;

/** `tail`: further fields of the message, encoded already. */
export function encodeMessage(type: protobuf.Type, message: Message, tail: Uint8Array = EMPTY): Uint8Array {
  const writer = spareWriter ?? protobuf.Writer.create();
  // An exception may leave the writer within a nested message.
  spareWriter = undefined;
  const bytes = type.encode(message, writer).raw(tail).finish();
  if (bytes.length <= KEPT_BYTES_MAX) spareWriter = writer.reset();
  return bytes;
}

/** The names of the messages that a method takes and answers. */
export function methodTypes(service: string, name: string): { readonly request: string; readonly response: string } {
  const method = root().lookupService(service).methods[name]?.resolve() as protobuf.Method | undefined;
  const nameOf = (type: protobuf.Type | null | undefined): string => type?.fullName.slice(1) ?? '';
  return { request: nameOf(method?.resolvedRequestType), response: nameOf(method?.resolvedResponseType) };
}

export interface MethodSchema {
  readonly name: string;
  readonly path: string;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
  readonly requestStream: boolean;
}

export const methodsOf = (service: string): readonly MethodSchema[] =>
  root()
    .lookupService(service)
    .methodsArray.map(({ name, resolvedRequestType, resolvedResponseType, requestStream = false }) => ({
      name,
      path: `/${service}/${name}`,
      request: resolvedRequestType as protobuf.Type,
      response: resolvedResponseType as protobuf.Type,
      requestStream,
    }));

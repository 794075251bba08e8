/** What gRPC's own client needs to call the etcd API, and to send each call once. */
import { type Message, messageType, methodTypes } from '../../../transport/etcd-api/schema.js';

export const CHANNEL_OPTIONS = {
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.use_local_subchannel_pool': 1,
};

/** The path and the codecs of a method, as gRPC's client takes them. */
export function methodOf<Response>(service: string, name: string, longs: typeof Number | typeof String = Number) {
  const fullName = `${service === 'Lock' ? 'v3lockpb' : 'etcdserverpb'}.${service}`;
  const types = methodTypes(fullName, name);
  const request = messageType(types.request);
  const response = messageType(types.response);
  const encode = (message: Message): Buffer => Buffer.from(request.encode(message).finish());
  const decode = (bytes: Buffer) => response.toObject(response.decode(bytes), { longs, defaults: true }) as Response;
  return [`/${fullName}/${name}`, encode, decode] as const;
}

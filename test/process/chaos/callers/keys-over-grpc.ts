/** The calls of `keys.ts` at the etcd API. */
import { fromText } from '../../../../common/base/bytes.js';
import type { Message } from '../../../../transport/etcd-api/schema.js';
import type { Input, ModelKv, Output } from '../../../simulation/checks/model.js';
import type { Round } from '../round.js';
import {
  endpointsOf,
  GrpcClient,
  kvOfGrpc,
  rangeOf,
  type RangeResponse,
  type TxnResponse,
  type WithHeader,
} from './grpc.js';

const CALLERS = 3;
const READER_TIMEOUT_MS = 1_000;
/** The target `MOD` of a comparison. */
const MOD_REVISION = 2;

type Call = <Response>(method: string, request: Message) => Promise<Response>;

/** Each call goes to a member or a replica that is drawn anew. */
export async function callKeysOverGrpc({ deployment, record, keyCallers, chance, signal }: Round): Promise<void> {
  const client = new GrpcClient();
  const call: Call = (method, request) => client.call(chance.pick(endpointsOf(deployment)), 'KV', method, request);
  const perform = (input: Input) => performOverGrpc(call, record.keys.prefix, input);
  const names = Array.from({ length: CALLERS }, (_, index) => `grpc.${index}`);
  await Promise.all(names.map((name) => keyCallers.run(name, perform, chance.fork(), signal)));
  client.close();
}

/**
 * One reader stays with each member and replica, and gives a call up soon. So a process that is behind or has been
 * deposed always has a recent read to answer.
 */
export async function readAtEachEndpoint({ deployment, record, keyCallers, signal }: Round): Promise<void> {
  const client = new GrpcClient(READER_TIMEOUT_MS);
  const readAt = (url: string, index: number): Promise<void> => {
    const call: Call = (method, request) => client.call(url, 'KV', method, request);
    return keyCallers.runReader(`reader.${index}`, (input) => performOverGrpc(call, record.keys.prefix, input), signal);
  };
  await Promise.all(endpointsOf(deployment).map(readAt));
  client.close();
}

async function performOverGrpc(call: Call, prefix: string, input: Input): Promise<Output> {
  const keyOf = (key: string) => ({ key: fromText(prefix + key) });
  const putOf = (key: string, value: string) => ({ ...keyOf(key), value: fromText(value) });
  const kvsOf = (response?: RangeResponse): ModelKv[] =>
    (response?.kvs ?? []).map(kvOfGrpc).map((kv) => ({ ...kv, key: kv.key.slice(prefix.length) }));
  const txn = async (request: Message) => {
    const { header, succeeded, responses } = await call<TxnResponse>('Txn', request);
    return { revision: header.revision, succeeded, kvs: responses.flatMap((each) => kvsOf(each.response_range)) };
  };
  switch (input.type) {
    case 'read': {
      const range = input.key === null ? rangeOf(prefix) : keyOf(input.key);
      const response = await call<RangeResponse>('Range', { ...range, serializable: input.serializable });
      return { type: 'kvs', revision: response.header.revision, kvs: kvsOf(response) };
    }
    case 'readBoth': {
      const success = input.keys.map((key) => ({ request_range: { ...keyOf(key), serializable: input.serializable } }));
      const { revision, kvs } = await txn({ success });
      return { type: 'kvs', revision, kvs };
    }
    case 'put': {
      const { header } = await call<WithHeader>('Put', putOf(input.key, input.value));
      return { type: 'done', revision: header.revision };
    }
    case 'putBoth': {
      const { revision } = await txn({ success: input.keys.map((key) => ({ request_put: putOf(key, input.value) })) });
      return { type: 'done', revision };
    }
    case 'delete': {
      const { header, deleted } = await call<WithHeader & { deleted: number }>('DeleteRange', keyOf(input.key));
      return { type: 'deleted', revision: header.revision, count: deleted };
    }
    case 'swap': {
      const compare = [{ ...keyOf(input.key), target: MOD_REVISION, mod_revision: input.expected }];
      const success = [{ request_put: putOf(input.key, input.value) }];
      const failure = [{ request_range: keyOf(input.key) }];
      return { type: 'swapped', ...(await txn({ compare, success, failure })) };
    }
    default:
      throw new Error(`no caller draws "${input.type}"`);
  }
}

/** Calls of the etcd API with a token or a certificate, over gRPC and JSON, and a cluster's first users. */
import assert from 'node:assert/strict';
import { on } from 'node:events';
import { type ChannelCredentials, Client, credentials, Metadata } from '@grpc/grpc-js';
import { prefixEnd } from '../../../common/base/bytes.js';
import { methodsOf } from '../../../transport/etcd-api/schema.js';
import { until } from '../../support/until.js';

/** The fields of etcd's responses that the tests read. */
export interface Response {
  readonly token: string;
  readonly ID: string;
  readonly TTL: string;
  readonly count: string;
  readonly hash: number;
  readonly compact_revision: string;
  readonly key: Buffer;
  readonly watch_id: string;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly cancel_reason: string;
  readonly events: readonly { readonly kv: { readonly value: Buffer } }[];
  readonly kv: { readonly value: Buffer };
  readonly leader: string;
  readonly header: { readonly member_id: string };
}

export const INVALID = '16 UNAUTHENTICATED: etcdserver: invalid auth token';
export const NOBODY = '3 INVALID_ARGUMENT: etcdserver: user name is empty';
export const DENIED = '7 PERMISSION_DENIED: etcdserver: permission denied';

export const passwordOf = (name: string): string => `${name}-secret`;
export const bytes = (text: string): Buffer => Buffer.from(text);
export const below = (prefix: string) => ({ key: bytes(prefix), range_end: Buffer.from(prefixEnd(bytes(prefix))) });

const services = ['KV', 'Watch', 'Lease', 'Cluster', 'Maintenance', 'Auth'].map((name) => `etcdserverpb.${name}`);
const methods = [...services, 'v3lockpb.Lock', 'v3electionpb.Election', 'grpc.health.v1.Health'].flatMap(methodsOf);

function codecOf(name: string) {
  const { path, request, response } = methods.find((each) => each.name === name) ?? assert.fail(name);
  const write = (body: object) => Buffer.from(request.encode(request.fromObject(body)).finish());
  const read = (body: Buffer) =>
    response.toObject(response.decode(body), { longs: String, defaults: true }) as Response;
  return [path, write, read] as const;
}

/** One caller at one endpoint. Each call has a connection of its own. */
export class Caller {
  constructor(
    readonly endpoint: string,
    readonly metadata: Readonly<Record<string, string>> = {},
    readonly tls: ChannelCredentials = credentials.createInsecure(),
  ) {}

  at(endpoint: string): Caller {
    return new Caller(endpoint, this.metadata, this.tls);
  }

  async logIn(name: string, password = passwordOf(name)): Promise<Caller> {
    const { token } = await this.call('Authenticate', { name, password });
    return new Caller(this.endpoint, { token }, this.tls);
  }

  call(method: string, body: object = {}): Promise<Response> {
    const [client, metadata] = this.#connect();
    return new Promise<Response>((resolve, reject) =>
      client.makeUnaryRequest(...codecOf(method), body, metadata, (error, response) =>
        response === undefined ? reject(error ?? new Error('no response')) : resolve(response),
      ),
    ).finally(() => client.close());
  }

  /** `ok`, or the code and text of the error. */
  outcome(method: string, body: object = {}): Promise<string> {
    return this.call(method, body).then(
      () => 'ok',
      (error: Error) => error.message,
    );
  }

  /** Sends the first message of a stream. Where only the server streams, that is all. */
  open(method: string, first: object) {
    const [client, metadata] = this.#connect();
    const stream = client.makeBidiStreamRequest(...codecOf(method), metadata);
    stream.on('error', () => client.close());
    const responses = on(stream, 'data');
    stream.write(first);
    if (method !== 'Watch' && method !== 'LeaseKeepAlive') stream.end();
    return {
      send: (body: object): void => void stream.write(body),
      next: async (): Promise<Response> => ((await responses.next()).value as [Response])[0],
      close: (): void => {
        stream.cancel();
        client.close();
      },
    };
  }

  #connect(): readonly [Client, Metadata] {
    const metadata = new Metadata();
    for (const [name, value] of Object.entries(this.metadata)) metadata.set(name, value);
    const options = {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_http_proxy': 0,
      'grpc.ssl_target_name_override': 'localhost',
    };
    return [new Client(this.endpoint, this.tls, options), metadata];
  }
}

/** A user with a role of the same name, which may read and write below the prefix. An empty prefix gives no role. */
export async function addUser(root: Caller, name: string, prefix: string): Promise<void> {
  await root.call('UserAdd', { name, password: passwordOf(name) });
  if (prefix === '') return;
  await root.call('RoleAdd', { name });
  await root.call('RoleGrantPermission', { name, perm: { permType: 'READWRITE', ...below(prefix) } });
  await root.call('UserGrantRole', { user: name, role: name });
}

/** Adds root and these users, each with its prefix. */
export async function enableAuth(at: string | Caller, users: Readonly<Record<string, string>>): Promise<void> {
  const caller = typeof at === 'string' ? new Caller(at) : at;
  await addUser(caller, 'root', '');
  await caller.call('RoleAdd', { name: 'root' });
  await caller.call('UserGrantRole', { user: 'root', role: 'root' });
  for (const [name, prefix] of Object.entries(users)) await addUser(caller, name, prefix);
  await caller.call('AuthEnable');
}

/** The HTTP status, and the message of an error. */
export async function postJson(endpoint: string, path: string, body: object, token?: string): Promise<string> {
  const headers = { connection: 'close', ...(token !== undefined && { authorization: token }) };
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  const { message = 'ok' } = (await response.json()) as { readonly message?: string };
  return `${response.status} ${message}`;
}

/** The index of the endpoint whose member leads. */
export async function leaderAmong(user: Caller, endpoints: readonly string[]): Promise<number> {
  const found = await until('a member leads', async () => {
    const statuses = await Promise.all(endpoints.map((endpoint) => user.at(endpoint).call('Status')));
    return endpoints[statuses.findIndex(({ leader, header }) => leader === header.member_id)];
  });
  return endpoints.indexOf(found);
}

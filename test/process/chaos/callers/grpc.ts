/** A client of the etcd API that repeats nothing by itself, so that each recorded call was sent once. */
import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { fromText, prefixEnd } from '../../../../common/base/bytes.js';
import type { Message } from '../../../../transport/etcd-api/schema.js';
import type { ModelKv } from '../../../simulation/checks/model.js';
import { CHANNEL_OPTIONS, methodOf } from '../../support/grpc.js';
import { type Deployment, PASSWORD } from '../deployment.js';
import { modelKv } from '../ledger.js';

export interface GrpcKv {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly create_revision: number;
  readonly mod_revision: number;
  readonly version: number;
}

export interface WithHeader {
  readonly header: { readonly revision: number };
}

export interface RangeResponse extends WithHeader {
  readonly kvs: readonly GrpcKv[];
}

export interface TxnResponse extends WithHeader {
  readonly succeeded: boolean;
  readonly responses: readonly { readonly response_range?: RangeResponse }[];
}

export const kvOfGrpc = ({ create_revision, mod_revision, ...kv }: GrpcKv): ModelKv =>
  modelKv({ ...kv, createRevision: create_revision, modRevision: mod_revision });

export const rangeOf = (prefix: string) => ({ key: fromText(prefix), range_end: prefixEnd(fromText(prefix)) });

export const endpointsOf = (deployment: Deployment): readonly string[] => [
  ...deployment.members.map((name) => deployment.urlOf(name)),
  ...deployment.sites.map(({ replica }) => replica.url),
];

export const isGrpcError = (error: unknown): boolean => (error as Partial<ServiceError>).metadata instanceof Metadata;

/** It calls as the user `app`, at whichever member or replica it is given. */
export class GrpcClient {
  readonly #channels = new Map<string, Client>();
  #token: string | undefined;

  constructor(private readonly timeout_ms = 5_000) {}

  async call<Response>(url: string, service: string, name: string, request: Message): Promise<Response> {
    const metadata = await this.#logIn(url);
    try {
      return await this.#send<Response>(url, service, name, request, metadata);
    } catch (error) {
      if ((error as ServiceError).code === status.UNAUTHENTICATED) this.#token = undefined;
      throw error;
    }
  }

  async watch<Response>(url: string): Promise<ClientDuplexStream<Message, Response>> {
    const metadata = await this.#logIn(url);
    return this.#channel(url).makeBidiStreamRequest(...methodOf<Response>('Watch', 'Watch'), metadata);
  }

  close(): void {
    for (const channel of this.#channels.values()) channel.close();
  }

  async #logIn(url: string): Promise<Metadata> {
    const metadata = new Metadata();
    const login = { name: 'app', password: PASSWORD };
    this.#token ??= (await this.#send<{ token: string }>(url, 'Auth', 'Authenticate', login, new Metadata())).token;
    metadata.set('token', this.#token);
    return metadata;
  }

  #send<Response>(url: string, service: string, name: string, request: Message, metadata: Metadata) {
    const options = { deadline: Date.now() + this.timeout_ms };
    const method = methodOf<Response>(service, name);
    return new Promise<Response>((resolve, reject) => {
      this.#channel(url).makeUnaryRequest(...method, request, metadata, options, (error, response) => {
        if (error === null) resolve(response as Response);
        else reject(error);
      });
    });
  }

  #channel(url: string): Client {
    const channel =
      this.#channels.get(url) ?? new Client(new URL(url).host, credentials.createInsecure(), CHANNEL_OPTIONS);
    this.#channels.set(url, channel);
    return channel;
  }
}

/** JSON over HTTPS with a client certificate or a token, for the API server and the store. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface Credentials {
  readonly ca: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly token?: string;
}

const answer_max_ms = 60_000;

export class Endpoint {
  private readonly agent: Agent;
  private readonly headers: Readonly<Record<string, string>>;

  constructor(
    readonly url: string,
    { token, ...tls }: Credentials,
    connections_max = Infinity,
  ) {
    this.agent = new Agent({ ...tls, keepAlive: true, maxSockets: connections_max });
    this.headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  }

  async call<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse(await text(await this.open(method, path, body))) as T;
  }

  async read(path: string): Promise<string> {
    return text(await this.open('GET', path));
  }

  async *lines<T>(path: string): AsyncGenerator<T> {
    for await (const line of createInterface({ input: await this.open('GET', path) })) yield JSON.parse(line) as T;
  }

  private async open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { ...this.headers, 'content-type': type };
    const sent = request(this.url + path, { method, headers, agent: this.agent }).end(body && JSON.stringify(body));
    const timer = setTimeout(() => sent.destroy(new Error(`${method} ${path}: no answer`)), answer_max_ms);
    const [response] = (await once(sent, 'response').finally(() => clearTimeout(timer))) as [IncomingMessage];
    // Later errors reach the reader of the response.
    sent.on('error', () => undefined);
    if ((response.statusCode ?? 0) < 300) return response;
    throw new Error(`${method} ${path}: ${response.statusCode} ${(await text(response)).slice(0, 300)}`);
  }
}

/** The part of Node.js's requests and responses that HTTP routes may use, so that they also work over HTTP/2. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import type { Http2Stream } from '../../http2/types.js';
import type { Connection } from '../connections.js';

export interface HttpRequest extends Readable {
  url?: string | undefined;
  readonly method?: string | undefined;
  readonly socket: Socket;
  readonly headers: IncomingHttpHeaders;
  /** Over HTTP/2, where the work and memory of a request count towards the limits of its connection. */
  readonly http2?: Pick<Http2Stream, 'hold' | 'retain' | 'release'>;
}

export interface HttpResponse extends Writable {
  readonly headersSent: boolean;
  /** Over HTTP/1.1: Node.js frames what is written as chunks. `writeHead` sets it. */
  chunkedEncoding?: boolean;
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers?: Readonly<Record<string, string | number>>): this;
}

export type HttpListener = (request: HttpRequest, response: HttpResponse) => void;

export type HttpRoutes = (request: HttpRequest, response: HttpResponse, connection: Connection) => void;

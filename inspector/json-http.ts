/** The JSON requests and responses between the inspector's page and its server. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { DrillAnswer, PutAnswer } from './feed.js';
import type { KeyAnswer } from './keys/protocol.js';

export type JsonBody = Readonly<Record<string, unknown>>;

export function respond(
  response: ServerResponse,
  status: number,
  body: DrillAnswer | PutAnswer | KeyAnswer<unknown>,
): void {
  response.writeHead(status, {
    'content-type': 'application/json',
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  });
  response.end(JSON.stringify(body));
}

/** Checks a custom header, which a form on another site cannot set. */
export const isFromOwnPage = ({ method, headers }: IncomingMessage): boolean =>
  method === 'POST' && headers['x-quorate-inspect'] === '1';

export async function readJson(request: IncomingMessage, bytes_max: number): Promise<JsonBody> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request) {
    parts.push(part as Buffer);
    bytes += (part as Buffer).length;
    if (bytes > bytes_max) throw new Error(`request body too large (limit ${bytes_max} bytes)`);
  }
  try {
    const value: unknown = JSON.parse(Buffer.concat(parts).toString());
    return typeof value === 'object' && value !== null ? (value as JsonBody) : {};
  } catch {
    return {};
  }
}

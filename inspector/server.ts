/**
 * The inspector's web server: the page, the feed as Server-Sent Events, and the user's commands. It answers only to its
 * own host name, so that other sites cannot reach it through a browser.
 */
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { extname, join, normalize } from 'node:path';
import { DRILLS, type Drill } from '../common/api/inspection.js';
import { errorText } from '../server/errors/error-text.js';
import { closeServer, isOwnHost, listenAt } from '../server/listening/listen.js';
import type { FeedMessage } from './feed.js';
import { isFromOwnPage, readJson, respond } from './json-http.js';
import { type KeyAccess, lacksToken, OPEN_THE_LINK } from './keys/access.js';
import type { KeyRoutes } from './keys/routes.js';
import { isUnanswered } from './orders.js';
import type { Relay } from './relay.js';

export interface PageServer {
  /** Starts answering; earlier requests wait until then. */
  open(relay: Relay): void;
  /** Sends the message to every open page. */
  broadcast(message: FeedMessage): void;
  readonly url: string;
  close(): Promise<void>;
}

export interface PageServerOptions {
  readonly host: string;
  readonly port: number;
  /** The directory of the built page. */
  readonly directory: string;
  /** Other sites that the page may embed, such as the Stately inspector. */
  readonly framed: readonly string[];
  readonly access: KeyAccess;
  readonly keys: KeyRoutes;
}

/** A page with more unsent data than this skips frames, and is sent their count. */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;
const BODY_BYTES_MAX = 4096;

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.md': 'text/plain; charset=utf-8',
  '.json': 'application/json',
};

interface Page {
  readonly response: ServerResponse;
  skipped: number;
}

export async function servePage(options: PageServerOptions): Promise<PageServer> {
  const pages = new Set<Page>();
  const { promise: opened, resolve: open } = Promise.withResolvers<Relay>();
  const server = createServer((request, response) => {
    void answer(request, response).catch((error: unknown) => {
      if (!response.headersSent) respond(response, 500, { ok: false, error: errorText(error) });
      else response.destroy();
    });
  });
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (!isOwnHost(request, options.host))
      return respond(response, 403, { ok: false, error: 'Host header not allowed' });
    const path = (request.url ?? '/').split('?')[0] ?? '/';
    const isFile = request.method === 'GET' && (path === '/' || extname(path) in types);
    if (isFile) return sendFile(options, path, response);
    // [safety] All else would act as the inspector's user.
    if (options.access.hasUser && lacksToken(options.access, request))
      return respond(response, 403, { ok: false, error: OPEN_THE_LINK });
    if (path === '/drill') return requestDrill(await opened, request, response);
    if (path === '/put') return requestPut(await opened, request, response);
    if (path.startsWith('/keys/')) return options.keys(path.slice('/keys/'.length), request, response);
    if (request.method !== 'GET') return respond(response, 405, { ok: false, error: 'method not allowed: use GET' });
    if (path === '/feed') return openFeed(await opened, pages, response);
    return respond(response, 404, { ok: false, error: 'not found' });
  };
  await listenAt(server, options, `--port: ${options.port} on ${options.host}`);
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : options.port;
  return {
    open,
    url: `http://${options.host.includes(':') ? `[${options.host}]` : options.host}:${port}`,
    broadcast: (message) => {
      const line = lineOf(message);
      for (const page of pages) sendToPage(page, message.kind, line);
    },
    close: () => {
      for (const { response } of pages) response.end();
      return closeServer(server);
    },
  };
}

/* ---- the feed -------------------------------------------------------------------------------------------------- */

function openFeed(relay: Relay, pages: Set<Page>, response: ServerResponse): void {
  // Without the last header, nginx holds the messages back until its buffer is full.
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
  });
  const page: Page = { response, skipped: 0 };
  pages.add(page);
  if (pages.size === 1) relay.watched(true);
  response.on('close', () => {
    pages.delete(page);
    if (pages.size === 0) relay.watched(false);
  });
  for (const message of relay.known()) sendToPage(page, message.kind, lineOf(message));
}

const lineOf = (message: FeedMessage): string => `data: ${JSON.stringify(message)}\n\n`;

function sendToPage(page: Page, kind: FeedMessage['kind'], line: string): void {
  const { response } = page;
  if (kind === 'frame' && response.writableLength > WAITING_BYTES_MAX) {
    page.skipped += 1;
    return;
  }
  if (page.skipped > 0) response.write(lineOf({ kind: 'skipped', frames: page.skipped }));
  page.skipped = 0;
  response.write(line);
}

/* ---- orders ---------------------------------------------------------------------------------------------------- */

async function requestPut(relay: Relay, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (!isFromOwnPage(request)) {
    return respond(response, 403, {
      ok: false,
      error: 'forbidden: a put must be a POST from the inspector’s own page',
    });
  }
  respond(response, 200, await relay.put());
}

async function requestDrill(relay: Relay, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (!isFromOwnPage(request)) {
    return respond(response, 403, {
      ok: false,
      error: 'forbidden: a drill must be a POST from the inspector’s own page',
    });
  }
  const { member, drill, for_ms } = await readJson(request, BODY_BYTES_MAX);
  if (typeof member !== 'string' || !isDrill(drill)) {
    const error = `"member" must be a name, and "drill" must be one of ${DRILLS.join(', ')}`;
    return respond(response, 400, { ok: false, error });
  }
  try {
    const said = await relay.drill(member, drill, typeof for_ms === 'number' ? for_ms : 0);
    respond(response, 200, { ok: true, said });
  } catch (error) {
    respond(response, 200, { ok: false, error: errorText(error), isUnknown: isUnanswered(error) });
  }
}

const isDrill = (name: unknown): name is Drill => DRILLS.some((drill) => drill === name);

/* ---- files ----------------------------------------------------------------------------------------------------- */

async function sendFile(
  { directory, framed }: PageServerOptions,
  path: string,
  response: ServerResponse,
): Promise<void> {
  const name = normalize(path === '/' ? '/index.html' : decodeURIComponent(path));
  const type = types[extname(name)];
  const file = type === undefined ? undefined : await readFile(join(directory, name)).catch(() => undefined);
  if (type === undefined || file === undefined) return respond(response, 404, { ok: false, error: 'not found' });
  response.writeHead(200, {
    'content-type': type,
    'cache-control': 'no-cache',
    'x-content-type-options': 'nosniff',
    'content-security-policy':
      "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; object-src 'none'; " +
      `base-uri 'none'; form-action 'none'; frame-ancestors 'none'; frame-src ${framed.join(' ') || "'none'"}`,
  });
  response.end(file);
}

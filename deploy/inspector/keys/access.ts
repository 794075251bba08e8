/**
 * Decides who may read and change keys. Without `--keys`, reading takes a token even on loopback: a proxy or tunnel in
 * front of the inspector cannot be told from a local browser, and its users were never meant to see values.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { dirname, join } from 'node:path';
import { toHex } from '../../../machines/common/base/bytes.js';
import { realRandom } from '../../clock.js';
import type { Environment } from '../../ctl/globals.js';
import { configDirectory } from '../../ctl/support/context-files.js';
import { isFromOwnPage } from '../json-http.js';

export const KEY_MODES = ['off', 'read', 'edit'] as const;

export interface KeyAccess {
  readonly mode: (typeof KEY_MODES)[number];
  /** What a request must present, if anything. */
  readonly token?: string;
  /** The inspector has a `--user`, so no flag waives the token. */
  readonly hasUser?: boolean;
}

interface Given {
  /** `--keys`. */
  readonly mode: KeyAccess['mode'] | undefined;
  readonly onLoopback: boolean;
  readonly hasUser: boolean;
}

/** [safety] A user's rights are lent only to a browser that has the token, whatever `--keys` says. */
export function keyAccess({ mode, onLoopback, hasUser }: Given, environment: Environment): KeyAccess {
  const chosen = mode ?? (onLoopback ? 'read' : 'off');
  const needsToken = chosen !== 'off' && (mode === undefined || hasUser);
  return needsToken ? { mode: chosen, token: lastingToken(configDirectory(environment)), hasUser } : { mode: chosen };
}

/** Kept in a file if possible, so that open pages and bookmarks outlast a restart. */
function lastingToken(directory: string | undefined): string {
  const fresh = toHex(realRandom.bytes(16));
  if (directory === undefined) return fresh;
  const file = join(directory, 'quorate', 'inspector-token');
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, `${fresh}\n`, { flag: 'wx', mode: 0o600 });
    return fresh;
  } catch {
    return savedToken(file) ?? fresh;
  }
}

function savedToken(file: string): string | undefined {
  try {
    return /^[\da-f]{32}$/.exec(readFileSync(file, 'utf8').trim())?.[0];
  } catch {
    return undefined;
  }
}

/** Why a request is refused, or undefined if it is allowed. */
export function refusalOf(
  { mode, token, hasUser }: KeyAccess,
  request: IncomingMessage,
  writes: boolean,
): string | undefined {
  if (!isFromOwnPage(request) || !isSameOrigin(request)) return 'Keys are served by POST to the inspector’s own page.';
  if (mode === 'off') {
    return 'This inspector shows no keys. Start it with --keys to show them to everybody who can reach this page.';
  }
  if (token !== undefined && !timingSafeEqual(digest(token), digest(String(request.headers['x-quorate-token'])))) {
    const open = 'Open the “browse its keys” link that quorate inspect printed, once in this browser.';
    return hasUser ? open : `${open} Or start it with --keys to show them to everybody who can reach this page.`;
  }
  return writes && mode !== 'edit' ? 'This inspector only reads keys. Start it with --keys edit.' : undefined;
}

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

/** Browsers send `Sec-Fetch-Site` only to HTTPS and loopback. Other programs send neither header. */
function isSameOrigin({ headers }: IncomingMessage): boolean {
  const { origin, host, 'sec-fetch-site': site, 'x-forwarded-host': forwarded } = headers;
  if (site !== undefined) return site === 'same-origin';
  return origin === undefined || (URL.canParse(origin) && [host, forwarded].includes(new URL(origin).host));
}

/**
 * Decides who may read and change keys. Without `--keys`, reading takes a token even on loopback: a proxy or tunnel in
 * front of the inspector cannot be told from a local browser, and its users were never meant to see values.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { realRandom } from '../../server/system/clock.js';
import type { Environment } from '../../server/config/client-settings.js';
import { configDirectory } from '../../server/config/client-settings.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { isFromOwnPage } from '../json-http.js';

export const KEY_MODES = ['off', 'read', 'edit'] as const;

export interface KeyAccess {
  readonly mode: (typeof KEY_MODES)[number];
  /** The token that a request must present, if one is required. */
  readonly token?: string;
  /** The inspector has a `--user`, so everything but the page's own files needs the token. */
  readonly hasUser?: boolean;
}

interface Given {
  /** `--keys`. */
  readonly mode: KeyAccess['mode'] | undefined;
  readonly onLoopback: boolean;
  readonly hasUser: boolean;
  /** The cluster and the credentials: all that decides which keys the inspector can reach. */
  readonly identity: object;
}

/**
 * [safety] Only a browser with the token may use the permissions of `--user`, whatever `--keys` says. The token is not
 * valid for an inspector with other permissions, and is derived from a secret that has never been in a link.
 */
export async function keyAccess(given: Given, environment: Environment): Promise<KeyAccess> {
  const { onLoopback, hasUser, identity } = given;
  const mode = given.mode ?? (onLoopback ? 'read' : 'off');
  if (!hasUser && (mode === 'off' || given.mode !== undefined)) return { mode };
  const directory = configDirectory(environment);
  const salt = await lastingSecret(directory, 'inspector-token');
  // This file is part of the hash, so deleting it invalidates all links.
  const token = createHmac('sha256', await lastingSecret(directory, 'inspector-secret'))
    .update(JSON.stringify([salt, mode, identity]))
    .digest('hex')
    .slice(0, 32);
  return { mode, token, hasUser };
}

/** The secret is saved in a file if possible, so that open pages and bookmarks survive a restart. */
async function lastingSecret(directory: string | undefined, name: string): Promise<string> {
  const fresh = realRandom.bytes(16).toHex();
  if (directory === undefined) return fresh;
  const file = join(directory, 'quorate', name);
  if (savedSecret(file) === undefined) await replaceFileAt(file, `${fresh}\n`, true).catch(() => undefined);
  // Another inspector may have written it too.
  return savedSecret(file) ?? fresh;
}

function savedSecret(file: string): string | undefined {
  try {
    return /^[\da-f]{32}$/.exec(readFileSync(file, 'utf8').trim())?.[0];
  } catch {
    return undefined;
  }
}

/** Why a request is refused, or undefined if it is allowed. */
export function refusalOf(access: KeyAccess, request: IncomingMessage, writes: boolean): string | undefined {
  const { mode } = access;
  if (!isFromOwnPage(request) || !isSameOrigin(request))
    return 'Forbidden: key requests must be POSTs from the inspector’s own page.';
  if (mode === 'off') {
    return 'Key browsing is off. Restart quorate inspect with --keys to show keys to anyone who can reach this page.';
  }
  if (lacksToken(access, request))
    return `${OPEN_THE_LINK} Or restart quorate inspect with --keys to show keys to anyone who can reach this page.`;
  return writes && mode !== 'edit'
    ? 'Keys are read-only. Restart quorate inspect with --keys edit to change them.'
    : undefined;
}

export const OPEN_THE_LINK = 'Open the link that quorate inspect printed. It contains the access token.';

export const lacksToken = ({ token }: KeyAccess, { headers }: IncomingMessage): boolean =>
  token !== undefined && !timingSafeEqual(digest(token), digest(String(headers['x-quorate-token'])));

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

/** Browsers send `Sec-Fetch-Site` only to HTTPS and loopback. Other programs send neither header. */
function isSameOrigin({ headers }: IncomingMessage): boolean {
  const { origin, host, 'sec-fetch-site': site, 'x-forwarded-host': forwarded } = headers;
  if (site !== undefined) return site === 'same-origin';
  return origin === undefined || (URL.canParse(origin) && [host, forwarded].includes(new URL(origin).host));
}

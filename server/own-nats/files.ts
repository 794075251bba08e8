/** The files of a node's own NATS server, in `DATA/nats/`. They hold secrets, so only their owner may read them. */
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unlessUnreadable } from '../../store/engine/unreadable.js';
import { temporaryName } from '../../store/engine/replace-file.js';

export function filesIn(dataDirectory: string) {
  const directory = join(dataDirectory, 'nats');
  const file = (name: string): string => join(directory, name);
  return {
    directory,
    config: file('server.conf'),
    pid: file('server.pid'),
    routes: file('routes.json'),
    client: file('client.json'),
    direct: file('direct.json'),
    /** Only with `--auto-peer-key`. */
    peerKey: file('peer.key'),
    tls: { ca_file: file('ca.pem'), cert_file: file('cert.pem'), key_file: file('key.pem') },
  };
}
export type OwnNatsFiles = ReturnType<typeof filesIn>;

/** `client.json`: how a program on this machine gets in. */
export interface ClientAccess {
  readonly url: string;
  readonly cluster_name: string;
  readonly user: string;
  readonly password: string;
  readonly inbox_prefix: string;
  /** The password of the user `replica`. */
  readonly replica_password: string;
  /** The URL of the server itself, which accepts only the password in `direct.json`. */
  readonly direct_url: string;
}

/** For a file that each start rewrites. A power cut may leave it empty. Files that must last use `replaceFile`. */
export function writeTransient(path: string, text: string): void {
  const next = temporaryName(path);
  rmSync(next, { force: true });
  writeFileSync(next, text, { mode: 0o600 });
  renameSync(next, path);
}

/** Undefined if it cannot be read. */
export function readDirectPassword(files: OwnNatsFiles): string | undefined {
  const { password } = Object(readJson(files.direct)) as { readonly password?: unknown };
  return typeof password === 'string' && /^[\da-f]{64}$/.test(password) ? password : undefined;
}

/** Undefined if the file is missing or damaged. Throws if the disk fails, so that the file is not then overwritten. */
export const readStoredJson = (path: string): unknown =>
  unlessUnreadable((): unknown => JSON.parse(readFileSync(path, 'utf8')));

/** Undefined if the file cannot be read, for whatever reason. */
export function readJson(path: string): unknown {
  try {
    return readStoredJson(path);
  } catch {
    return undefined;
  }
}

/** The files of a node's own NATS server, in `DATA/nats/`. They hold secrets, so only their owner may read them. */
import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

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
  /** The password of the user `replica`. Earlier versions have none. */
  readonly replica_password?: string;
  /** The server itself, which takes only the password in `direct.json`. Earlier versions have none. */
  readonly direct_url?: string;
}

/** Replaces the file in one step. `durable`: it also survives a power loss. */
export function writePrivate(path: string, text: string, durable = false): void {
  writeFileSync(`${path}.new`, text, { mode: 0o600, flush: durable });
  renameSync(`${path}.new`, path);
  if (!durable) return;
  const directory = openSync(dirname(path), 'r');
  fsyncSync(directory);
  closeSync(directory);
}

/** Undefined if it cannot be read. */
export function readDirectPassword(files: OwnNatsFiles): string | undefined {
  const { password } = Object(readJson(files.direct)) as { readonly password?: unknown };
  return typeof password === 'string' && /^[\da-f]{64}$/.test(password) ? password : undefined;
}

/** Undefined if the file is missing or damaged. */
export function readJson(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

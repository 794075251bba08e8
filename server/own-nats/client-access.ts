/** Reads the address and credentials of a node's embedded NATS server from its data directory. */
import { readFileSync } from 'node:fs';
import { errorText } from '../errors/error-text.js';
import { type ClientAccess, filesIn, readDirectPassword } from './files.js';
import type { Settings } from '../config/client-settings.js';

/** Makes the error with which the calling program refuses a flag. */
type Refusal = (message: string) => Error;

/**
 * The client settings for the NATS server of the node in `directory`. Unless other connection settings are `given`,
 * they also name the server's direct port, which answers while its node is frozen.
 */
export function readOwnServer(directory: string, given: Settings, refusal: Refusal): Settings {
  const { url, cluster_name, user, password, inbox_prefix, direct_url } = accessIn(directory, refusal);
  const isDirect = !given.has('servers') && !given.has('nats-password');
  const direct = isDirect ? readDirectPassword(filesIn(directory)) : undefined;
  return new Map([
    ['servers', direct === undefined ? url : `${url},${direct_url}`],
    ['cluster-name', cluster_name],
    ['nats-user', user],
    ['nats-password', direct ?? password],
    ['inbox-prefix', inbox_prefix],
  ]);
}

function accessIn(directory: string, refusal: Refusal): ClientAccess {
  const file = filesIn(directory).client;
  try {
    const access = JSON.parse(readFileSync(file, 'utf8')) as ClientAccess;
    if (typeof access.url === 'string' && typeof access.password === 'string') return access;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EACCES') throw refusal(`--data-dir: cannot read ${file}: run this as the node's user`);
    if (code !== undefined) {
      throw refusal(
        `--data-dir: ${errorText(error)}. Expected the directory of a node with --listen-peer-urls; otherwise ` +
          `use --servers`,
      );
    }
  }
  throw refusal(`--data-dir: ${file} is damaged: restart the node to recreate it`);
}

/** Reads a server's NATS credentials again, so that they can change while it runs. */
import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../actors/shared/ports.js';
import { type ConnectionOptions, type Credentials, credentialsIn } from '../../transport/nats/credentials.js';
import { isContent } from '../../transport/nats/given-content.js';
import { ConfigError } from '../config/config.js';
import { errorText } from '../process/error-text.js';
import { type AccessValues, natsAccess } from './nats-options.js';

type Values = AccessValues & { readonly servers: readonly string[]; readonly 'config-file': string | undefined };

/**
 * Like `natsAccess`. Before each login, and at SIGHUP, it takes the credentials from `readValues`, which reads the
 * configuration file. All other settings stay as they are in `values`.
 */
export function followedNatsAccess(values: Values, readValues: () => Values, logger: Logger): ConnectionOptions {
  const access = natsAccess(values, values.servers);
  const files = [values['config-file'], values['nats-nkey']].filter((file) => file !== undefined);
  // A pipe, as of `<(command)`, can be read only once.
  if (files.length === 0 || files.some((file) => !isContent(file) && !statSync(file).isFile())) return access;
  let current = credentialsIn(access);
  let problem = '';
  const currentCredentials = (): Credentials => {
    try {
      const read = credentialsFrom(readValues(), current);
      if (!isDeepStrictEqual(read, current)) logger.info('NATS credentials reloaded', { user: read.user });
      current = read;
      problem = '';
    } catch (error) {
      const reason = errorText(error);
      if (reason !== problem) logger.warn('cannot reload the NATS credentials; keeping the previous ones', { reason });
      problem = reason;
    }
    return current;
  };
  process.on('SIGHUP', currentCredentials);
  return { ...access, currentCredentials };
}

function credentialsFrom(values: Values, previous: Credentials): Credentials {
  // The TLS files may be in the middle of being replaced.
  const withoutTls = { ...values, cacert: undefined, cert: undefined, key: undefined };
  const credentials = credentialsIn(natsAccess(withoutTls, values.servers));
  if (isEmpty(credentials) && !isEmpty(previous)) throw new ConfigError('the configuration no longer has any');
  return credentials;
}

const isEmpty = (credentials: Credentials): boolean => Object.values(credentials).every((each) => each === undefined);

/** Puts the limits on TLS versions and cipher suites into the words of the NATS server, as far as it has any. */
import type { Logger } from '../../actors/shared/ports.js';
import { ConfigError } from '../config/config.js';
import type { OwnNatsPlan } from '../options/own-nats-options.js';

/** The suites that every version of NATS takes. Members use TLS 1.3, so they never miss the others. */
const OF_NATS = /^TLS_ECDHE_.*(GCM_SHA\d+|POLY1305_SHA256|CBC_SHA)$/;

/** The entries for the server's `tls` blocks. Throws a ConfigError if peers were given TLS that it cannot keep to. */
export function tlsLimits(
  { protocol, requiresPeerTls }: Pick<OwnNatsPlan, 'protocol' | 'requiresPeerTls'>,
  version: string,
  logger: Pick<Logger, 'warn'>,
): readonly string[] {
  const isBefore = (other: string): boolean => version.localeCompare(other, 'en', { numeric: true }) < 0;
  const cannot = (setting: string, because: string, advice: string): void => {
    if (requiresPeerTls) throw new ConfigError(`${setting} cannot be enforced for peers, as ${because}: ${advice}`);
    logger.warn('a TLS setting is not enforced for the http:// peer URL', { setting, because });
  };
  if (!protocol.hasTls13) cannot('--tls-max-version TLS1.2', 'the NATS server always accepts TLS 1.3', 'remove it');
  const suites = protocol.suites
    ?.filter((name) => OF_NATS.test(name))
    .map((name) => (isBefore('2.12') ? name.replace('POLY1305_SHA256', 'POLY1305') : name));
  if (suites === undefined) return [];
  if (suites.length > 0) return [`cipher_suites: ${JSON.stringify(suites)}`];
  if (!isBefore('2.11')) return ['min_version: "1.3"'];
  const setting = '--tls-min-version TLS1.3, or --cipher-suites without an ECDHE suite,';
  cannot(setting, `NATS ${version} is too old to turn TLS 1.2 off`, 'install NATS 2.11 or later');
  return [];
}

/**
 * Logs changes of permissions and, throttled, denials. [safety] It names only users that exist, because people type
 * passwords where a name belongs.
 */
import type { CommandBody } from '../../../common/operations/commands.js';
import { isAboutRights, type QuorateError } from '../../../common/api/errors.js';
import type { Principal } from '../../../common/api/principal.js';
import { shownBytes } from '../../../common/text/escaping.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';
import { createLogThrottle } from '../../shared/logging/log-throttle.js';

const LOGGED_KEY_LENGTH_MAX = 256;

export interface AuthLog {
  /** Does nothing unless the error is about permissions or a login. */
  denied(pending: Pick<PendingRequest, 'principal' | 'request'>, error: QuorateError): void;
  changed(principal: Principal, command: CommandBody): void;
  tick(): void;
}

export function openAuthLog({ kv, clock, logger }: Pick<NodePorts, 'kv' | 'clock' | 'logger'>): AuthLog {
  const denials = createLogThrottle<object>(clock, (fields, times) =>
    logger.warn('request denied', { ...fields, times }),
  );
  const nameOf = (principal: Principal): string | undefined => (principal.type === 'user' ? principal.name : undefined);
  return {
    denied: ({ principal, request }, error) => {
      if (!isAboutRights(error)) return;
      const name = request.op === 'auth.authenticate' ? request.body.name : nameOf(principal);
      const user = name !== undefined && kv.auth.users.has(name) ? name : undefined;
      denials.note(`${request.op} ${user ?? ''}`, { op: request.op, user, reason: error.message });
    },
    changed: (principal, { type, ...given }) => {
      logger.info('auth configuration changed', { change: type, by: nameOf(principal), ...loggedFields(given) });
    },
    tick: () => denials.tick(),
  };
}

/** A command's fields, without the hash of a password. */
function loggedFields(command: object): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(command) as [string, unknown][]) {
    if (name === 'hash') continue;
    fields[name === 'name' ? 'target' : name] =
      value instanceof Uint8Array ? shownBytes(value, LOGGED_KEY_LENGTH_MAX) : value;
  }
  return fields;
}

/**
 * Logs changes of rights and, throttled, refusals. [safety] It names only users that exist, because people type
 * passwords where a name belongs.
 */
import type { CommandBody } from '../../common/operations/commands.js';
import { isAboutRights, type QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import { toText } from '../../common/base/bytes.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { NodePorts } from '../shared/ports.js';
import { createLogThrottle } from '../shared/logging/log-throttle.js';

export interface AuthLog {
  /** Does nothing unless the error is about rights. */
  refused(pending: Pick<PendingRequest, 'principal' | 'request'>, error: QuorateError): void;
  changed(principal: Principal, command: CommandBody): void;
  tick(): void;
}

export function openAuthLog({ kv, clock, logger }: Pick<NodePorts, 'kv' | 'clock' | 'logger'>): AuthLog {
  const refusals = createLogThrottle<object>(clock, (fields, times) =>
    logger.warn('request denied', { ...fields, times }),
  );
  const nameOf = (principal: Principal): string | undefined => (principal.type === 'user' ? principal.name : undefined);
  return {
    refused: ({ principal, request }, error) => {
      if (!isAboutRights(error)) return;
      const name = request.op === 'auth.authenticate' ? request.body.name : nameOf(principal);
      const user = name !== undefined && kv.auth.users.has(name) ? name : undefined;
      refusals.note(`${request.op} ${user ?? ''}`, { op: request.op, user, reason: error.message });
    },
    changed: (principal, { type, ...given }) => {
      const fields = Object.entries<unknown>(given)
        .filter(([name]) => name !== 'hash')
        .map(([name, value]) => [
          name === 'name' ? 'target' : name,
          value instanceof Uint8Array ? shown(value) : value,
        ]);
      logger.info('auth configuration changed', {
        change: type,
        by: nameOf(principal),
        ...(Object.fromEntries(fields) as object),
      });
    },
    tick: () => refusals.tick(),
  };
}

const shown = (key: Uint8Array): string => (key.length <= 256 ? toText(key) : undefined) ?? `${key.length} bytes`;

/**
 * [safety] Keeps a listener closed while the cluster has auth disabled, if other machines reach it without a client
 * certificate. Enabling auth is refused there too, because whoever came first would become root.
 */
import { isError, QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { limits } from '../../../common/limits.js';
import type { ServiceContextOptions } from '../service-context.js';
import { type Caller, type Service, type StreamMethod, type UnaryMethod, wrapMethods } from '../service-types.js';
import { startLater } from '../start-later.js';
import { asQuorateError } from '../status-codes.js';

const CLOSED =
  'quorate: authentication is disabled, so this URL serves nobody. Enable it with quoratectl or through a loopback ' +
  'URL, or require client certificates with --trusted-ca-file. To serve everybody, start the server with ' +
  '--insecure-listen';

/** For this long, calls with a token rely on the last check. */
const VALID_MS = 500;

/** Null: the call may go on at once. Otherwise it may once the promise resolves. */
type Check = (caller: Caller) => Promise<void> | null;

function usersCheck({ cluster, member, clock }: Pick<ServiceContextOptions, 'cluster' | 'member' | 'clock'>): Check {
  let isEnabled = false;
  let checked_ms = -Infinity;
  let running: Promise<void> | null = null;
  const list = (linearizable: boolean) =>
    cluster.request(
      { op: 'cluster.list', body: { linearizable } },
      {
        principal: ANONYMOUS,
        member: member ?? undefined,
        timeout_ms: isEnabled ? VALID_MS : limits.request_timeout_ms,
      },
    );
  const ask = async (): Promise<void> => {
    try {
      await list(false);
      isEnabled = false;
      // The member that has answered may lag behind `auth enable`.
      await list(true);
    } catch (error) {
      // While no member answers, the last verdict stays in effect.
      if (!isEnabled && !isError(error, 'UserEmpty')) throw error;
      isEnabled = true;
      checked_ms = clock.now_ms();
      return;
    }
    throw new QuorateError('FailedPrecondition', CLOSED);
  };
  return ({ connection, principal }) => {
    if (!connection.needsUsers) return null;
    if (isEnabled && principal.type === 'token' && clock.now_ms() - checked_ms < VALID_MS) return null;
    running ??= ask().finally(() => (running = null));
    return running;
  };
}

/** Returns the function that guards a service. A member's status and the health service stay open, for probes. */
export function guardUsers(context: Parameters<typeof usersCheck>[0]): (service: Service) => Service {
  const check = usersCheck(context);
  const guardedCall = (method: UnaryMethod, name: string): UnaryMethod =>
    name === 'Status'
      ? method
      : (request, caller) => check(caller)?.then(() => method(request, caller)) ?? method(request, caller);
  /** Checks each message, because a stream may have been opened before `auth disable`. */
  const guardedStream =
    (method: StreamMethod): StreamMethod =>
    (streaming) => {
      const listener = method(streaming);
      if (!streaming.connection.needsUsers) return listener;
      let current = listener;
      const holdUntil = (checked: Promise<void>): void => {
        const later = startLater(streaming, listener);
        current = later.listener;
        const start = (): void => {
          current = listener;
          later.start();
        };
        checked.then(start, (error: unknown) => streaming.end(asQuorateError(error)));
      };
      return {
        received: (message) => {
          const checked = current === listener ? check(streaming) : null;
          if (checked !== null) holdUntil(checked);
          current.received(message);
        },
        drained: () => current.drained(),
        finished: () => current.finished(),
        closed: () => current.closed(),
      };
    };
  return (service) => (service.name.startsWith('grpc.') ? service : wrapMethods(service, guardedCall, guardedStream));
}

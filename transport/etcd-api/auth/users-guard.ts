/**
 * [safety] Keeps a listener closed while the cluster has auth disabled, if other machines reach it without a client
 * certificate. Enabling auth is refused there too, because whoever came first would become root.
 */
import { QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { limits } from '../../../common/limits.js';
import { resultOf, type ServiceContextOptions } from '../service-context.js';
import { type Caller, type Service, type StreamMethod, type UnaryMethod, wrapMethods } from '../service-types.js';
import { startLater } from '../start-later.js';
import { asQuorateError } from '../status-codes.js';

const CLOSED =
  'quorate: authentication is disabled, so this URL serves nobody. Enable it with quoratectl or through a loopback ' +
  'URL, or require client certificates with --trusted-ca-file. To serve everybody, start the server with ' +
  '--insecure-listen';

/** At a gateway, calls with a token rely on the last check for this long. */
const VALID_MS = 500;
const STATUS = { op: 'auth.status', body: {} } as const;

interface Parts extends Pick<ServiceContextOptions, 'cluster' | 'clock'> {
  /** By the state of the server's own node. A gateway has none. */
  readonly isAuthEnabled?: (() => boolean) | undefined;
}

/** Null: the call may go on at once. Otherwise it may once the promise resolves. */
type Check = (caller: Caller) => Promise<void> | null;

function usersCheck({ cluster, clock, isAuthEnabled }: Parts): Check {
  /** When a gateway last took auth for enabled. Null if it does not. */
  let enabled_ms: number | null = null;
  let running: Promise<void> | null = null;
  const ask = async (): Promise<void> => {
    const timeout_ms = enabled_ms === null ? limits.request_timeout_ms : VALID_MS;
    const isEnabled = await cluster.request(STATUS, { principal: ANONYMOUS, timeout_ms }).then(
      (answered) => resultOf(answered, STATUS.op).enabled,
      (error: unknown) => {
        // Without a quorum, the last verdict stays in effect.
        if (enabled_ms === null) throw error;
        return true;
      },
    );
    enabled_ms = isEnabled && isAuthEnabled === undefined ? clock.now_ms() : null;
    if (!isEnabled) throw new QuorateError('FailedPrecondition', CLOSED);
  };
  return ({ connection, principal }) => {
    // A node that says no may be starting, or lag behind `auth enable`.
    if (!connection.needsUsers || isAuthEnabled?.()) return null;
    if (principal.type === 'token' && clock.now_ms() - (enabled_ms ?? -Infinity) < VALID_MS) return null;
    running ??= ask().finally(() => (running = null));
    return running;
  };
}

/** Returns the function that guards a service. A member's status and the health service stay open, for probes. */
export function guardUsers(parts: Parts): (service: Service) => Service {
  const check = usersCheck(parts);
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

/** Connects a client for a program, and gives every failure of that a class and a code. */
import { asQuorateError, type ErrorCode, QuorateError } from '../common/api/errors.js';
import { type Clock, sleep } from '../common/base/clock.js';
import { brandClass } from '../common/base/copies.js';
import { connectLink } from '../transport/nats/link.js';
import { type ClientLink, LinkError } from '../transport/ports/link.js';
import type { NatsConnectionLike } from '../transport/ports/nats-connection.js';
import { connectOptionsOf } from './arguments/connect.js';
import { checkRuntime } from './arguments/runtime.js';
import { createClient, openConnection } from './client.js';
import { watchForStall, withStall } from './connection/stalls.js';
import { withCallHook } from './connection/tracing.js';
import { accessOf, DEFAULT_CLUSTER } from './convert/connect-options.js';
import { linkOver } from './convert/given-connection.js';
import type { Client, ConnectOptions } from './types.js';

/** Connects to NATS servers given by address, such as `nats://127.0.0.1:4222`, or over a NATS connection. */
export function connect(
  to: string | URL | readonly (string | URL)[] | NatsConnectionLike | undefined,
  options?: Omit<ConnectOptions, 'servers' | 'nats'>,
): Promise<Client>;
/**
 * Connects to the NATS servers. Rejects with a {@link ConnectError} when none accepts the client, and with the
 * cluster's error when it refuses the login. There may be no leader yet.
 *
 * Here and in every call, an unknown option, or one of the wrong type, is refused with `InvalidArgument`.
 */
export function connect(options?: ConnectOptions): Promise<Client>;
export async function connect(target?: unknown, more?: ConnectOptions): Promise<Client> {
  checkRuntime();
  try {
    const options = connectOptionsOf(target, more);
    const connection = await openConnection(options, (clock) => dial(options, clock));
    const name = options.clusterName ?? DEFAULT_CLUSTER;
    if (options.link === undefined) connection.state.search.enable(name);
    const { onCall } = options;
    return createClient(typeof onCall === 'function' ? withCallHook(connection, onCall) : connection, connection);
  } catch (error) {
    throw error instanceof LinkError ? new ConnectError(error) : asQuorateError(error, 'InvalidArgument');
  }
}

const dial = (options: ConnectOptions, clock: Clock): Promise<ClientLink> =>
  options.nats === undefined ? waitForServers(options, clock) : linkOver(options.nats, options, clock);

const REDIAL_PAUSE_MS = 500;

async function waitForServers(options: ConnectOptions, clock: Clock): Promise<ClientLink> {
  const deadline_ms = clock.now_ms() + (options.waitForNatsMs ?? 0);
  for (;;) {
    try {
      return await dialServers(options, clock);
    } catch (error) {
      const left_ms = deadline_ms - clock.now_ms();
      const mayPass = error instanceof LinkError && codeOf(error) === 'Unavailable';
      if (!mayPass || left_ms <= 0) throw error;
      await sleep(clock, Math.min(REDIAL_PAUSE_MS, left_ms));
    }
  }
}

async function dialServers(options: ConnectOptions, clock: Clock): Promise<ClientLink> {
  const endWatch = watchForStall(clock);
  try {
    const link = await connectLink(accessOf(options), clock, options.name);
    endWatch();
    return link;
  } catch (error) {
    const stall = endWatch();
    const isTimeout = error instanceof LinkError && error.message.includes('no answer in time');
    throw isTimeout ? new LinkError(error.reason, withStall(error.message, stall), { cause: error.cause }) : error;
  }
}

/**
 * `connect` reached no NATS server that accepts it. The `code` is `Unavailable` if trying again may help,
 * `Unauthenticated` if credentials or a certificate were refused, `PermissionDenied` if the NATS user may not receive
 * answers, and `InvalidArgument` if an option, or a file that it names, is not usable. Its `name` is `LinkError`.
 */
export class ConnectError extends QuorateError {
  static {
    brandClass(this, 'ConnectError');
  }

  readonly reason: LinkError['reason'];

  constructor(error: Pick<LinkError, 'reason' | 'message' | 'cause'>) {
    super(codeOf(error), error.message, false, error.cause === undefined ? undefined : { cause: error.cause });
    this.reason = error.reason;
    // The API reference promises this name.
    Object.assign(this, { name: 'LinkError' });
  }
}

function codeOf({ reason, cause }: Pick<LinkError, 'reason' | 'cause'>): ErrorCode {
  if (reason === 'denied') return 'PermissionDenied';
  if (reason !== 'refused') return 'Unavailable';
  // Invalid options are rejected before any server is dialled, so that error has no cause.
  return cause === undefined ? 'InvalidArgument' : 'Unauthenticated';
}

/** Finds a near server for the first dial: connects to all at once, and takes the first that accepts. */
import { isLoopback } from '../../../common/base/hosts.js';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { open, type Opened } from './open.js';
import { hostAndPort } from '../server-urls.js';

/** A server that is earlier in the order may take longer by this share, so that equally far servers share clients. */
const GRACE_SHARE = 1 / 8;
/** A close runner-up may have accepted already. Slower dials are cancelled before their server sees them. */
const RUNNER_UP_MS = 10;

export const isOnThisMachine = ({ address }: { readonly address: string }): boolean =>
  isLoopback(hostAndPort(address).host);

export interface Accepted<Server> extends Opened {
  readonly server: Server;
  /** Destroys the socket. */
  readonly abort: () => void;
}

/** Undefined if all have failed, or if there is no choice. `dismiss` gets the losers that have accepted too. */
export async function race<Server extends { readonly address: string }>(
  servers: readonly Server[],
  signal: AbortSignal,
  dismiss: (loser: Accepted<Server>) => void,
): Promise<Accepted<Server> | undefined> {
  if (signal.aborted || servers.length < 2 || servers.every(isOnThisMachine)) return undefined;
  const accepted = new Map<Server, Accepted<Server>>();
  const pending = new Set<AbortController>();
  const abortPending = (): void => pending.forEach((end) => end.abort());
  const enter = async (server: Server): Promise<Accepted<Server>> => {
    const end = new AbortController();
    pending.add(end);
    const opened = { ...(await open(hostAndPort(server.address), end.signal)), server, abort: () => end.abort() };
    pending.delete(end);
    accepted.set(server, opened);
    return opened;
  };
  signal.addEventListener('abort', abortPending, { once: true });
  const entries = servers.map(enter);
  const first = await Promise.any(entries).catch(() => undefined);
  if (first === undefined) return undefined;
  const grace_ms = first.server === servers[0] ? 0 : Math.floor(GRACE_SHARE * first.connect_ms);
  if (grace_ms > 0) await delay(grace_ms);
  // Others may have accepted in the same turn of the event loop.
  await nextTurn();
  const [winner] = servers.flatMap((server) => accepted.get(server) ?? []);
  const dismissIfLoser = (each: Accepted<Server>): void => {
    if (each !== winner) dismiss(each);
  };
  for (const entry of entries) entry.then(dismissIfLoser, () => undefined);
  // After a stall, the event loop must poll first.
  AbortSignal.timeout(RUNNER_UP_MS).addEventListener('abort', () => void nextTurn().then(abortPending));
  return winner;
}

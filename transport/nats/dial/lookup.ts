/**
 * Resolves the host name of a NATS server for a dial. The system's resolver knows every kind of name, but it cannot be
 * cancelled. Node.js runs only two of its lookups at once, and waits for them before it exits. So it is used freely
 * only for the names that the user gave, and as the last resort for those that a NATS server has announced.
 */
import { lookup } from 'node:dns/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { type Addresses, lookUpInBackground } from './background-lookup.js';

/** Half the time that a dial has. */
const DNS_SILENT_MS = 1_000;

/** The lookups that the system is working on, by name. */
const running = new Map<string, Promise<Addresses>>();
/** Ends when the system has finished with all announced names so far. */
let lastAnnounced: Promise<unknown> = Promise.resolve();

/** Asks the system. All dials of a name share one lookup, so a name that hangs leaves room for the others. */
export function lookUp(host: string): Promise<Addresses> {
  return running.getOrInsertComputed(host, () =>
    lookup(host, { all: true })
      .then((found) => found.map(({ address }) => address))
      .finally(() => running.delete(host)),
  );
}

/** Asks DNS first, and then the system, which may know a name that DNS lacks or is silent about. */
export async function lookUpAnnounced(host: string, signal: AbortSignal): Promise<Addresses> {
  const byDns = lookUpInBackground(host, signal);
  const silence = delay(DNS_SILENT_MS, [], { signal, ref: false }).catch(() => []);
  const early = await Promise.race([byDns, silence]);
  if (early.length > 0) return early;
  const bySystem = running.get(host) ?? lookUpInTurn(host, signal);
  const first = await Promise.race([bySystem, byDns]);
  return first.length > 0 ? first : bySystem;
}

/** The system gets one announced name at a time, so that the user's names never wait. */
function lookUpInTurn(host: string, signal: AbortSignal): Promise<Addresses> {
  const found = lastAnnounced.then(() => (signal.aborted ? [] : lookUp(host)));
  lastAnnounced = found.catch(() => undefined);
  return found;
}

/**
 * Resolves host names. The system's resolver cannot be cancelled, Node.js runs only two of its lookups at once, and it
 * waits for them before it exits. So a name that the user did not give, or does not wait for, is resolved without it.
 */
import { lookup, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';

type Addresses = readonly string[];

const running = new Map<string, Promise<Addresses>>();

/** With the system's resolver. A name that hangs occupies only one of its places. */
export function lookUp(host: string): Promise<Addresses> {
  const found = async (): Promise<Addresses> => (await lookup(host, { all: true })).map(({ address }) => address);
  const shared = running.get(host) ?? found().finally(() => running.delete(host));
  running.set(host, shared);
  return shared;
}

/** From the hosts file or DNS, with the search domains. Empty if they lack the name. Rejects if DNS does not answer. */
export async function lookUpInBackground(host: string, signal: AbortSignal): Promise<Addresses> {
  if (isIP(host) !== 0) return [host];
  const listed = (await linesOf('/etc/hosts')).filter(([, ...names]) => names.includes(host));
  if (listed.length > 0) return listed.map(([address = '']) => address);
  const [, ...domains] = (await linesOf('/etc/resolv.conf')).findLast(([key]) => key === 'search') ?? [];
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  signal.addEventListener('abort', () => resolver.cancel());
  for (const name of [host, ...domains.map((domain) => `${host}.${domain}`)]) {
    for (const type of ['A', 'AAAA'] as const) {
      signal.throwIfAborted();
      const addresses = await (resolver.resolve(name, type) as Promise<Addresses>).catch(noneIfUnknown);
      if (addresses.length > 0) return addresses;
    }
  }
  return [];
}

let fallback: Promise<unknown> = Promise.resolve();

/** For a dial. The system may know a name that DNS does not, but gets only one at a time, so given names never wait. */
export async function lookUpAnnounced(host: string, signal: AbortSignal): Promise<Addresses> {
  const addresses = await lookUpInBackground(host, signal);
  if (addresses.length > 0) return addresses;
  const found = fallback.then(() => (signal.aborted ? [] : lookUp(host)));
  fallback = found.catch(() => undefined);
  return found;
}

function noneIfUnknown(error: NodeJS.ErrnoException): Addresses {
  if (error.code === 'ETIMEOUT' || error.code === 'ECANCELLED') throw error;
  return [];
}

/** The words of each line, without comments. */
async function linesOf(file: string): Promise<string[][]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').map((line) => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/));
}

/**
 * Resolves a host name in a way that can be cancelled, and that takes none of Node.js's threads. Node.js's `Resolver`
 * does that, but it only asks DNS for the exact name. This file adds the hosts file and the search domains.
 */
import { Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { firstOf } from './attempts.js';

export type Addresses = readonly string[];

/** Empty if the name is unknown, or DNS does not answer. */
export async function lookUpInBackground(host: string, signal: AbortSignal): Promise<Addresses> {
  if (isIP(host) !== 0) return [host];
  const hosts = await wordsByLine('/etc/hosts');
  const listed = hosts.filter(([, ...names]) => names.includes(host.toLowerCase()));
  if (listed.length > 0) return listed.map(([address = '']) => address);
  // DNS may never respond for a name that it does not serve, so the next name is tried without waiting for it.
  return firstOf(await namesToAsk(host), signal, askDns).catch(() => []);
}

/**
 * Follows resolv.conf(5). With `search svc.local` and `options ndots:5`, the name `nats-1` has too few dots. So it is
 * tried as `nats-1.svc.local` first, and then as it is.
 */
async function namesToAsk(host: string): Promise<readonly string[]> {
  if (host.endsWith('.')) return [host];
  const settings = await wordsByLine('/etc/resolv.conf');
  const [, ...domains] = settings.findLast(([key]) => key === 'search' || key === 'domain') ?? [];
  const options = settings.filter(([key]) => key === 'options').flat();
  const [, ndots = '1'] = options.findLast((option) => option.startsWith('ndots:'))?.split(':') ?? [];
  const searched = domains.filter((domain) => domain !== '.').map((domain) => `${host}.${domain}`);
  const dots = host.split('.').length - 1;
  return dots < Number(ndots) ? [...searched, host] : [host, ...searched];
}

/** Rejects unless DNS has an address. */
async function askDns(name: string, signal: AbortSignal): Promise<Addresses> {
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  signal.addEventListener('abort', () => resolver.cancel());
  for (const type of ['A', 'AAAA'] as const) {
    signal.throwIfAborted();
    const addresses = await (resolver.resolve(name, type) as Promise<Addresses>).catch(noneIfUnknown);
    if (addresses.length > 0) return addresses;
  }
  throw new Error(`DNS has no address for ${name}`);
}

function noneIfUnknown(error: NodeJS.ErrnoException): Addresses {
  if (error.code === 'ETIMEOUT' || error.code === 'ECANCELLED') throw error;
  return [];
}

/** In lower case, and without comments. */
async function wordsByLine(file: string): Promise<string[][]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').map((line) => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/));
}

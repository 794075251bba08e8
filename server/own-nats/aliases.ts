/** Finds the peer URLs that are other names for a node's own, such as a host name for the address it advertises. */
import { lookup } from 'node:dns/promises';
import { within } from '../process/clock.js';
import { listenAddressOf } from '../process/listen.js';

const LOOKUP_MS_MAX = 2_000;

/**
 * The `listed` URLs that lead to the same address as an `advertised` one. [safety] A URL that leads elsewhere is no
 * alias: it may be that of a predecessor with this node's name.
 */
export async function aliasesOf(advertised: readonly string[], listed: readonly string[]): Promise<readonly string[]> {
  const others = listed.filter((url) => !advertised.includes(url));
  if (others.length === 0) return [];
  const resolved = await Promise.all([...others, ...advertised].map(addressesOf));
  const own = resolved.slice(others.length).flat();
  return others.filter((_, at) => resolved[at]?.some((address) => own.includes(address)));
}

/** Empty for a name that does not resolve in time. */
async function addressesOf(url: string): Promise<readonly string[]> {
  const { host, port } = listenAddressOf(url);
  const found = lookup(host, { all: true }).catch(() => []);
  return ((await within(LOOKUP_MS_MAX, found)) ?? []).map(({ address }) => `${address} ${port}`);
}

/** members.json: the URLs that the members last reported. They report them again, so a damaged file counts as empty. */
import { hex16, toText } from '../common/base/bytes.js';
import { limits } from '../common/limits.js';
import type { ClientAddresses } from '../common/api/members.js';
import type { Epoch, MemberId } from '../common/raft-types.js';

export const formatAddresses = (addresses: readonly ClientAddresses[]): string =>
  JSON.stringify(
    addresses.map((each) => ({ ...each, member: hex16(each.member) })),
    null,
    2,
  );

export function parseAddresses(bytes: Uint8Array | undefined): readonly ClientAddresses[] {
  try {
    const entries = JSON.parse((bytes && toText(bytes)) ?? '[]') as readonly Readonly<Record<string, unknown>>[];
    return entries.map(({ member, epoch, urls, format, jwt, peer_urls }) => ({
      member: BigInt(`0x${String(member)}`) as MemberId,
      epoch: countOf(epoch) as Epoch,
      urls: urlsOf(urls),
      ...(format !== undefined && { format: countOf(format) }),
      ...(jwt === true && { jwt }),
      ...(peer_urls !== undefined && { peer_urls: urlsOf(peer_urls) }),
    }));
  } catch {
    return [];
  }
}

function countOf(value: unknown): number {
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number;
  throw new TypeError('not a count');
}

const isUrl = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= limits.client_url_length_max;

function urlsOf(value: unknown): readonly string[] {
  if (Array.isArray(value) && value.length <= limits.client_urls_max && value.every(isUrl)) return value;
  throw new TypeError('not a list of URLs');
}

/** Peer URLs. Members talk through NATS, so a URL is never dialled: it only identifies the node that may join. */
import { hex16 } from '../common/bytes.js';
import { limits } from '../common/limits.js';
import { membersOf } from '../common/members.js';
import type { Member } from '../common/raft-types.js';
import type { View } from './types.js';

/** As in etcd: one of four schemes, a host and a port, and no path. */
const PEER_URL = /^(?:https?|unixs?):\/\/([\w.-]+|\[[\da-fA-F:.]+\]):\d+$/;

export const isPeerUrl = (url: string): boolean => url.length <= limits.client_url_length_max && PEER_URL.test(url);

/** The first DNS label of the URL's host. An IP address has none. */
export function hostLabel(url: string): string | undefined {
  const host = PEER_URL.exec(url)?.[1];
  return host === undefined || /^(\[.*|[\d.]+)$/.test(host) ? undefined : host.split('.')[0];
}

/** A member that was given no URLs is listed with its NATS subject. */
export const peerUrlsOf = (
  cluster_name: string,
  { id, peer_urls }: Member,
  advertised: View['advertised'],
): readonly string[] => peer_urls ?? advertised?.get(id) ?? [`nats:_quorate.${cluster_name}.peer.${hex16(id)}`];

export const holdersOf = (
  { cluster_name, configuration, advertised }: View,
  urls: readonly string[],
): readonly Member[] =>
  membersOf(configuration).filter((member) =>
    peerUrlsOf(cluster_name, member, advertised).some((url) => urls.includes(url)),
  );

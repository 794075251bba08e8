/** Peer URLs. Members talk through NATS, so a URL is never dialled: it only identifies the node that may join. */
import { hex16 } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { membersOf } from '../../common/api/members.js';
import type { Member } from '../../common/raft-types.js';
import type { View } from './types.js';

/** As in etcd: one of four schemes, a host (of IPv6 also with a zone) and a port, and no path. */
const PEER_URL = /^(?:https?|unixs?):\/\/([\w.-]+|\[[\da-fA-F:.]+(?:%25[\w.-]+)?\]):\d+$/;
const SOCKET_URL = /^unixs?:(?:\/\/)?[\w./@:~+-]*\w$/;

/** As etcd stores it: without spaces around it, and with its scheme in lower case. */
export const tidyPeerUrl = (url: string): string => url.trim().replace(/^[a-z]+:/i, (scheme) => scheme.toLowerCase());

export const isPeerUrl = (url: string): boolean =>
  url.length <= limits.client_url_length_max && (PEER_URL.test(url) || SOCKET_URL.test(url));

/** Whether the URL's host is this name, or has it as its first DNS label. An IP address has no label. */
export function isUrlOf(name: string, url: string): boolean {
  const host = PEER_URL.exec(url)?.[1] ?? '';
  return host === name || (!/^(\[.*|[\d.]*)$/.test(host) && host.split('.')[0] === name);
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

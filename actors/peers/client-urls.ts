/**
 * Gossips the members' URLs and log formats: each member sends its own and all that it has received. It keeps those
 * on disk too, so that a dead member is still listed with its URLs after the others have restarted.
 * Each message also has its sender's wall clock, for the cluster's time.
 */
import { limits } from '../../common/limits.js';
import type { Configuration, MemberId } from '../../common/raft-types.js';
import type { ClientAddresses, Self } from '../../transport/ports/peers.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { LOG_FORMAT } from '../../common/operations/commands.js';
import type { ClusterTime } from '../shared/services/cluster-time.js';

export interface ClientUrls {
  /** What each member last reported of itself, this one included. */
  reports(): readonly ClientAddresses[];
  /** Takes in the URLs that another member knows. */
  receive(from: MemberId, known: readonly ClientAddresses[], wall_ms?: number): void;
  /** Takes in the current members and leader. */
  statusChanged(configuration: Configuration, leader: MemberId | null): void;
  tick(now_ms: number): void;
}

export interface ClientUrlsInput {
  readonly ports: Pick<NodePorts, 'peers' | 'clock' | 'identity' | 'logger' | 'secrets'>;
  readonly settings: Pick<NodeSettings, 'client_urls' | 'peer_urls'>;
  readonly self: Pick<Self, 'member' | 'epoch'>;
  readonly configuration: Configuration;
  readonly time: ClusterTime;
}

/** Needs no consensus: each member is the only source of its own URLs, and its latest boot epoch wins. */
export function gossipClientUrls({ ports, settings, self, time, ...input }: ClientUrlsInput): ClientUrls {
  const own = self.member.id;
  const byMember = new Map<MemberId, ClientAddresses>();
  let members = idsOf(input.configuration);
  let leader: MemberId | null = null;
  let sent_ms = ports.clock.now_ms();

  const send = (to: readonly MemberId[]): void =>
    ports.peers.sendClientUrls(to, [...byMember.values()], Math.max(0, Math.floor(ports.clock.wall_ms())));
  const broadcast = (): void => {
    sent_ms = ports.clock.now_ms();
    const others = [...members].filter((member) => member !== own);
    if (others.length > 0) send(others);
  };
  const isNews = ({ member, epoch, format, jwt }: ClientAddresses): boolean => {
    const known = byMember.get(member);
    if (member === own || !members.has(member)) return false;
    if (known === undefined || epoch > known.epoch) return true;
    // Members of earlier versions pass a report on without the fields that they do not know.
    return epoch === known.epoch && ((!known.format && !!format) || (!known.jwt && !!jwt));
  };

  const keep = (): void => {
    const others = [...byMember.values()].filter(
      ({ member, urls, peer_urls }) => member !== own && (urls.length > 0 || peer_urls !== undefined),
    );
    if (others.length + ports.identity.addresses.length === 0) return;
    ports.identity.keepAddresses(others).catch((error: unknown) => {
      ports.logger.warn("failed to save the members' URLs in the data directory", { error });
    });
  };

  for (const entry of ports.identity.addresses.filter(isNews)) byMember.set(entry.member, entry);
  byMember.set(own, {
    member: own,
    epoch: self.epoch,
    urls: settings.client_urls,
    format: LOG_FORMAT,
    ...(ports.secrets.jwt && { jwt: true }),
    ...(settings.peer_urls.length > 0 && { peer_urls: settings.peer_urls }),
  });
  let reports = [...byMember.values()];
  return {
    reports: () => reports,
    receive: (from, known, wall_ms) => {
      if (wall_ms !== undefined && members.has(from)) time.receive(from, wall_ms);
      const news = known.filter(isNews);
      for (const entry of news) byMember.set(entry.member, entry);
      if (news.length === 0) return;
      reports = [...byMember.values()];
      keep();
      // The sender has just started and may know nothing. It replies only if this member's epoch is new to it.
      if (news.some(({ member }) => member === from)) send([from]);
    },
    statusChanged: (configuration, current) => {
      const before = members;
      members = idsOf(configuration);
      time.keepOnly(members);
      const hasGrown = members.has(own) && [...members].some((member) => !before.has(member));
      for (const member of byMember.keys()) if (member !== own && !members.has(member)) byMember.delete(member);
      const anew = current !== null && current !== leader;
      leader = current;
      if (anew || hasGrown) broadcast();
    },
    tick: (now_ms) => {
      if (now_ms - sent_ms >= limits.client_urls_interval_ms) broadcast();
    },
  };
}

const idsOf = ({ voters, learners }: Configuration): ReadonlySet<MemberId> =>
  new Set([...voters, ...learners].map(({ id }) => id));

/** Describes the members of a configuration to clients. */
import { type CatchUp, type ClientAddresses, findMember, hasVoter, membersOf } from '../../../common/api/members.js';
import type { ResultBody } from '../../../common/operations/registry.js';
import { type Configuration, type Member, type MemberId, memberId } from '../../../common/raft-types.js';
import { peerUrlsOf } from '../../../machines/members/peer-urls.js';
import { hex16 } from '../../../common/base/bytes.js';

type Listed = ResultBody<'cluster.list'>['members'][number];

interface Gossip {
  readonly reports: readonly ClientAddresses[];
  readonly catchUp: ReadonlyMap<MemberId, CatchUp>;
}

export const listMembers = (cluster_name: string, configuration: Configuration, gossip: Gossip): readonly Listed[] =>
  membersOf(configuration).map((member) => {
    const state = stateOf(configuration, member);
    const isCatchingUp = state === 'joining' || state === 'learner';
    return {
      id: member.id,
      // As in etcd, an unstarted member has no name, and is listed as the kind of member it was added as.
      name: member.unstarted ? '' : member.name,
      peer_urls: peerUrlsOf(cluster_name, member, advertisedUrls(gossip.reports)),
      client_urls: gossip.reports.find((report) => report.member === member.id)?.urls ?? [],
      is_learner: member.unstarted ? !member.auto_promote : isCatchingUp,
      state,
      announced_name: member.unstarted ? member.name : '',
      replaces: findMember(configuration, member.replaces)?.id ?? memberId(0n),
      progress: isCatchingUp ? (gossip.catchUp.get(member.id) ?? null) : null,
    };
  });

export function stateOf(configuration: Configuration, member: Member): Listed['state'] {
  if (hasVoter(configuration, member.id)) return 'voter';
  if (member.unstarted) return 'unstarted';
  return member.auto_promote ? 'joining' : 'learner';
}

/** The peer URLs that the members have reported, by member. */
export const advertisedUrls = (reports: readonly ClientAddresses[]): ReadonlyMap<MemberId, readonly string[]> =>
  new Map(reports.flatMap(({ member, peer_urls }) => (peer_urls === undefined ? [] : [[member, peer_urls]])));

/** The member's name, or its id if it has none or is unknown. */
export const nameOf = (member: MemberId, configuration: Configuration): string =>
  findMember(configuration, member)?.name || hex16(member);

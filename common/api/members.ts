/** Queries on a configuration, and the messages with which nodes join and leave a cluster. */
import { badRequest } from './errors.js';
import { limits } from '../limits.js';
import type { Lineage, NameClaim } from '../lineage.js';
import type { ClusterId, Configuration, EffectOf, Epoch, Member, MemberId } from '../raft-types.js';

/** The log format that adds the optional fields of a configuration. Joins and membership changes need it. */
export const CONFIGURATION_FORMAT = 2;

export const membersOf = ({ voters, learners }: Configuration): readonly Member[] => [...voters, ...learners];

export const findMember = (configuration: Configuration, id: MemberId | undefined): Member | undefined =>
  membersOf(configuration).find((member) => member.id === id);

export const hasVoter = ({ voters }: Configuration, id: MemberId): boolean => voters.some((voter) => voter.id === id);

/** Whether the member has started, and is not merely announced. */
export const hasStarted = (configuration: Configuration, id: MemberId): boolean =>
  membersOf(configuration).some((member) => member.id === id && member.unstarted !== true);

/** The node is on its way to becoming a voter, or its log has not reached the entry that added it. */
export function isJoining({ configuration, role }: EffectOf<'reportStatus'>, self: MemberId): boolean {
  const member = findMember(configuration, self);
  return member === undefined ? role !== 'removed' : member.auto_promote === true || member.unstarted === true;
}

/** Format 1 lists no removed ids. It cannot gain members, so the missing initial members are the removed ones. */
export const removedIds = (configuration: Configuration, first: readonly Member[] | null): readonly MemberId[] =>
  configuration.history?.removed ??
  (configuration.voters.length === 0 ? [] : (first ?? []))
    .map(({ id }) => id)
    .filter((id) => findMember(configuration, id) === undefined);

/** A member's etcd client URLs. It announces them itself, and other members pass them on while it is down. */
export interface ClientAddresses {
  readonly member: MemberId;
  /** The epoch in which the member announced them. The latest wins. */
  readonly epoch: Epoch;
  readonly urls: readonly string[];
  /** The newest log format that the member knows. An old members.json lacks it. */
  readonly format?: number;
  /** The member verifies JWTs. */
  readonly jwt?: true;
  /** Its --initial-advertise-peer-urls. The first configuration has no place for them. */
  readonly peer_urls?: readonly string[];
}

export const CATCH_UP_PHASES = ['silent', 'snapshot', 'log'] as const;

/** How far a learner has caught up, as the leader sees it. */
export interface CatchUp {
  readonly phase: (typeof CATCH_UP_PHASES)[number];
  readonly match_index: number;
  readonly commit_index: number;
}

/** Sent by an empty node until it is accepted, and by a member while no leader contacts it. */
export interface JoinRequest {
  readonly type: 'join.requested';
  /** Null: the data directory is empty. */
  readonly cluster: ClusterId | null;
  readonly format: number;
  /** The node wants to be added even if it was not announced (`--join`). */
  readonly volunteers: boolean;
  readonly peer_urls: readonly string[];
}

/** A member of another cluster answers with its own claim, unless this claim is itself an answer. */
export type ClaimMessage = NameClaim & { readonly type: 'name.claimed'; readonly is_answer: boolean };

/** Every node of the cluster's name receives these, because a node that joins knows no member. */
export type MembershipMessage =
  | JoinRequest
  | ClaimMessage
  | ({ readonly cluster: ClusterId } & (
      | { readonly type: 'join.accepted'; readonly to: MemberId; readonly id: MemberId; readonly lineage?: Lineage }
      /** Unless it is `final`, the node keeps asking. */
      | { readonly type: 'join.refused'; readonly to: MemberId; readonly reason: string; readonly final: boolean }
      /** Responds to a bad signature. The requester cannot verify this either, which shows it that keys differ. */
      | { readonly type: 'key.refused' }
      /** A former leader passes the request for its own removal on to the leader of `term`. */
      | { readonly type: 'leave.requested'; readonly term: number }
      | { readonly type: 'member.removed'; readonly to: MemberId }
      | { readonly type: 'learner.progressed'; readonly id: MemberId; readonly progress: CatchUp }
    ));

/** A member's name may be a host name. */
const NAME_LENGTH_MAX = limits.member_name_length_max;
export const MEMBER_NAME_RULE = `1 to ${NAME_LENGTH_MAX} of the characters A-Z a-z 0-9 _ - . (no dot first)`;

export const isMemberName = (name: string): boolean => name.length <= NAME_LENGTH_MAX && /^[\w-][\w.-]*$/.test(name);

/** Throws InvalidArgument saying what would be right. */
export function checkMemberName(name: string): string {
  if (isMemberName(name)) return name;
  throw badRequest(`member name ${JSON.stringify(name.slice(0, 64))} is not valid: it must be ${MEMBER_NAME_RULE}`);
}

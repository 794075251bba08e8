/** The parts of the output that the member commands share. */
import type { Member, MemberListResponse } from '../../../../client/types.js';
import { omitEmpty } from '../../go-format/json.js';
import type { Json, JsonObject } from '../../go-format/json.js';
import { headerShape, withoutRevision } from '../../output/response-parts.js';

const memberShape = (member: Member): Json =>
  omitEmpty({
    ID: member.id,
    name: member.name,
    peerURLs: member.peerUrls,
    clientURLs: member.clientUrls,
    isLearner: member.isLearner,
  });

/** Any response of etcd's Cluster service. Only that of MemberAdd has `member`. */
export const membersShape = (response: MemberListResponse & { readonly member?: Member }): JsonObject =>
  omitEmpty({
    header: headerShape(withoutRevision(response.header)),
    ...(response.member !== undefined && { member: memberShape(response.member) }),
    members: response.members.map(memberShape),
  });

/** etcdctl pads both ids with spaces. */
export const changeLine = (id: bigint, change: string, { header }: MemberListResponse): string =>
  `Member ${id.toString(16).padStart(16)} ${change} cluster ${header.clusterId.toString(16).padStart(16)}`;

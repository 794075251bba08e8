/** The client's membership methods. */
import type { Connection } from './connection/connection.js';
import { call } from './operation-call.js';
import type { Cluster, NewMember } from './types.js';
import { memberId } from '../machines/common/raft-types.js';
import { badRequest, detailedError, QuorateError } from '../machines/common/api/errors.js';

function target(member: string | bigint) {
  if (typeof member === 'string') return { id: memberId(0n), name: member };
  if (typeof member === 'bigint' && member === BigInt.asUintN(64, member)) return { id: memberId(member), name: '' };
  throw badRequest(`client: the member is ${String(member)}; it must be a name, or an id as a bigint of 64 bits`);
}

const announced = ({ name = '', peerUrls = [], isLearner = false }: NewMember) => ({
  name,
  peer_urls: peerUrls,
  is_learner: isLearner,
});

/** A leader of a version without membership changes only says that it does not know the operation. */
function explainOldLeader(error: unknown): never {
  if (!(error instanceof QuorateError) || !error.message.includes('unknown op "cluster.')) throw error;
  throw detailedError('NotCapable', 'the leader runs a version that cannot change members: upgrade every member');
}

export const clusterOf = (connection: Connection): Cluster => ({
  memberList: (options) => call(connection, 'cluster.list', { linearizable: options?.linearizable !== false }, options),
  memberAdd: async (member, options) =>
    call(connection, 'cluster.add', announced(typeof member === 'string' ? { name: member } : member), options).catch(
      explainOldLeader,
    ),
  memberRemove: async (member, options) =>
    call(connection, 'cluster.remove', target(member), options).catch(explainOldLeader),
  memberPromote: async (member, options) =>
    call(connection, 'cluster.promote', target(member), options).catch(explainOldLeader),
  memberReplace: async (member, options) =>
    call(connection, 'cluster.replace', target(member), options).catch(explainOldLeader),
  memberUpdate: async (member, peer_urls, options) =>
    call(connection, 'cluster.update', { ...target(member), peer_urls }, options).catch(explainOldLeader),
});

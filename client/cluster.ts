/** The client's membership methods. */
import { listOf, objectOf, stringOf } from './arguments/kinds.js';
import { type OptionKinds, optionsOf } from './arguments/options.js';
import type { Connection } from './connection/connection.js';
import { call } from './operation-call.js';
import type { Cluster, NewMember } from './types.js';
import { memberId } from '../common/raft-types.js';
import { badRequest } from '../common/api/errors.js';

/** A request names a member by id or by name, and leaves the other field empty. */
function target(member: string | bigint) {
  if (typeof member === 'string') return { id: memberId(0n), name: member };
  if (typeof member === 'bigint' && member === BigInt.asUintN(64, member)) return { id: memberId(member), name: '' };
  throw badRequest(`client: the member is ${String(member)}; it must be a name, or an id as a bigint of 64 bits`);
}

const NEW_MEMBER: OptionKinds<NewMember> = { name: 'string', peerUrls: 'list', isLearner: 'boolean' };

const urlsOf = (given: readonly string[]): string[] =>
  listOf('peerUrls', given).map((url) => stringOf('a peer URL', url));

const toAddRequest = ({ name = '', peerUrls = [], isLearner = false }: NewMember) => ({
  name,
  peer_urls: urlsOf(peerUrls),
  is_learner: isLearner,
});

export const createClusterApi = (connection: Connection): Cluster => ({
  memberList: (options) => call(connection, 'cluster.list', { linearizable: options?.linearizable !== false }, options),
  memberAdd: async (member, options) => {
    const newMember = typeof member === 'string' ? { name: member } : objectOf('the new member', member);
    return call(connection, 'cluster.add', toAddRequest(optionsOf('the new member', newMember, NEW_MEMBER)), options);
  },
  memberRemove: async (member, options) => call(connection, 'cluster.remove', target(member), options),
  memberPromote: async (member, options) => call(connection, 'cluster.promote', target(member), options),
  memberReplace: async (member, options) => call(connection, 'cluster.replace', target(member), options),
  memberUpdate: async (member, urls, options) => {
    const body = { ...target(member), peer_urls: urlsOf(urls) };
    return call(connection, 'cluster.update', body, options);
  },
});

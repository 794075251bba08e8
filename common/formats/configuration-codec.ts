/**
 * A configuration as a tuple. Format 1 is [voters, learners], with members as [id, name]. Format 2, written once a
 * configuration has a history, is [voters, learners, 2, removed, requests], with all fields of each member.
 */
import { CONFIGURATION_FORMAT } from '../api/members.js';
import type { Configuration, Member, MemberId } from '../raft-types.js';
import { count, flag, id64, list, text, type Tuple, tuple, UnknownVersionError } from '../decoding/decode-checks.js';

export function configurationToTuple({ voters, learners, history }: Configuration): Tuple {
  if (history === undefined) return [voters.map(shortMemberToTuple), learners.map(shortMemberToTuple)];
  const requests = history.requests.map(({ request, member }) => [request, member]);
  return [voters.map(memberToTuple), learners.map(memberToTuple), 2, history.removed, requests];
}

export function configurationFromTuple(value: unknown): Configuration {
  const isShort = list(value, 'configuration').length <= 2;
  if (!isShort) {
    const format = count(list(value, 'configuration')[2], 'configuration.format');
    if (format !== 2) throw new UnknownVersionError('configuration', format, CONFIGURATION_FORMAT);
  }
  const [voters, learners, , removed, requests] = tuple(value, isShort ? 2 : 5, 'configuration');
  const read = isShort ? shortMemberFromTuple : memberFromTuple;
  const members = {
    voters: list(voters, 'configuration.voters').map(read),
    learners: list(learners, 'configuration.learners').map(read),
  };
  if (isShort) return members;
  const history = {
    removed: list(removed, 'configuration.removed').map(idOf),
    requests: list(requests, 'configuration.requests').map((each) => {
      const [request, member] = tuple(each, 2, 'configuration.request');
      return { request: text(request, 'configuration.request'), member: idOf(member) };
    }),
  };
  return { ...members, history };
}

const idOf = (value: unknown): MemberId => id64(value, 'member.id') as MemberId;

const shortMemberToTuple = (member: Member): Tuple => [member.id, member.name];

function shortMemberFromTuple(value: unknown): Member {
  const [id, name] = tuple(value, 2, 'member');
  return { id: idOf(id), name: text(name, 'member.name') };
}

const memberToTuple = (member: Member): Tuple => [
  ...shortMemberToTuple(member),
  member.peer_urls ?? null,
  member.unstarted ?? false,
  member.directory ?? null,
  member.auto_promote ?? false,
  member.replaces ?? null,
];

function memberFromTuple(value: unknown): Member {
  const [id, name, urls, unstarted, directory, auto_promote, replaces] = tuple(value, 7, 'member');
  return {
    ...shortMemberFromTuple([id, name]),
    ...(urls !== null && { peer_urls: list(urls, 'member.peer_urls').map((url) => text(url, 'member.peer_url')) }),
    ...(flag(unstarted, 'member.unstarted') && { unstarted: true }),
    ...(directory !== null && { directory: idOf(directory) }),
    ...(flag(auto_promote, 'member.auto_promote') && { auto_promote: true }),
    ...(replaces !== null && { replaces: idOf(replaces) }),
  };
}

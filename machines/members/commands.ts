/** Turns a client's membership command into a change, or refuses it as etcd does (B-70, B-71, B-74). */
import { hex16 } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { findMember, hasVoter, membersOf } from '../../common/api/members.js';
import type { Request, RequestBody } from '../../common/operations/registry.js';
import type { Member, MemberId } from '../../common/raft-types.js';
import { quorumSize } from '../raft/quorum.js';
import { holdersOf, isPeerUrl, peerUrlsOf, tidyPeerUrl } from './peer-urls.js';
import { addLearner, awaitAnswers, namesOf, promote, refuse, refuseWith, remove, update } from './plans.js';
import type { MemberOperation, Plan, View } from './types.js';

export function planCommand(view: View, request: Request<MemberOperation>, fresh: MemberId): Plan {
  const peer_urls = 'peer_urls' in request.body ? request.body.peer_urls.map(tidyPeerUrl) : [];
  if (request.op === 'cluster.add') return planAdd(view, { ...request.body, peer_urls }, fresh);
  const { id, name } = request.body;
  const [member, namesake] = membersOf(view.configuration).filter((each) =>
    name === '' ? each.id === id : each.name === name && (id === 0n || each.id === id),
  );
  const badUrls = request.op === 'cluster.update' ? checkUrls(view, peer_urls, member) : null;
  if (badUrls !== null) return badUrls;
  if (member === undefined) return refuse('MemberNotFound');
  if (request.op === 'cluster.replace') return planReplace(view, member, fresh);
  if (namesake !== undefined) {
    return refuseWith(`${hex16(member.id)} and its replacement ${hex16(namesake.id)} are named ${name}: give an id`);
  }
  switch (request.op) {
    case 'cluster.remove':
      return remove(view, member);
    case 'cluster.promote':
      return planPromote(view, member);
    case 'cluster.update':
      return update({ ...member, peer_urls });
  }
}

/** A learner's replacement stays a learner, so a promotion meanwhile would be lost with the old member. */
function planPromote(view: View, member: Member): Plan {
  if (hasVoter(view.configuration, member.id)) return refuse('MemberNotLearner');
  const successor = view.configuration.learners.find(({ replaces }) => replaces === member.id);
  if (successor === undefined) return promote(view, member);
  return refuseWith(`${hex16(successor.id)} is replacing ${member.name}: promote that one, or remove it first`);
}

/** The URLs that `owner` is listed with are always valid for it. */
function checkUrls(view: View, urls: readonly string[], owner?: Member): Plan | null {
  const own = owner === undefined ? [] : peerUrlsOf(view.cluster_name, owner, view.advertised);
  const added = urls.filter((url) => !own.includes(url));
  if (holdersOf(view, added).length > 0) return refuse('PeerURLExist');
  const isValid = urls.length > 0 && urls.length <= limits.client_urls_max && added.every(isPeerUrl);
  return isValid ? null : refuse('MemberBadURLs');
}

function planAdd(view: View, { name, peer_urls, is_learner }: RequestBody<'cluster.add'>, id: MemberId): Plan {
  const badUrls = name === '' || peer_urls.length > 0 ? checkUrls(view, peer_urls) : null;
  if (badUrls !== null) return badUrls;
  if (name !== '' && membersOf(view.configuration).some((member) => member.name === name)) {
    return refuse('MemberExist', `a member named ${name} already exists: choose another name, or replace that member`);
  }
  const member: Member = { id, name, unstarted: true, ...(peer_urls.length > 0 && { peer_urls }) };
  if (!is_learner) return checkNewVoter(view) ?? addLearner(view, { ...member, auto_promote: true });
  const learners = view.configuration.learners.filter((each) => !each.auto_promote && !isReplacing(view, each));
  return learners.length >= view.learners_max ? refuse('TooManyLearners') : addLearner(view, member);
}

const isReplacing = ({ configuration }: View, { replaces }: Member): boolean =>
  findMember(configuration, replaces) !== undefined;

/** The enlarged cluster must have a quorum without the newcomer, unless it grows from one member to two. */
function checkNewVoter(view: View): Plan | null {
  const { voters, learners } = view.configuration;
  const future = [...voters, ...learners.filter((each) => each.auto_promote && !isReplacing(view, each))];
  const unstarted = future.filter((member) => member.unstarted);
  if (future.length > 1 && future.length - unstarted.length < quorumSize(future.length + 1)) {
    return refuse('MemberNotEnoughStarted', `not started: ${namesOf(unstarted)}`);
  }
  const answering = voters.filter(({ id }) => view.answered.has(id));
  return voters.length > 1 && answering.length < quorumSize(voters.length + 1) ? awaitAnswers(view, voters) : null;
}

function planReplace(view: View, member: Member, id: MemberId): Plan {
  const { configuration } = view;
  const successor =
    member.unstarted || isReplacing(view, member)
      ? member
      : membersOf(configuration).find(({ replaces }) => replaces === member.id);
  if (successor?.unstarted) return { type: 'done', member: successor.id };
  if (successor !== undefined) {
    const other = hex16(successor.id);
    return refuseWith(`${other} is already replacing ${member.name}: to start over, remove ${other} first`);
  }
  const peer_urls = member.peer_urls ?? view.advertised?.get(member.id);
  return addLearner(view, {
    id,
    name: member.name,
    unstarted: true,
    replaces: member.id,
    ...(peer_urls !== undefined && { peer_urls }),
    ...((member.auto_promote ?? hasVoter(configuration, member.id)) && { auto_promote: true }),
  });
}

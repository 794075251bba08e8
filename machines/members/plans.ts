/** The plans and refusals that commands, joins and automatic steps share. */
import { hex16 } from '../../common/base/bytes.js';
import { detailedError, type ErrorName, errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { membersOf } from '../../common/api/members.js';
import type { Member } from '../../common/raft-types.js';
import type { Plan, View } from './types.js';

export const namesOf = (members: readonly Member[]): string =>
  members.map(({ id, name }) => name || hex16(id)).join(', ');

export const refuse = (name: ErrorName, detail?: string): Plan => ({
  type: 'refuse',
  error: detail === undefined ? errorOf(name) : detailedError(name, detail),
});

/** A refusal that etcd has no text for. */
export const refuseWith = (text: string, final = false): Plan => ({
  type: 'refuse',
  error: new QuorateError('FailedPrecondition', `quorate: ${text}`),
  final,
});

export function awaitAnswers({ answered }: View, needed: readonly Member[]): Plan & { readonly type: 'wait' } {
  const missing = needed.filter(({ id }) => !answered.has(id));
  return { type: 'wait', error: detailedError('Unhealthy', `no answer from ${namesOf(missing)}`) };
}

/** [safety] Every new member begins as a learner, so it counts in no quorum before it has caught up. */
export function addLearner({ configuration }: View, member: Member): Plan {
  if (membersOf(configuration).length >= limits.members_max) {
    return refuseWith(`the cluster has ${limits.members_max} members, which is the limit: remove one first`);
  }
  return { type: 'change', change: { type: 'addLearner', member }, member: member.id };
}

export const update = (member: Member): Plan => ({
  type: 'change',
  change: { type: 'update', member },
  member: member.id,
});

export function promote(view: View, { id, unstarted }: Member): Plan {
  if (unstarted) return refuse('LearnerNotReady');
  if (!view.caughtUp.has(id)) return { type: 'wait', error: errorOf('LearnerNotReady') };
  return { type: 'change', change: { type: 'promote', member: id }, member: id };
}

export const isOnlyVoter = ({ configuration }: View, member: Member): boolean =>
  configuration.voters.every(({ id }) => id === member.id);

export function remove(view: View, member: Member): Plan {
  if (isOnlyVoter(view, member)) return refuse('MemberNotEnoughStarted', `${member.name} is the only voter`);
  return { type: 'change', change: { type: 'remove', member: member.id }, member: member.id };
}

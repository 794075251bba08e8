/** The cluster's membership over time, merged from the members' summaries, and its changes in plain words. */
import type { MemberSummaryReport, ReportedMember } from '../../../common/api/inspection.js';

export interface ListedMember extends Omit<ReportedMember, 'state'> {
  readonly state: ReportedMember['state'] | 'removed';
}

/** The membership from a time on, with the members that were seen to leave. */
export interface Membership {
  readonly at_ms: number;
  readonly cluster: string;
  readonly index: number;
  readonly members: readonly ListedMember[];
}

const removed_max = 32;

/** Returns undefined if the summary has no newer membership. */
export function nextMembership(last: Membership | undefined, summary: MemberSummaryReport): Membership | undefined {
  const { membership, role } = summary;
  if (membership === undefined) return undefined;
  const at_ms = Math.max(last?.at_ms ?? 0, Number(summary.createdAt));
  // A node that is catching up reports configurations of the past.
  if (last === undefined)
    return membership.members.some(({ id }) => id === summary.id) ? { ...membership, at_ms } : undefined;
  if (last.cluster !== membership.cluster) return role === 'leader' ? { ...membership, at_ms } : undefined;
  if (membership.index <= last.index) return undefined;
  const removed = last.members
    .filter(({ id }) => !membership.members.some((member) => member.id === id))
    .map(({ id, name }) => ({ id, name, state: 'removed' as const }));
  return { ...membership, at_ms, members: [...membership.members, ...removed.slice(0, removed_max)] };
}

/** Lines for the event log. Steps that fall between two summaries appear as one. */
export function changesBetween(
  last: Membership | undefined,
  next: Membership,
): readonly { readonly member: string; readonly text: string }[] {
  if (last?.cluster !== next.cluster) return [];
  return next.members.flatMap((member) => {
    const before = last.members.find(({ id }) => id === member.id);
    if (before?.state === member.state) return [];
    const purpose = member.replaces === undefined ? '' : `, to replace ${shortId(member.replaces)}`;
    return [{ member: labelOf(member), text: `(${shortId(member.id)}) ${changeText(before, member)}${purpose}` }];
  });
}

function changeText(before: ListedMember | undefined, { state }: ListedMember): string {
  const wasLearner = before !== undefined && before.state !== 'unstarted';
  return {
    unstarted: 'was added',
    joining: 'joined and is catching up',
    learner: 'joined as a learner',
    voter: wasLearner ? 'was promoted to voter' : 'joined and was promoted to voter',
    removed: 'was removed from the cluster',
  }[state];
}

export const shortId = (id: string): string => id.slice(0, 8);

export const labelOf = ({ name }: ListedMember): string => name || 'unnamed';

/** Whether the member with this id was removed. Without an id, whether all members with this name were. */
export function hasLeft(members: readonly ListedMember[], name: string, id?: string): boolean {
  const named = members.filter((member) => (id === undefined ? member.name === name : member.id === id));
  return named.length > 0 && named.every(({ state }) => state === 'removed');
}

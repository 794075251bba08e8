/** Decides whether the leader may append a membership change now: the rules that hold for every kind of change. */
import { notCapable } from './format-gate.js';
import { invariant } from '../../common/base/invariant.js';
import { CONFIGURATION_FORMAT, findMember, membersOf } from '../../common/api/members.js';
import type { ChangeHistory, Configuration, EventOf, Member, MemberId } from '../../common/raft-types.js';
import { applyChange } from '../raft/membership.js';
import { isQuorum } from '../raft/quorum.js';
import { planCommand } from './commands.js';
import { planAdvance, planJoin } from './joins.js';
import { awaitAnswers } from './plans.js';
import type { Intent, Plan, View } from './types.js';

/** A retry is recognised until this many later commands have changed the membership. */
const REQUESTS_KEPT = 32;

export type ChangeProposal = Pick<EventOf<'proposeConfChange'>, 'change' | 'base' | 'history'>;

export type Decision =
  | Exclude<Plan, { readonly type: 'change' }>
  | { readonly type: 'append'; readonly proposal: ChangeProposal; readonly member: MemberId }
  /** The change removes the leader, so another member has to make it. */
  | { readonly type: 'handOver' };

export function decide(view: View, intent: Intent): Decision {
  // A deposed leader's configuration may be outdated, so even a refusal needs a quorum.
  if (!quorumAnswered(view, view.configuration)) return awaitAnswers(view, view.configuration.voters);
  const plan = planOf(view, intent);
  if (plan.type !== 'change') return plan;
  const { change, member } = plan;
  const next = applyChange(view.configuration, change);
  invariant(next !== undefined, 'a planned change applies to its configuration', change);
  if (!quorumAnswered(view, next)) return awaitAnswers(view, next.voters);
  const unproven = lackingFormat(view, next);
  // Format 1 can express a removal. Without that, two dead members would block each other's removal for ever.
  const staysInFormat1 = change.type === 'remove' && unproven.every(({ id }) => !view.answered.has(id));
  if (unproven.length > 0 && !staysInFormat1)
    return { type: 'wait', error: notCapable(CONFIGURATION_FORMAT, unproven) };
  if (removesLeader(view, next)) return { type: 'handOver' };
  const history = unproven.length === 0 && { history: historyAfter(view, next, intent, member) };
  return { type: 'append', member, proposal: { change, base: view.base, ...history } };
}

function planOf(view: View, intent: Intent): Plan {
  if (intent.type === 'join') return planJoin(view, intent.node, intent.request);
  if (intent.type === 'advance') return planAdvance(view, intent.member);
  const earlier = view.configuration.history?.requests.find(({ request }) => request === intent.key);
  return earlier ? { type: 'done', member: earlier.member } : planCommand(view, intent.request, intent.fresh);
}

/** [safety] A change takes effect when it is appended. Without a quorum of its membership the cluster would stop. */
const quorumAnswered = ({ answered }: View, configuration: Configuration): boolean =>
  isQuorum(configuration, (id) => answered.has(id));

/** [safety] No leader removes itself. */
const removesLeader = ({ self }: View, next: Configuration): boolean => findMember(next, self) === undefined;

/**
 * [safety] The members that remain and may not know format 2. A configuration in that format proves that all do. A
 * silent member that is being replaced does not remain; a new member proves its format when it joins.
 */
function lackingFormat({ configuration, capable, answered }: View, next: Configuration): readonly Member[] {
  if (configuration.history !== undefined) return [];
  const isLeaving = (id: MemberId): boolean =>
    findMember(next, id) === undefined || (!answered.has(id) && next.learners.some(({ replaces }) => replaces === id));
  return membersOf(configuration).filter(({ id }) => !capable.has(id) && !isLeaving(id));
}

/** [safety] A removed id is remembered for ever, and so is the id that its directory had before it joined. */
function historyAfter(view: View, next: Configuration, intent: Intent, member: MemberId): ChangeHistory {
  const gone = membersOf(view.configuration)
    .filter(({ id }) => findMember(next, id) === undefined)
    .flatMap(({ id, directory }) => (directory === undefined ? [id] : [id, directory]));
  const own = intent.type === 'command' && intent.key !== null ? [{ request: intent.key, member }] : [];
  const requests = [...(view.configuration.history?.requests ?? []), ...own].slice(-REQUESTS_KEPT);
  return { removed: [...view.removed, ...gone], requests };
}

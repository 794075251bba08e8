/** The rule for frequent leader changes: when each leadership ended, and why. */
import type { MemberReport } from '../../common/operations/status.js';
import { DEPARTURES, isReason, REASONS, reasonOfKind } from '../../common/reasons.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, highest, type Rule, warning } from './cluster-view.js';

const CHANGES_MIN = 3;
const CHANGES_WITHIN_MS = 15 * 60_000;

type Departure = MemberReport['departures'][number];

const remedyOf = ({ reason, why }: Departure): string => REASONS[isReason(reason) ? reason : reasonOfKind(why)].remedy;

/** One departure for each term. A drill is preferred, and then the leader's own record to a follower's. */
function departuresOf({ reports }: ClusterView): readonly Departure[] {
  const all = reports.flatMap(({ name, report }) =>
    report.departures.map((each) => ({ ...each, isOwn: each.leader === name })),
  );
  const rank = ({ why, reason, isOwn }: (typeof all)[number]): number => {
    if (reason === 'drill') return 200;
    return why === 'unknown' ? 0 : (isOwn ? 100 : 50) - DEPARTURES.indexOf(why);
  };
  const terms = [...new Set(all.map(({ term }) => term))].sort((a, b) => a - b);
  return terms.flatMap(
    (term) =>
      highest(
        all.filter((each) => each.term === term),
        rank,
      ) ?? [],
  );
}

export const leaderChanges: Rule = (view) => {
  const recent = departuresOf(view).filter(({ age_ms, reason }) => age_ms < CHANGES_WITHIN_MS && reason !== 'drill');
  // A rolling restart hands over once for each member.
  const unplanned = recent.filter(({ why }) => why !== 'handed over');
  if (unplanned.length < CHANGES_MIN && recent.length < view.voters.length + CHANGES_MIN) return [];
  return warning('leader-changes', `The leader changed ${recent.length} times in ${durationText(CHANGES_WITHIN_MS)}.`, {
    members: [...new Set(recent.map(({ leader }) => leader))],
    evidence: recent
      .slice(-8)
      .map(({ age_ms, leader, term, why }) => `${durationText(age_ms)} ago, ${leader} in term ${term}: ${why}`),
    remedy: [...new Set(recent.map(remedyOf))],
  });
};

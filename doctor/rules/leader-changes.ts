/** The rule for frequent leader changes: when each leadership ended, and why. */
import { DEPARTURES } from '../../common/fields/report.js';
import type { MemberReport } from '../../common/operations/status.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, highest, type Rule, warning } from './cluster-view.js';

const CHANGES_MIN = 3;
const CHANGES_WITHIN_MS = 15 * 60_000;

type Departure = MemberReport['departures'][number];

const remedies: Readonly<Record<Departure['why'], string>> = {
  unknown: "Read the old leader's log from that time.",
  'handed over': 'Find out what stops the leader, or runs `move-leader`.',
  'connection closed': 'The leader or its NATS server exited. Read both logs from that time.',
  'disk stood still': 'Move the data directory to a dedicated or faster disk.',
  'event loop late': 'Give the process more CPU or memory, and check that it is not paused or swapping.',
  'lost NATS': "Check the NATS servers, and the member's connection to them.",
  'lost its quorum': 'Check the network between the members, and whether a NATS route was congested.',
  'fell silent': 'The leader froze, or lost its network or power. Check its machine.',
};

/** One departure for each term. The leader's own record is preferred to a follower's. */
function departuresOf({ reports }: ClusterView): readonly Departure[] {
  const all = reports.flatMap(({ name, report }) =>
    report.departures.map((each) => ({ ...each, isOwn: each.leader === name })),
  );
  const rank = ({ why, isOwn }: (typeof all)[number]): number =>
    why === 'unknown' ? 0 : (isOwn ? 100 : 50) - DEPARTURES.indexOf(why);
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
  const recent = departuresOf(view).filter(({ age_ms }) => age_ms < CHANGES_WITHIN_MS);
  // A rolling restart hands over once for each member.
  const unplanned = recent.filter(({ why }) => why !== 'handed over');
  if (unplanned.length < CHANGES_MIN && recent.length < view.voters.length + CHANGES_MIN) return [];
  return warning('leader-changes', `The leader changed ${recent.length} times in ${durationText(CHANGES_WITHIN_MS)}.`, {
    members: [...new Set(recent.map(({ leader }) => leader))],
    evidence: recent
      .slice(-8)
      .map(({ age_ms, leader, term, why }) => `${durationText(age_ms)} ago, ${leader} in term ${term}: ${why}`),
    remedy: [...new Set(recent.map(({ why }) => remedies[why]))],
  });
};

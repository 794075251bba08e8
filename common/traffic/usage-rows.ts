/** Joins the members' answers to `maintenance.usage`. */
import { fullestShare, type LimitUse, shareOf, type Usage, type UsageRow } from '../fields/usage.js';

/** One row for each rule and scope. For each limit, the highest use counts, and the refusals add up. */
export const joinRows = (rows: readonly UsageRow[]): UsageRow[] =>
  [...Map.groupBy(rows, ({ kind, scope, rule }) => `${kind} ${scope.join()} ${rule}`).values()].map((same) =>
    same.reduce((first, row) => ({ ...row, uses: joinUses([...first.uses, ...row.uses]) })),
  );

const joinUses = (uses: readonly LimitUse[]): LimitUse[] =>
  [...Map.groupBy(uses, ({ name }) => name).values()].map((same) => same.reduce(joinUse));

function joinUse(known: LimitUse, use: LimitUse): LimitUse {
  const fullest = (shareOf(use) - shareOf(known) || use.used - known.used) > 0 ? use : known;
  const ages = [use.refused_age_ms, known.refused_age_ms].filter((age) => age >= 0);
  const refused_age_ms = ages.length === 0 ? -1 : Math.min(...ages);
  return { ...fullest, refused_age_ms, refused: use.refused + known.refused };
}

export const fullestFirst = (rows: readonly UsageRow[]): UsageRow[] =>
  rows
    .map((row) => ({ row, share: fullestShare(row) }))
    .sort((a, b) => b.share - a.share)
    .map(({ row }) => row);

/** Sizes and writes are the leader's, if it has answered. Reads and watchers are those of the busiest member. */
export function clusterRows(answers: readonly Usage[]): UsageRow[] {
  const hasLeader = answers.some(({ is_leader }) => is_leader);
  const ofFollower = (row: UsageRow): UsageRow[] => {
    const uses = row.uses.filter(({ name }) => name === 'watchers' || name.startsWith('read'));
    return uses.length === 0 ? [] : [{ ...row, uses }];
  };
  const leaderFirst = answers.toSorted((a, b) => Number(b.is_leader) - Number(a.is_leader));
  return fullestFirst(
    joinRows(leaderFirst.flatMap(({ is_leader, rows }) => (is_leader || !hasLeader ? rows : rows.flatMap(ofFollower)))),
  );
}

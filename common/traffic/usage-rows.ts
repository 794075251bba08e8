/** Joins the members' answers to `maintenance.usage`. */
import { fullestShare, type LimitUse, shareOf, type Usage, type UsageRow } from '../fields/usage.js';

/** One row for each rule and scope. Of the same limit, the fullest use counts, and the refusals add up. */
export function joinRows(rows: readonly UsageRow[]): UsageRow[] {
  const joined = new Map<string, UsageRow>();
  for (const row of rows) {
    const id = `${row.kind} ${row.scope.join()} ${row.rule}`;
    const known = joined.get(id);
    joined.set(id, known === undefined ? row : { ...row, uses: joinUses([...known.uses, ...row.uses]) });
  }
  return [...joined.values()];
}

function joinUses(uses: readonly LimitUse[]): LimitUse[] {
  const joined = new Map<string, LimitUse>();
  for (const use of uses) {
    const known = joined.get(use.name);
    const fullest = known === undefined || (shareOf(use) - shareOf(known) || use.used - known.used) > 0 ? use : known;
    const ages = [use.refused_age_ms, known?.refused_age_ms ?? -1].filter((age) => age >= 0);
    const refused_age_ms = ages.length === 0 ? -1 : Math.min(...ages);
    joined.set(use.name, { ...fullest, refused_age_ms, refused: use.refused + (known?.refused ?? 0) });
  }
  return [...joined.values()];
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

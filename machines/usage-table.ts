/** Joins the members' answers to `maintenance.usage`, and writes them as a table. */
import { toText } from '../common/base/bytes.js';
import { fullestShare, type LimitUse, shareOf, type Usage, type UsageRow } from '../common/fields/usage.js';
import { bytes, counted, percent, printable } from './doctor/words.js';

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

const SCOPE_SHOWN_MAX = 200;

const escaped = (byte: number): string => (byte < 0x80 ? String.fromCharCode(byte) : `\\x${byte.toString(16)}`);

export function scopeText({ kind, rule, scope }: Omit<UsageRow, 'uses'>): string {
  if (scope.length === 0) return rule === '' ? '(all keys)' : `(other ${kind === 'user' ? 'users' : 'prefixes'})`;
  const text = toText(scope) ?? Array.from(scope, escaped).join('');
  const shown = text.length > SCOPE_SHOWN_MAX ? `${text.slice(0, SCOPE_SHOWN_MAX)}…` : text;
  return printable(kind === 'user' ? `user ${shown}` : shown);
}

function cellsOf(use: LimitUse): string[] {
  const amount = (value: number): string => (use.name.includes('bytes') ? bytes(value) : String(Math.round(value)));
  const allowed =
    use.limit < 0 ? ['-', '-'] : [amount(use.limit), use.limit === 0 ? '-' : percent(use.used, use.limit)];
  return [use.name, amount(use.used), ...allowed, String(use.refused)];
}

export function usageTable(answers: readonly Usage[]): { columns: string[]; rows: string[][]; notes: string[] } {
  const rows = clusterRows(answers).flatMap((row) => {
    const uses = row.uses.filter(({ limit, used }) => limit >= 0 || used > 0).map(cellsOf);
    return (uses.length > 0 ? uses : [['-', '0', '-', '-', '0']]).map((cells) => [
      scopeText(row),
      printable(row.rule),
      ...cells,
    ]);
  });
  const columns = ['PREFIX OR USER', 'RULE', 'LIMIT', 'USED', 'ALLOWED', 'SHARE', 'REFUSED'];
  return { columns, rows, notes: notesOn(answers, rows.length === 0).map(printable) };
}

function notesOn(answers: readonly Usage[], isEmpty: boolean): string[] {
  if (answers.length === 0) return [];
  if (answers.every(({ digest }) => digest === ''))
    return ['No limits are set. Start the members with --limits-file (docs/reference/limits-file.md).'];
  const notes = isEmpty ? ['There is no rule that you may see.'] : [];
  if (new Set(answers.map(({ digest }) => digest)).size > 1) {
    const digests = answers.map(({ member, digest }) => `${member} ${digest || 'none'}`);
    notes.push(`The members have different rules: ${digests.join(', ')}.`);
  }
  if (!answers.some(({ is_leader }) => is_leader))
    notes.push('These figures are not from the leader, so they lack the writes.');
  for (const { member, file_error, counting } of answers) {
    if (file_error !== '') notes.push(`${member} keeps its old rules, because its file is invalid: ${file_error}`);
    if (counting) notes.push(`${member} is still counting bytes and keys.`);
  }
  const more = Math.max(...answers.map((each) => each.more));
  return more === 0 ? notes : [...notes, `Not shown: ${counted(more, 'row')} with a lower share.`];
}

/** The users at a restore's target, when changes are late, missing or replaced by a copy. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  accountsAt,
  type AccountsHistory,
  changedRows,
  doubtfulRevisions,
  rowsOf,
  type TargetMoment,
} from '../../../store/archive/accounts.js';
import { ArchiveError, type AuthChange, COPY_INDEX } from '../../../store/archive/types.js';

/** Each auth revision has one user, who is named after it. */
const stateOf = (revision: number) => ({
  enabled: false,
  revision,
  users: [{ name: `u${revision}`, hash: 'h', no_password: false, password_revision: revision, roles: [] }],
  roles: [],
});

/** It leads to the auth revision `to`. Revision N is made at N seconds, and the change half a second later. */
function change(to: number, revision: number, late = false): AuthChange {
  const rows = changedRows(rowsOf(stateOf(to - 1)), rowsOf(stateOf(to)));
  const accounts = { from: 2 * to - 2, to: 2 * to, rows };
  return { revision, time_ms: 1_000 * revision + 500, late, index: to, text: '', accounts };
}

function copy(to: number, revision: number, since?: number): AuthChange {
  const accounts = { from: 0, to: 2 * to, rows: changedRows(new Map(), rowsOf(stateOf(to))), since };
  return { ...change(to, revision), index: COPY_INDEX, accounts };
}

const historyOf = (changes: readonly AuthChange[], damaged_after: readonly number[] = []): AccountsHistory => ({
  backup_revision: 2,
  backup_ms: 2_100,
  backup: stateOf(2),
  changes,
  damaged_after,
});

/** The users' numbers, or `?` if they are unknown. */
function usersAt(history: AccountsHistory, target: TargetMoment): string {
  try {
    return (accountsAt(history, target)?.users ?? []).map(({ name }) => name.slice(1)).join('+');
  } catch (error) {
    assert.ok(error instanceof ArchiveError, error as Error);
    return '?';
  }
}

const REVISIONS = [2, 3, 4, 5, 6, 7, 8];

/** The users at the end of each of REVISIONS, and a quarter of a second after its beginning. */
const CASES: Record<string, readonly [AccountsHistory, atEnd: string, atTime: string]> = {
  'changes in any order': [historyOf([change(4, 6), change(2, 1), change(3, 4)]), '2233444', '2223344'],
  'a late change': [historyOf([change(3, 4, true)]), '2233333', '22?3333'],
  'a copy beside its change': [historyOf([copy(3, 6, 3), change(3, 4)]), '2233333', '2223333'],
  'a copy after a crash': [historyOf([copy(5, 7, 4)]), '222??55', '22????5'],
  'a crash before the backup': [historyOf([copy(5, 5, 1)]), '2??5555', '????555'],
  'a damaged block': [historyOf([change(4, 6)], [1, 4]), '222????', '22?????'],
  'a missing file': [historyOf([change(4, 5), copy(4, 7)]), '222??44', '222???4'],
};

for (const [what, [history, atEnd, atTime]] of Object.entries(CASES)) {
  test(`[safety] users are restored only where they are known: ${what}`, () => {
    assert.equal(REVISIONS.map((revision) => usersAt(history, { revision })).join(''), atEnd);
    const timed = REVISIONS.map((revision) => usersAt(history, { revision, time_ms: 1_000 * revision + 250 }));
    assert.equal(timed.join(''), atTime);
    const doubts = doubtfulRevisions(history);
    assert.deepEqual(
      REVISIONS.map((revision) => doubts.some(({ first, last }) => first <= revision && revision <= last)),
      [...atEnd].map((users) => users === '?'),
    );
  });
}

test('a change belongs to its own time, and no doubt lies before a revision or a backup', () => {
  const exact = historyOf([change(3, 4)]);
  assert.deepEqual(
    [usersAt(exact, { revision: 4, time_ms: 4_499 }), usersAt(exact, { revision: 4, time_ms: 4_500 })],
    ['2', '3'],
  );
  assert.equal(usersAt(historyOf([change(3, 4, true)]), { revision: 4, time_ms: 4_000, isRevisionsTime: true }), '2');
  assert.equal(usersAt(historyOf([copy(5, 5, 1)]), { revision: 2, time_ms: 2_100 }), '2');
});

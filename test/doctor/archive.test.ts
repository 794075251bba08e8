/** The doctor judges the archive by the directories of all members together. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { examined } from './examined.js';

/** Revision N is written at second N. */
const span = (first: number, last: number) => ({ first, last, first_ms: 1_000 * first, last_ms: 1_000 * last });
const backups = (...revisions: number[]) => revisions.map((revision) => ({ revision, stamp_ms: 1_000 * revision }));
const holed = { spans: [span(2, 10), span(21, 50)], backups: backups(1, 30) };

function judge(first: object, second: object, wall_ms = 60_000): string[] {
  const [n1 = {}, n2 = {}] = [first, second].map((own) => ({
    wall_ms,
    archive: { error: '', revision: 50, spans: [], backups: [], damaged: [], abandoned: [], ...own },
  }));
  const { findings, facts } = diagnose(examined({ reports: { n1, n2 } }));
  return [...findings.map(({ what }) => what), ...facts.filter((fact) => fact.startsWith('archive'))];
}
const REACH = 'archive: a restore can go back to 1970-01-01 00:00:02Z, revision 1';

test('a gap is not reported if another member covers it, or may still cover it', () => {
  assert.deepEqual(judge(holed, { spans: [span(8, 50)] }), [REACH]);
  assert.deepEqual(judge(holed, { spans: [span(2, 12)] }), [REACH]);
});

test('a gap that no member covers is a warning until a day after the next backup', () => {
  const fact = `${REACH}, but not to revisions 11 to 29`;
  assert.deepEqual(judge(holed, holed), ['The archive has a gap: revisions 11 to 29 cannot be restored.', fact]);
  assert.deepEqual(judge(holed, holed, 1e9), [fact]);
  const open = { ...holed, backups: backups(1) };
  assert.equal(judge(open, open, 1e9)[0], 'The archive has a gap: revisions 11 to 50 cannot be restored.');
});

test('a gap is reported even if another member fails to archive, and so are damaged files', () => {
  assert.deepEqual(judge({ ...holed, damaged: ['/a'] }, { error: 'no space' }).slice(0, -1), [
    'Archiving is failing on n2.',
    'The archive has a gap: revisions 11 to 29 cannot be restored.',
    'The archive has 1 damaged file.',
  ]);
});

test('an abandoned history is reported while its directory exists', () => {
  const [finding] = judge({ spans: [span(2, 50)], backups: backups(1), abandoned: ['/b/abandoned'] }, {});
  assert.equal(finding, "The cluster's history went back, so a new archive was started.");
});

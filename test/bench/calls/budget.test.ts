/** The work of a put cannot grow unnoticed, in steps that are too small for a timing to show. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { breachOf, countPut, readBudget } from './budget.js';

test('a put makes at most 5 % more calls than its budget', async (t) => {
  const counted = await countPut();
  const budget = readBudget();
  t.diagnostic(`${counted.total} calls, with a budget of ${budget.total}`);
  const breach = breachOf(counted, budget);
  if (breach !== null) assert.fail(breach);
  const folders = new Set(Object.keys(counted.functions).map((id) => id.split('/')[0]));
  for (const folder of ['actors', 'client', 'common', 'machines', 'store', 'transport']) {
    assert.ok(folders.has(folder), `no call in ${folder}/ was counted`);
  }
});

test('a breach names the functions that grew, the largest growth first', () => {
  const budget = { total: 100, functions: { same: 50, shrunk: 30, grown: 20 } };
  const functions = { same: 50, shrunk: 29, grown: 22, added: 5 };
  assert.equal(breachOf({ total: 105, functions }, budget), null);
  assert.match(
    breachOf({ total: 106, functions }, budget) ?? '',
    /106 calls.* of 100\.\n.*\n {2}added: from 0 to 5\n {2}grown: from 20 to 22\nRemove .*say why in the commit/,
  );
});

/** The guide to Raft links to scenarios that exist, and each scenario of figure 2 runs the functions beside it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { handlerOf, step } from '../../machines/raft/setup.js';
import { play } from '../../playground/player/scenario.js';
import { declaration, withExcerpts } from '../../scripts/docs-gen/excerpts.js';
import { readScenario, scenarioNames } from './files.js';

const guide = readFileSync('docs/raft-step-by-step.md', 'utf8');
const figure2 = readFileSync('machines/README.md', 'utf8');
const scenariosIn = (text: string): string[] =>
  [...text.matchAll(/\?scenario=([^)]+)/g)].map(([, name]) => `${name}.txt`);

/** The chart in which this action or guard throws. Null for a function that the chart calls only indirectly. */
function throwingAt(name: string): typeof raftChart | null {
  const reached = (): never => {
    throw new Error(`reached ${name}`);
  };
  const { actions, guards } = raftChart.implementations;
  if (handlerOf(actions[name]) !== undefined) return raftChart.provide({ actions: { [name]: step(reached) } });
  return name in guards ? raftChart.provide({ guards: { [name]: reached } }) : null;
}

test('the linked scenarios exist', () => {
  const names = scenarioNames();
  for (const name of scenariosIn(guide)) assert.ok(names.includes(name), name);
});

test("each rule of figure 2 names its functions' files, and a scenario that reaches its actions and guards", () => {
  const rows = figure2.split('\n').filter((line) => line.startsWith('|') && scenariosIn(line).length > 0);
  assert.ok(rows.length > 20);
  for (const row of rows) {
    const charts = [...row.matchAll(/\[`(\w+)`\]\((.+?)\)/g)].flatMap(([, name = '', path = '']) => {
      assert.ok(declaration(`machines/${path}`, name));
      return throwingAt(name) ?? [];
    });
    assert.ok(charts.length > 0, row);
    for (const chart of charts)
      assert.throws(() => play(readScenario(scenariosIn(row)[0] ?? ''), chart), /reached/, row);
  }
});

test('an excerpt is refused if it is missing, ambiguous or not closed', () => {
  const draw = (mark: string) => () => withExcerpts(`<!-- excerpt: ${mark} --><!-- end -->`);
  assert.throws(draw('election.ts may'), /must declare may exactly once/);
  assert.throws(draw('follower.ts tick'), /must declare tick exactly once/);
  assert.throws(draw('election/campaign.txt 99'), /no output in block 99/);
  assert.throws(() => withExcerpts('<!-- excerpt: election.ts mayVote --> text'), /must close/);
});

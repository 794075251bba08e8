/** The Raft chart in the documents stays small enough to read, and complete. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine } from 'xstate';
import { drawInsideRoles, drawRoles, raftTransitions } from '../../scripts/docs-gen/raft-chart.js';
import { blocks } from '../examples/blocks.js';

test('the roles come first, then the inside of each, and no diagram is nested or has long labels', () => {
  const diagrams = [drawRoles(), drawInsideRoles()].flatMap((text) => blocks(text, 'mermaid'));
  const initials = diagrams.map((diagram) => /\[\*\] --> (\w+)/.exec(diagram)?.[1]);
  assert.deepEqual(initials, ['follower', 'leaderless', 'replicating', 'committingNoOp']);
  for (const diagram of diagrams) {
    assert.doesNotMatch(diagram, /state \w+ \{/);
    const labelLines = [...diagram.matchAll(/: (.*)/g)].flatMap(([, label = '']) => label.split('<br>'));
    for (const line of labelLines) assert.ok(line.length <= 14, line);
  }
});

test('the table has every cause of an arrow, also those of inner states', () => {
  const rows = raftTransitions().split('\n');
  const row = (start: string): string => rows.find((each) => each.startsWith(start)) ?? '';
  for (const guard of ['newerTerm', 'quorumLost', 'isStalled', 'intactVoterCaughtUp']) {
    assert.match(row('| leader → follower |'), new RegExp(guard));
  }
  // This transition enters the follower again, and so its initial state.
  assert.match(row('| follower: following → leaderless |'), /newerTerm/);
});

test('a transition that nobody has put into words is refused', () => {
  const { root } = createMachine({ initial: 'a', states: { a: { on: { surprise: 'b' } }, b: {} } });
  assert.throws(() => drawRoles(root), /a transition by surprise/);
});

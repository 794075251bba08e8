/** A chart read from a machine's configuration, as the page draws it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { activeStates, readChart, valueText, edgeOf } from '../../inspector/page/model/chart/chart.js';
import { anyMessageText, labelLines, labelText } from '../../inspector/page/model/chart/edge-labels.js';
import { lastSteps } from '../../inspector/page/model/chart/last-steps.js';
import { cardDrawing, raftDrawing } from '../../inspector/page/model/chart/raft-layout.js';
import { drawingOf, type ElkBox, layoutInput } from '../../inspector/page/model/chart/layout.js';

const chartOf = (config: unknown) => {
  const chart = readChart(JSON.stringify(config));
  assert.ok(chart !== null);
  return chart;
};
const raft = chartOf(raftChart.config);
const edgeTexts = (chart: ReturnType<typeof chartOf>): readonly string[] =>
  chart.edges.map(({ from, to, labels }) => `${from} → ${to}: ${labels.map(labelText).join(' | ')}`);

describe('reading a chart', () => {
  // Would be red if inner arrows were drawn across the boxes around them: forty arrows that nobody can read.
  test('draws arrows between neighbours, and says which inner state they leave', () => {
    assert.ok(raft.edges.length < 30, `${raft.edges.length} ways`);
    const campaign = raft.edges.find(({ from, to }) => from === 'raft.follower' && to === 'raft.preCandidate');
    assert.deepEqual(campaign?.labels.map(labelText), [
      'leaderless: if isBestPreCandidate',
      'leaderless: tick, if shouldCampaign',
      'following: tick, if shouldCampaign',
      'installingSnapshot: tick, if mustCampaignWithoutState',
    ]);
    for (const { from, to, inside } of raft.edges) {
      assert.equal(raft.parents.get(from), inside);
      assert.equal(raft.parents.get(to), inside);
    }
  });

  // Would be red if a kind of target were read as another state, or as none.
  test('finds targets by every way of writing them', () => {
    const chart = chartOf({
      id: 'm',
      initial: 'a',
      states: {
        a: { on: { one: 'b', two: ['b'], three: { target: '#m.b.inner' }, four: { target: '#named' }, own: {} } },
        b: {
          initial: 'inner',
          states: { inner: { id: 'named', always: { target: '#m.a', guard: { type: 'back' } } } },
        },
        c: { after: { 100: '.d' }, states: { d: {} }, invoke: { src: 'x', onDone: 'a', onError: { target: 'b' } } },
      },
    });
    assert.deepEqual(edgeTexts(chart), [
      'm.a → m.b: 4 kinds of event',
      'm.b → m.a: inner: if back',
      'm.c → m.a: done',
      'm.c → m.b: error',
    ]);
  });

  // Would be red if what is no chart broke the page.
  test('knows what is no chart', () => {
    for (const text of [undefined, '', '{', '[]', '{"id":"promise"}', 'null']) assert.equal(readChart(text), null);
  });

  // Would be red if a step that was taken lit another arrow than the one that is drawn for it.
  test('finds the edge that a step took', () => {
    assert.equal(
      edgeOf('raft.follower.following', 'raft.preCandidate', raft.parents)?.id,
      'raft.follower raft.preCandidate',
    );
    assert.equal(edgeOf('raft.leader.committingNoOp', 'raft.leader.serving', raft.parents)?.inside, 'raft.leader');
    assert.equal(edgeOf('raft.follower.leaderless', 'raft.follower', raft.parents), undefined);
  });
});

test('active states are those of the value, in all its parts', () => {
  assert.deepEqual(activeStates('m', { a: { b: 'c' }, d: {} }), ['m', 'm.a', 'm.a.b', 'm.a.b.c', 'm.d']);
  assert.deepEqual(activeStates('m', undefined), []);
  assert.equal(valueText({ leader: 'serving' }), 'leader.serving');
  assert.equal(valueText({ a: 'x', b: 'y' }), 'a.x + b.y');
});

describe('the layout', () => {
  // Would be red if the order depended on how the definition's text is sorted: the first state must stand on top.
  test('orders states as the protocol goes through them, however they are named', () => {
    const sorted = chartOf(sortKeys(raftChart.config));
    const order = (layoutInput(sorted).children ?? []).map(({ id }) => id.replace('raft.', ''));
    assert.equal(order[0], 'follower');
    for (const [a, b] of [
      ['preCandidate', 'candidate'],
      ['candidate', 'leader'],
      ['leader', 'removed'],
    ] as const) {
      assert.ok(order.indexOf(a) < order.indexOf(b), `${a} before ${b} in ${order.join(' ')}`);
    }
  });

  // Would be red if inner boxes were placed from the page's corner instead of their own box's.
  test('places what is inside a box from the corner of that box', () => {
    const laid: ElkBox = {
      id: 'raft',
      width: 100,
      height: 80,
      children: [
        {
          id: 'raft.leader',
          ...{ x: 10, y: 20, width: 50, height: 40 },
          children: [{ id: 'raft.leader.serving', x: 5, y: 6, width: 20, height: 10 }],
          edges: [
            {
              id: 'a b',
              sources: ['a'],
              targets: ['b'],
              sections: [{ startPoint: { x: 1, y: 2 }, endPoint: { x: 1, y: 12 } }],
            },
          ],
        },
      ],
    };
    const { states, edges } = drawingOf(raft, laid);
    assert.deepEqual(
      states.map(({ x, y, depth }) => [x, y, depth]),
      [
        [10, 20, 0],
        [15, 26, 1],
      ],
    );
    assert.deepEqual(
      edges.map(({ path, middle }) => [path, middle]),
      [['M11.0 22.0 L11.0 32.0', { x: 11, y: 27 }]],
    );
  });
});

function sortKeys(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([key, inner]) => [key, sortKeys(inner)]),
  );
}

test('a large chart names every guard and event on short lines, or lists a dozen events as "any message"', () => {
  for (const { labels } of raft.edges) {
    const words = [...labelLines(labels), anyMessageText(labels), ''].join(' ').split(/[ ,[\]]/);
    for (const word of labels.flatMap(({ events, guard }) => [...events, guard])) assert.ok(words.includes(word), word);
    for (const line of labelLines(labels)) assert.ok(line.length <= 32, line);
  }
  const stepDown = labelLines(raft.edges.find(({ id }) => id === 'raft.leader raft.follower')?.labels ?? []);
  assert.equal(stepDown.filter((line) => line.includes('newerTerm')).join(), 'any message [newerTerm]');
});

test('the large Raft chart marks its initial and final states, and no label covers a state or another label', () => {
  const { states, edges, initialArrows } = raftDrawing(raft) ?? assert.fail('raft-layout.ts lacks a state or an arrow');
  assert.deepEqual([initialArrows.length, ...raft.finals], [4, 'raft.removed']);
  const boxes = [...states.filter(({ isBox }) => !isBox), ...edges.flatMap(({ label }) => label ?? [])];
  for (const a of boxes) {
    const column = boxes.filter((b) => a.x < b.x + b.width && b.x < a.x + a.width);
    assert.equal(column.filter((b) => a.y < b.y + b.height && b.y < a.y + a.height).length, 1, JSON.stringify(a));
  }
  assert.equal(raftDrawing(chartOf({ id: 'raft', states: { ...raftChart.config.states, witness: {} } })), undefined);
});

test('a card has every arrow but the learner’s inner ones, and keeps the events of the last transitions', () => {
  const drawing = cardDrawing(raft) ?? assert.fail('raft-layout.ts lacks a state or an arrow');
  const arrows = raft.edges.filter(({ inside }) => inside !== 'raft.learner');
  assert.equal(drawing.edges.length, arrows.length);
  const taken = (at_ms: number, source: string, target: string, event: string) => ({
    at_ms,
    source: `raft.${source}`,
    targets: [`raft.${target}`],
    guard: '',
    event,
  });
  const election = [
    taken(0, 'follower.leaderless', 'follower.following', 'long ago'),
    taken(9_000, 'follower.leaderless', 'preCandidate', 'tick'),
    taken(9_010, 'preCandidate', 'candidate', 'preVoteResponse'),
  ];
  const eventsOf = (all: typeof election, active = all.at(-1)?.targets ?? []) =>
    [...lastSteps(raft, drawing, all, active).values()].map((step) => step.taken.event);
  assert.deepEqual(eventsOf(election), ['preVoteResponse', 'tick']);
  const reentered = [...election.slice(0, 1), taken(5, 'follower', 'follower', 'requestVote')];
  assert.deepEqual(eventsOf(reentered, ['raft.follower', 'raft.follower.leaderless']), []);
  // Its label would lie on that of the step to `candidate`.
  assert.deepEqual(eventsOf([...election, taken(9_020, 'candidate', 'follower', 'heartbeat')]), ['heartbeat', 'tick']);
});

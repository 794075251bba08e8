/**
 * The chart is the protocol itself: every event is answered or refused by name in every state, nothing is inline, and
 * with any one arrow, action or guard taken out some test fails.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RaftEventType } from '../../../common/raft-types.js';
import { raftChart, roleOf } from '../../../machines/raft/raft.machine.js';
import { handlerOf, step } from '../../../machines/raft/setup.js';
import { readScenario, scenarioNames } from '../../scenarios/files.js';
import { play } from '../../../playground/player/scenario.js';
import { chart, everyEvent, everyState, leavesOf, list } from './chart.js';
import type { Arrow, Leaf } from './chart.js';
import { hunt, withoutAction, withoutGuard, withoutOne } from './mutants.js';
import type { Mutant } from './mutants.js';
import { rules } from './rules.js';

const states = leavesOf(chart);

/** All arrows that an event can take in a leaf, in order. */
function arrowsFor({ path }: Leaf, event: string): readonly Arrow[] {
  const found = path.flatMap((state) => list(state.on?.[event]));
  return found.length > 0 ? found : path.flatMap((state) => list(state.on?.['*']));
}

for (const [name, rule] of rules) test(name, () => rule(raftChart, { roleOf, step, handlerOf }));

test('every state is described', () => {
  for (const state of everyState(chart)) assert.ok((state.description ?? '').length > 20, state.description);
});

/** What a state never listens to beyond a newer term: named here, so that the negative space is meant. */
const ignoredIn: Readonly<Record<string, readonly RaftEventType[]>> = {
  follower: [
    'preVoteResponse',
    'requestVoteResponse',
    'appendEntriesResponse',
    'appendEntriesRejection',
    'heartbeatResponse',
    'installSnapshotRejection',
    'transferLeadership',
    'snapshot.dropped',
  ],
  preCandidate: [
    'requestVoteResponse',
    'appendEntriesResponse',
    'appendEntriesRejection',
    'heartbeatResponse',
    'installSnapshotRejection',
  ],
  candidate: [
    'preVoteResponse',
    'appendEntriesResponse',
    'appendEntriesRejection',
    'heartbeatResponse',
    'installSnapshotRejection',
  ],
  leader: [
    'preVote',
    'preVoteResponse',
    'requestVoteResponse',
    'readIndexResponse',
    'snapshot.installed',
    'snapshot.failed',
  ],
};

test('each role ignores exactly the events listed here', () => {
  for (const [role, events] of Object.entries(ignoredIn)) {
    const leaf = states.find(({ name }) => name.startsWith(role));
    assert.ok(leaf !== undefined);
    for (const event of events) {
      const last: Arrow | undefined = arrowsFor(leaf, event).find((arrow: Arrow) => arrow.guard === undefined);
      assert.deepEqual(list(last?.actions), ['ignored'], `${leaf.name} ${event}`);
    }
  }
  for (const { name, path } of states) {
    if (name === 'removed') continue;
    for (const event of [
      'appendEntries',
      'heartbeat',
      'propose',
      'clientRead',
      'tick',
      'log.persisted',
      'state.flushed',
    ]) {
      const first = arrowsFor({ name, path }, event)[0];
      assert.notDeepEqual(list(first?.actions), ['ignored'], `${name} ignores ${event}`);
    }
  }
});

test('a newer term is the first thing every message is checked for, but for votes and pre-votes', () => {
  const messages = Object.keys(everyEvent).filter((event) =>
    /^(appendEntries|heartbeat|readIndex|timeoutNow|installSnapshot)/.test(event),
  );
  for (const leaf of states.filter(({ name }) => name !== 'removed')) {
    for (const message of messages) {
      assert.equal(arrowsFor(leaf, message)[0]?.guard, 'newerTerm', `${leaf.name} ${message}`);
    }
  }
});

test('every state is reached by some scenario', () => {
  const visited = new Set<string>();
  for (const name of scenarioNames()) {
    for (const state of play(readScenario(name)).visited) visited.add(state);
  }
  assert.deepEqual(
    states.map(({ name }) => name).filter((name) => !visited.has(name)),
    [],
  );
});

/** With any one thing of the chart taken out some test fails: one that did not is a test that is missing. */
function everyOneIsMissed(what: string, mutants: () => readonly Mutant[], least: number): void {
  test(`${what}: some story or scenario fails without it`, (t) => {
    const found = mutants();
    assert.ok(found.length >= least, `only ${found.length} were found`);
    const { survivors, summary } = hunt(found);
    t.diagnostic(summary);
    assert.equal(survivors.length, 0, `nobody misses\n${survivors.join('\n')}`);
  });
}
everyOneIsMissed('every arrow, entry and exit', withoutOne, 400);
everyOneIsMissed('every action of an arrow that has more to say', withoutAction, 200);
everyOneIsMissed('every guard of an arrow', withoutGuard, 200);

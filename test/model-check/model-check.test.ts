/** Tests of the model checker itself. All are bounded by states, and deterministic. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index } from '../../common/raft-types.js';
import { commitTo, persist } from '../../machines/raft/commit.js';
import { nothing, type RaftContext } from '../../machines/raft/context.js';
import { quorumMatch } from '../../machines/raft/quorum.js';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { step } from '../../machines/raft/setup.js';
import { lastIndex } from '../../machines/raft/unstable-log.js';
import { checkedCounterexample } from '../../playground/course/counterexample.js';
import { explain } from '../../playground/explain/step.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { parse, play, print } from '../../playground/player/scenario.js';
import { Playthrough } from '../../playground/player/session.js';
import type { Configuration } from './configuration.js';
import { configurations } from './configurations.js';
import { scenarioOf } from './counterexample.js';
import { fingerprintOf } from './fingerprint.js';
import type { Member } from './member.js';
import type { Delivery } from './network.js';
import type { Property } from './properties.js';
import { search } from './search.js';
import { playStart } from './start.js';
import type { State } from './states.js';
import { type Command, Steps } from './steps.js';

const named = (name: string): Configuration => configurations.find((each) => each.name === name) ?? assert.fail(name);

const withGuard = (name: string, guard: (c: RaftContext) => boolean): RaftMachine =>
  raftChart.provide({ guards: { [name]: ({ context }: { context: RaftContext }) => guard(context) } });
const withAction = (name: string, handler: Parameters<typeof step>[0]): RaftMachine =>
  raftChart.provide({ actions: { [name]: step(handler) } });
const committing = (upTo: (c: RaftContext) => number) => (c: RaftContext) =>
  upTo(c) > c.hardState.commitIndex ? commitTo(c, index(upTo(c))) : nothing;

/** The exercise in docs/raft-step-by-step.md. */
const commitsOlderTerms = withAction('advanceCommitIndex', committing(quorumMatch));

const rewritesLastEntry = withAction('appendProposals', (c) => {
  const entries = [
    { index: lastIndex(c), term: c.hardState.currentTerm, kind: 'command', data: Uint8Array.of(120) },
  ] as const;
  return { next: { unstable: { first: lastIndex(c), entries } }, out: [persist(c, entries, [])] };
});

/** For each property, a chart that violates it, and a configuration that shows it. */
const brokenCharts: Readonly<Record<Property, readonly [RaftMachine, string]>> = {
  'Election Safety': [withGuard('electionWon', (c) => c.votes.size > 0), 'elections'],
  'Leader Append-Only': [rewritesLastEntry, 'replication'],
  'Log Matching': [
    raftChart.provide({
      guards: { logMatches: ({ context, event }) => 'prevLog' in event && event.prevLog.index <= lastIndex(context) },
    }),
    'uneven-logs',
  ],
  'Leader Completeness': [commitsOlderTerms, 'figure-8'],
  'State Machine Safety': [withGuard('snapshotIsNewer', () => true), 'snapshot'],
  Durability: [
    withAction(
      'advanceCommitIndex',
      committing((c) => c.persistedIndex),
    ),
    'replication',
  ],
  'Fresh Reads': [withGuard('leadershipConfirmed', (c) => c.readRound !== null), 'reads'],
  'No Failure': [withGuard('olderTerm', () => false), 'failover'],
};

describe('a violation is found, and its scenario plays on the broken chart', () => {
  for (const [property, [machine, name]] of Object.entries(brokenCharts)) {
    test(property, () => {
      const result = search(named(name), machine, { states_max: 10_000 });
      assert.equal(result.violation?.property, property);
      const scenario = scenarioOf(named(name), machine, result);
      assert.equal(print(play(parse(scenario), machine).blocks), scenario);
      const { steps } = new Playthrough(parse(scenario), machine);
      for (const [i, each] of steps.entries()) assert.ok(explain(each, steps[i - 1]).length > 0);
      assert.ok(steps.at(-1)?.move.narration?.startsWith(`${property} is violated`));
    });
  }
});

test('the counterexample of figure 8 commits an entry and then elects a leader without it', () => {
  const result = search(named('figure-8'), commitsOlderTerms, { states_max: 10_000 });
  const scenario = scenarioOf(named('figure-8'), commitsOlderTerms, result);
  assert.equal(result.trace.length, 9);
  assert.match(scenario, /^ {2}apply \[2\/t2 "e2"\]$[^]*^3 leader\S* t5 [^]*^3 log .*\n.*\n {2}2\/t3 "e2b"/m);
  const repaired = print(play(parse(scenario)).blocks);
  assert.doesNotMatch(repaired, /apply \[2\/t2/);
  const endingOf = (text: string) =>
    new Playthrough(checkedCounterexample(parse(text))).steps.at(-1)?.move.narration ?? '';
  assert.match(endingOf(scenario), /no longer plays as recorded/, 'the playground claims no violation with the rule');
  assert.match(endingOf(repaired), /^Leader Completeness/, 'it plays to the end what plays as recorded');
});

test('a violation in the start is a counterexample too', () => {
  const machine = withAction('becomeLeader', () => assert.fail('no leader today'));
  const result = search(named('reads'), machine, { states_max: 10 });
  assert.equal(result.violation?.property, 'No Failure');
  assert.match(
    scenarioOf(named('reads'), machine, result),
    /^try quietly stabilize\n----\n[^]*error: no leader today/m,
  );
});

const keyOf = (members: readonly Member[]): string => members.map(({ node }) => fingerprintOf(node)).join();

/** All states of the members, found without the search's two shortcuts. Each event happens once at most. */
function plainSearch(configuration: Configuration): ReadonlySet<string> {
  const { cluster } = playStart(configuration, raftChart);
  const steps = new Steps(configuration, cluster);
  const ids = [...cluster.nodes.keys()];
  const commands = Object.keys(configuration.events).map((text) => ({ at: ids[Number(text.split(' ')[1]) - 1], text }));
  const numbers = new Map<Command | Delivery, number>();
  const numberOf = (each: Command | Delivery) => numbers.get(each) ?? numbers.set(each, numbers.size).size - 1;
  const seen = new Set<string>();
  const found = new Map<string, readonly Member[]>();
  const visit = (members: readonly Member[], possible: ReadonlySet<Command | Delivery>): void => {
    const own = members.map(({ number }) => number).join();
    const key = `${own} ${[...possible].map(numberOf).sort().join()}`;
    if (seen.has(key)) return;
    seen.add(key);
    found.set(own, members);
    for (const next of possible) {
      const position = ids.indexOf(next.at);
      const { after, sent } = steps.outcome(members[position] as Member, next);
      const left = [...possible].filter((each) => each !== next || 'message' in each);
      visit(members.with(position, after), new Set([...left, ...sent]));
    }
  };
  visit(
    ids.map((id) => steps.memberOf(cluster.save(id))),
    new Set(commands as Command[]),
  );
  return new Set([...found.values()].map(keyOf));
}

test('the shortcuts of the search lose no state of the members, and add none', () => {
  const events = { 'propose 1 a': 1, 'read 1 1': 1, 'reboot 2': 1 };
  const configuration = { name: 'two', nodes: '2', start: 'campaign 1\nstabilize', events };
  const found = new Set<string>();
  const onState = ({ members }: State) => found.add(keyOf(members));
  assert.ok(search(configuration, raftChart, { states_max: 10_000, onState }).isComplete);
  assert.ok(found.size > 20);
  assert.deepEqual(found, plainSearch(configuration));
});

/** The reasons that the playground gives, and what its client is told, are those of what happened. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse } from '../../playground/player/scenario.js';
import { Playthrough } from '../../playground/player/session.js';
import { newestLeader } from '../../playground/player/view.js';
import { readScenario, scenarioNames } from '../scenarios/files.js';
import { act, said, stepUntil } from './support.js';

const withLeader = (): Playthrough => new Playthrough(parse('nodes 3; campaign 1; stabilize'));

const storyOf = (session: Playthrough): string => session.steps.map((_, at) => said(session, at)).join('\n');

test('every step of every scenario is explained in whole sentences', () => {
  for (const name of scenarioNames()) {
    const story = storyOf(new Playthrough(readScenario(name)));
    assert.doesNotMatch(story, /undefined|null|NaN|\[object|members? [,.]| {2}|[^.]$/m, name);
  }
});

test('each kind of refusal and of stepping down has its own reason', () => {
  const reasons = {
    'election/two-candidates': /refused member \d its vote: its one vote in term 2 went to/,
    'election/shorter-log': /its log ends with entry \d of term \d, and that of member \d only with/,
    'election/checkquorum': /Member 1 stepped down: members 2 and 3 had not answered for 10 ticks/,
    'election/cannot-write': /stepped down: its disk had written nothing/,
    'election/commit-stands-still': /stepped down: it had committed nothing/,
    'election/candidate-follows': /gave up its campaign: member \d already leads/,
    'election/leader-gone': /is gone, so it did not wait for its timer/,
  };
  for (const [name, reason] of Object.entries(reasons)) {
    assert.match(storyOf(new Playthrough(readScenario(`${name}.txt`))), reason);
  }
});

test('a campaign against a working leader is ignored, each member for its own reason', () => {
  const session = withLeader();
  act(session, 'wait 3', 'step');
  assert.match(said(session), /Member 1 ignored the campaign of member 3: it is the leader itself/);
  assert.match(said(session), /Member 2 ignored the campaign of member 3: its leader, member 1, was in contact/);
});

test('the step in which a write is overwritten says so, and the client never had an OK', () => {
  const session = withLeader();
  act(session, 'isolate 1', 'propose 1 v1');
  stepUntil(session, (step) => (newestLeader(step)?.id ?? 1n) !== 1n);
  act(session, 'heal 1');
  const { requests } = stepUntil(session, ({ members }) => members[0]?.log[2]?.entry.kind !== 'command');
  assert.match(said(session), /Member 1 overwrote entry 3 \(v1\): the leader's entry 3 is of term 3, not of term 2/);
  assert.equal(requests[0]?.outcome, 'unknown');
});

test('a crash loses what was only in memory, and a write of unknown outcome may still be committed', () => {
  const session = withLeader();
  act(session, 'propose 1 v1', 'crash 1');
  assert.match(said(session), /lost entry 3 \(v1\), which its disk had not written yet. The client cannot know/);
  const { requests } = stepUntil(session, ({ members }) => members[1]?.storedValue === 'v1');
  assert.equal(requests[0]?.outcome, 'unknown');
});

test('entries that a snapshot replaces are not called lost, and its value arrives with it', () => {
  const session = new Playthrough(readScenario('snapshots/snapshot-slow-follower.txt'));
  assert.doesNotMatch(storyOf(session), /overwrote|lost entr/);
  const values = act(session, 'stabilize').members.map(({ storedValue }) => storedValue);
  assert.notEqual(values[0], null);
  assert.equal(new Set(values).size, 1);
});

test('a follower rejects a write, and answers a read only when it has applied what the leader committed', () => {
  const session = withLeader();
  assert.equal(act(session, 'propose 2 v1').requests[0]?.outcome, 'failed');
  assert.match(said(session), /it is not the leader, and follows member 1/);
  act(session, 'propose 1 v2', 'drop 3', 'stabilize', 'read 3 1');
  const { requests } = stepUntil(session, (step) => step.requests[2]?.outcome !== 'waiting');
  assert.deepEqual([requests[2]?.outcome, requests[2]?.value], ['done', 'v2']);
});
